import { readFleet, type Explanation } from "@meridian/gslb";
import type { Cluster, Fleet, HostDetail, Problem, PublishedExplanation } from "@meridian/gslb/diagnosis";
import type { Endpoint, Runtime } from "@meridian/runtime";
import { clusterSources } from "../clusters/cluster-sources.ts";
import type { OpenedClusters } from "../clusters/open-clusters.ts";
import { dnsServerOf } from "../clusters/query-cluster.ts";
import type { FleetFile } from "../playground/fleet-file.ts";
import { liveDetails, withLiveDetails } from "./live-details.ts";
import { stateWithRemedy } from "./status-text.ts";

/** A DNS server's live answer for a host. */
export interface ServedAnswer {
  readonly type: "A" | "AAAA";
  /** `data`, or why there are no addresses. */
  readonly outcome: string;
  /** @deprecated Use `outcome`. */
  readonly said?: string;
  /** Set if the server sent no valid response in time. */
  readonly timedOut?: true | undefined;
  readonly addresses: readonly string[];
  /** The DNS server, as `address:port`. */
  readonly server?: string | undefined;
  /** The client address sent as EDNS Client Subnet, if any. */
  readonly client?: string | undefined;
}

/** One cluster's view of a host: its published explanation and its DNS server's answers. */
export interface ClusterSection {
  readonly name: string;
  /** Absent for a context whose geo tag is unknown. */
  readonly geoTag?: string;
  readonly explanation?: PublishedExplanation | undefined;
  /** Why nothing could be read from the cluster. */
  readonly unreachable?: string | undefined;
  /** Set with `unreachable` if the API server could not be read. The operator may well be running. */
  readonly failed?: boolean;
  /** Why the explanation may be out of date. */
  readonly stale?: string | undefined;
  /** Why there is no explanation, for a cluster that is not `unreachable`. */
  readonly problem?: string | undefined;
  /** Why the explanation may be incomplete or out of date. */
  readonly warnings?: readonly string[];
  /** Empty if the DNS server was not queried. */
  readonly answers: readonly ServedAnswer[];
}

/** What `explain` found, and its JSON output. */
export interface HostReport extends Pick<HostDetail, "host" | "answer" | "reason" | "groups" | "knownHosts"> {
  /** Why clusters answer differently, or ignore the host's Gslb. Absent if there is no such problem. */
  readonly problems?: readonly Problem[];
  readonly clusters: readonly ClusterSection[];
}

export interface HostRequest {
  readonly host: string;
  /** Returns a DNS server's live answers, or none if no query was requested. */
  readonly query: (server: Endpoint | undefined) => Promise<readonly ServedAnswer[]>;
}

/** The problems that are shown above the answer. The others appear in the clusters' sections. */
const leadingReasons: readonly string[] = ["GslbIgnored", "AnswersDiffer", "DuplicateGeoTag"];

/** The problems that mean that a cluster's explanation may lack something, or be out of date. */
const partialReasons: readonly string[] = [
  "PartialAccess",
  "PartialRead",
  "NotInstalled",
  "StateUnreadable",
  "WrongNamespace",
  "WritesRejected",
];

export async function readHostReport(
  runtime: Runtime,
  opened: OpenedClusters,
  request: HostRequest,
): Promise<HostReport> {
  const { host } = request;
  const { playground } = opened;
  const [view, live] = await Promise.all([
    readFleet(runtime, clusterSources(opened)),
    Promise.all(
      (playground?.clusters ?? []).map(
        async (each) => [each.name, await liveDetails(runtime, each, host)] as const,
      ),
    ).then((entries) => new Map(entries)),
  ]);
  const detail = await view.host(host);
  const published = await publishedClusters(view.fleet(), detail, { ...request, playground });
  const playgroundOrder = [...live.keys()];
  const clusters = published
    .map((cluster) => withOperator(cluster, live.get(cluster.name)))
    .sort((a, b) => playgroundOrder.indexOf(a.name) - playgroundOrder.indexOf(b.name));
  const isRead = clusters.some(({ unreachable }) => unreachable === undefined);
  const knownHosts = playground === undefined ? detail.knownHosts : knownHostsOf(clusters);
  // An operator also knows the names of ACME challenges and plain DNSEndpoints.
  const hasGslb =
    detail.row !== undefined || clusters.some(({ explanation }) => explanation?.gslb !== undefined);
  const isOtherName = isRead && !hasGslb && knownHosts === undefined;
  const problems = detail.problems.filter(({ reason }) => leadingReasons.includes(reason));
  return {
    host,
    answer: isOtherName ? `${host} is not load balanced` : detail.answer,
    reason: detail.reason,
    groups: detail.groups,
    ...(isRead && knownHosts && { knownHosts }),
    clusters,
    ...(problems.length > 0 && { problems }),
  };
}

/** @param live the result of `liveDetails`. Absent for a real cluster. */
function withOperator(cluster: ClusterSection, live: Explanation | string | undefined): ClusterSection {
  if (live === undefined) return cluster;
  const { explanation, failed: _failed, unreachable: _unreachable, ...rest } = cluster;
  if (typeof live === "string") return { ...rest, unreachable: live };
  return { ...rest, explanation: explanation === undefined ? live : withLiveDetails(explanation, live) };
}

/** The hosts that the reachable operators list instead, if none of them knows the host. */
export function knownHostsOf(clusters: readonly ClusterSection[]): readonly string[] | undefined {
  const explanations = clusters.flatMap(({ explanation }) => explanation ?? []);
  if (explanations.length === 0 || explanations.some(({ knownHosts }) => knownHosts === undefined))
    return undefined;
  return [...new Set(explanations.flatMap(({ knownHosts = [] }) => knownHosts))].sort();
}

async function publishedClusters(
  fleet: Fleet,
  detail: HostDetail,
  { host, query, playground }: HostRequest & { readonly playground: FleetFile | undefined },
): Promise<readonly ClusterSection[]> {
  const problemsOf = (name: string): readonly Problem[] =>
    fleet.problems.filter(({ cluster }) => cluster === name);
  const explain = async (cluster: Cluster): Promise<readonly ClusterSection[]> => {
    const { name, state, stateReason } = cluster;
    const stateText = stateWithRemedy(cluster, fleet);
    // A DNS server keeps answering without its API server, and its peers know its address.
    const server = dnsServerOf(cluster, host, playground);
    const common = { name, geoTag: name, answers: await query(server) };
    if (state === "unread") return common.answers.length === 0 ? [] : [{ ...common, problem: stateReason }];
    if (state === "failed") return [{ ...common, unreachable: stateText, failed: true }];
    const { explanation, problem } = detail.clusters.find((each) => each.cluster === name) ?? {};
    const warnings = problemsOf(name).flatMap(({ reason, message }) =>
      partialReasons.includes(reason) ? [message] : [],
    );
    return [{ ...common, explanation, problem, warnings, stale: state === "stale" ? stateText : undefined }];
  };
  const unmatched = (fleet.unmatchedContexts ?? []).map((context): ClusterSection => {
    const { name, state } = context;
    if (state === "failed")
      return { name, unreachable: stateWithRemedy(context, fleet), failed: true, answers: [] };
    return {
      name,
      problem: problemsOf(name)[0]?.message ?? "no operator has reported its geo tag",
      answers: [],
    };
  });
  return [...(await Promise.all(fleet.clusters.map(explain))).flat(), ...unmatched];
}
