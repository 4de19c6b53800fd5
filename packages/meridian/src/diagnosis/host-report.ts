import { readFleet } from "@meridian/gslb";
import {
  hostHeadline,
  type Cluster,
  type Fleet,
  type HostDetail,
  type Problem,
  type PublishedExplanation,
} from "@meridian/gslb/diagnosis";
import type { Endpoint, Runtime } from "@meridian/runtime";
import { clusterSources } from "../clusters/cluster-sources.ts";
import type { OpenedClusters } from "../clusters/open-clusters.ts";
import { dnsServerOf } from "../clusters/query-cluster.ts";
import { fetchExplanation } from "../playground/fetch-explanation.ts";
import type { FleetFile } from "../playground/fleet-file.ts";
import { stateWithRemedy } from "./status-text.ts";

/** A DNS server's live answer for a host. */
export interface ServedAnswer {
  readonly type: "A" | "AAAA";
  /** `data`, or why there are no addresses. */
  readonly said: string;
  readonly addresses: readonly string[];
  /** The DNS server, as `address:port`. */
  readonly server?: string | undefined;
  /** The client address sent as EDNS Client Subnet, if any. */
  readonly client?: string | undefined;
}

/** One cluster's view of a host: its operator's explanation and its DNS server's answers. */
export interface ClusterExplanation {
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
  /** The parts of the cluster that could not be read. */
  readonly warnings?: readonly string[];
  /** Empty if the DNS server was not queried. */
  readonly answers: readonly ServedAnswer[];
}

/** What `explain` found, and its JSON output. */
export interface HostReport extends Pick<HostDetail, "host" | "answer" | "reason" | "groups" | "knownHosts"> {
  /** Why clusters answer differently. Absent if they agree. */
  readonly problems?: readonly Problem[];
  readonly clusters: readonly ClusterExplanation[];
}

export interface HostRequest {
  readonly host: string;
  /** Returns a DNS server's live answers, or none if no query was requested. */
  readonly query: (server: Endpoint | undefined) => Promise<readonly ServedAnswer[]>;
}

/** The problems that mean that a cluster's explanation may lack something. */
const partialReasons: readonly string[] = [
  "PartialAccess",
  "PartialRead",
  "NotInstalled",
  "StateUnreadable",
  "WrongNamespace",
];

export async function readHostReport(
  runtime: Runtime,
  opened: OpenedClusters,
  request: HostRequest,
): Promise<HostReport> {
  if (opened.playground !== undefined)
    return playgroundReport(runtime, { ...opened, playground: opened.playground }, request);
  const { host } = request;
  const view = await readFleet(runtime, clusterSources(opened));
  const detail = await view.host(host);
  const { answer, reason, groups, knownHosts } = detail;
  const clusters = await publishedClusters(view.fleet(), detail, request);
  const isRead = clusters.some(({ unreachable }) => unreachable === undefined);
  return {
    host,
    answer,
    reason,
    groups,
    ...(isRead && knownHosts && { knownHosts }),
    clusters,
    ...differencesOf(detail),
  };
}

/** The hosts that the reachable operators list instead, if none of them knows the host. */
export function knownHostsOf(clusters: readonly ClusterExplanation[]): readonly string[] | undefined {
  const explanations = clusters.flatMap(({ explanation }) => explanation ?? []);
  if (explanations.length === 0 || explanations.some(({ knownHosts }) => knownHosts === undefined))
    return undefined;
  return [...new Set(explanations.flatMap(({ knownHosts = [] }) => knownHosts))].sort();
}

async function publishedClusters(
  fleet: Fleet,
  detail: HostDetail,
  { host, query }: HostRequest,
): Promise<readonly ClusterExplanation[]> {
  const problemsOf = (name: string): readonly Problem[] =>
    fleet.problems.filter(({ cluster }) => cluster === name);
  const explain = async (cluster: Cluster): Promise<readonly ClusterExplanation[]> => {
    const { name, state, stateReason } = cluster;
    const stateText = stateWithRemedy(cluster, fleet);
    // A DNS server keeps answering without its API server, and its peers know its address.
    const server = dnsServerOf(cluster, host);
    const common = { name, geoTag: name, answers: await query(server) };
    if (state === "unread") return common.answers.length === 0 ? [] : [{ ...common, problem: stateReason }];
    if (state === "failed") return [{ ...common, unreachable: stateText, failed: true }];
    const { explanation, problem } = detail.clusters.find((each) => each.cluster === name) ?? {};
    const warnings = problemsOf(name).flatMap(({ reason, message }) =>
      partialReasons.includes(reason) ? [message] : [],
    );
    return [{ ...common, explanation, problem, warnings, stale: state === "stale" ? stateText : undefined }];
  };
  const unmatched = (fleet.unmatchedContexts ?? []).map((context): ClusterExplanation => {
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

async function playgroundReport(
  runtime: Runtime,
  opened: OpenedClusters & { readonly playground: FleetFile },
  { host, query }: HostRequest,
): Promise<HostReport> {
  const clusters = await Promise.all(
    opened.playground.clusters.map(async (cluster): Promise<ClusterExplanation> => {
      const [fromOperator, answers] = await Promise.all([
        fetchExplanation(runtime, cluster, host),
        query(cluster.dns),
      ]);
      return { name: cluster.name, geoTag: cluster.geoTag, ...fromOperator, answers };
    }),
  );
  const withHost = clusters.flatMap(({ name, geoTag: cluster = name, explanation }) =>
    explanation === undefined || explanation.knownHosts !== undefined ? [] : [{ cluster, explanation }],
  );
  const knownHosts = knownHostsOf(clusters);
  const wildcard = withHost[0]?.explanation.wildcard;
  const subject = wildcard === undefined ? host : `${host} (wildcard ${wildcard})`;
  const report = { host, ...hostHeadline(subject, withHost), ...(knownHosts && { knownHosts }), clusters };
  const isLacking = clusters.some(({ explanation }) => explanation?.knownHosts !== undefined);
  if (report.groups.length + Number(isLacking) < 2) return report;
  // Only the published state shows whether a difference has lasted.
  const view = await readFleet(runtime, clusterSources(opened));
  return { ...report, ...differencesOf(await view.host(host)) };
}

function differencesOf(detail: HostDetail): Pick<HostReport, "problems"> {
  const problems = detail.problems.filter(
    ({ reason }) => reason === "AnswersDiffer" || reason === "DuplicateGeoTag",
  );
  return problems.length === 0 ? {} : { problems };
}
