import { readFleet } from "@meridian/gslb";
import {
  hostHeadline,
  type Cluster,
  type Fleet,
  type HostDetail,
  type PublishedExplanation,
} from "@meridian/gslb/diagnosis";
import type { Endpoint, Runtime } from "@meridian/runtime";
import { clusterSources } from "../clusters/cluster-sources.ts";
import type { OpenedClusters } from "../clusters/open-clusters.ts";
import { dnsServerOf } from "../clusters/query-cluster.ts";
import { fetchExplanation } from "../playground/fetch-explanation.ts";
import type { FleetFile } from "../playground/fleet-file.ts";
import { troubleText } from "./status-text.ts";

/** A DNS server's live answer for a host. */
export interface ServedAnswer {
  readonly type: "A" | "AAAA";
  readonly said: string;
  readonly addresses: readonly string[];
  /** The client address sent as EDNS Client Subnet, if any. */
  readonly client?: string | undefined;
}

/** One cluster's view of a host: its operator's explanation and its DNS server's answers. */
export interface ClusterExplanation {
  readonly name: string;
  readonly geoTag: string;
  readonly explanation?: PublishedExplanation | undefined;
  /** Why nothing could be read from the cluster. */
  readonly unreachable?: string | undefined;
  /** Set with `unreachable` if the API server could not be read. The operator may well be running. */
  readonly failed?: boolean;
  /** Why the explanation may be out of date. */
  readonly stale?: string | undefined;
  /** Empty if the DNS server was not queried. */
  readonly answers: readonly ServedAnswer[];
}

/** What `explain` found, and its JSON output. */
export interface HostReport extends Pick<HostDetail, "host" | "answer" | "reason" | "groups" | "knownHosts"> {
  readonly clusters: readonly ClusterExplanation[];
}

export interface HostRequest {
  readonly host: string;
  /** Returns a DNS server's live answers, or none if no query was asked for. */
  readonly query: (server: Endpoint | undefined) => Promise<readonly ServedAnswer[]>;
}

export async function readHostReport(
  runtime: Runtime,
  opened: OpenedClusters,
  request: HostRequest,
): Promise<HostReport> {
  if (opened.playground !== undefined) return playgroundReport(runtime, opened.playground, request);
  const { host } = request;
  const view = await readFleet(runtime, clusterSources(opened));
  const detail = await view.host(host);
  const { answer, reason, groups, knownHosts } = detail;
  const clusters = await publishedClusters(view.fleet(), detail, request);
  const isRead = clusters.some(({ unreachable }) => unreachable === undefined);
  return { host, answer, reason, groups, ...(isRead && knownHosts && { knownHosts }), clusters };
}

/** The hosts that the reachable operators list instead, if none of them knows the host. */
export function knownHostsOf(clusters: readonly ClusterExplanation[]): readonly string[] | undefined {
  const explanations = clusters.flatMap(({ explanation }) => explanation ?? []);
  if (explanations.length === 0 || explanations.some(({ knownHosts }) => knownHosts === undefined))
    return undefined;
  return [...new Set(explanations.flatMap(({ knownHosts = [] }) => knownHosts))].sort();
}

function publishedClusters(
  fleet: Fleet,
  detail: HostDetail,
  { host, query }: HostRequest,
): Promise<readonly ClusterExplanation[]> {
  const explain = async (cluster: Cluster): Promise<ClusterExplanation> => {
    const { name, state } = cluster;
    const trouble = troubleText(cluster, fleet);
    // A DNS server keeps answering without its API server, and its peers know its address.
    const answers = await query(dnsServerOf(cluster, host, undefined));
    if (state === "failed" || state === "connecting")
      return { name, geoTag: name, unreachable: trouble, failed: true, answers };
    const { explanation } = detail.clusters.find((each) => each.cluster === name) ?? {};
    return { name, geoTag: name, explanation, stale: state === "stale" ? trouble : undefined, answers };
  };
  return Promise.all(fleet.clusters.filter(({ state }) => state !== "unread").map(explain));
}

async function playgroundReport(
  runtime: Runtime,
  playground: FleetFile,
  { host, query }: HostRequest,
): Promise<HostReport> {
  const clusters = await Promise.all(
    playground.clusters.map(async (cluster): Promise<ClusterExplanation> => {
      const [fromOperator, answers] = await Promise.all([
        fetchExplanation(runtime, cluster, host),
        query(cluster.dns),
      ]);
      return { name: cluster.name, geoTag: cluster.geoTag, ...fromOperator, answers };
    }),
  );
  const knowing = clusters.flatMap(({ geoTag: cluster, explanation }) =>
    explanation === undefined || explanation.knownHosts !== undefined ? [] : [{ cluster, explanation }],
  );
  const knownHosts = knownHostsOf(clusters);
  return { host, ...hostHeadline(host, knowing), ...(knownHosts && { knownHosts }), clusters };
}
