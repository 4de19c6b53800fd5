import { decideHost, type HostStanding } from "../decide/decide-host.ts";
import { withoutGslb } from "../decide/decision-record.ts";
import { decidedRecords } from "../decide/host-records.ts";
import { afterAnswer, unknownView, viewAt, type PeerView } from "../decide/peer-view.ts";
import { answeredTargets } from "../decide/strategy.ts";
import { noTargets } from "../names/address-family.ts";
import type { PublishedPolicy } from "../policy/published-policy.ts";
import {
  parseReport,
  reportRecords,
  type ClusterReport,
  type FailbackRequest,
} from "../protocol/cluster-report.ts";
import type { DnsEndpointRecord } from "../resources/dns-endpoint.ts";
import { nextOutages, resumedOutage, type Outages, type PeerObservation } from "../standing/outages.ts";
import { initialStanding, nextStanding, type ClusterStanding } from "../standing/verdicts.ts";
import { zoneStanding } from "../standing/zone-standing.ts";
import { host, now as startTime } from "./gslb-plans.ts";

/** What a cluster's process knows of one peer. */
interface Link {
  readonly view: PeerView;
  readonly report?: ClusterReport | undefined;
  /** For how many seconds it has answered, or if negative, has not. */
  readonly seconds: number;
  readonly wasReached: boolean;
  readonly isCaughtUp: boolean;
}

/** One cluster: its circumstances, what it stores, and what it publishes. */
export interface ModelCluster {
  readonly geoTag: string;
  readonly skewMs: number;
  readonly isRunning: boolean;
  readonly isHealthy: boolean;
  readonly hasGslb: boolean;
  readonly isDrained: boolean;
  /** Cut off from its peers. */
  readonly isIsolated: boolean;
  readonly reachesParent: boolean;
  /** Its own queries work, but those of its peers get no response. */
  readonly dropsQueries: boolean;
  readonly requests: readonly FailbackRequest[];
  readonly runningSince: number | undefined;
  readonly links: Readonly<Record<string, Link>>;
  readonly outages: Outages;
  readonly standing: ClusterStanding;
  readonly host: HostStanding;
  readonly records: readonly DnsEndpointRecord[];
  readonly report: ClusterReport | undefined;
  /** The clusters in its answer, such as `us+za`. */
  readonly answer: string;
}

/**
 * A fleet with one host, as a value, so that a test can branch from any state. The rules and the wire formats are the
 * production ones. Only the transport is modelled: a change reaches the peers within a second, and an outage takes 2 s to notice.
 */
export interface ModelFleet {
  readonly policy: PublishedPolicy;
  readonly second: number;
  readonly clusters: readonly ModelCluster[];
}

export function modelFleet(geoTags: readonly string[], policy: PublishedPolicy): ModelFleet {
  const clusters = geoTags.map((geoTag, index): ModelCluster => ({
    geoTag,
    skewMs: [0, 90_000, -90_000][index % 3]!,
    isRunning: true,
    isHealthy: true,
    hasGslb: true,
    isDrained: false,
    isIsolated: false,
    reachesParent: true,
    dropsQueries: false,
    requests: [],
    runningSince: undefined,
    links: {},
    outages: {},
    standing: initialStanding,
    host: {},
    records: [],
    report: undefined,
    answer: "",
  }));
  return after({ policy, second: 0, clusters }, 10);
}

export function changed(fleet: ModelFleet, geoTag: string, change: Partial<ModelCluster>): ModelFleet {
  const clusters = fleet.clusters.map((each) => (each.geoTag === geoTag ? { ...each, ...change } : each));
  return { ...fleet, clusters };
}

export function after(start: ModelFleet, seconds: number): ModelFleet {
  let fleet = start;
  for (let round = 0; round < seconds; round += 1) {
    fleet = { ...fleet, second: fleet.second + 1 };
    for (const { geoTag } of start.clusters) fleet = changed(fleet, geoTag, step(fleet, geoTag));
  }
  return fleet;
}

export function reaches(from: ModelCluster, to: ModelCluster): boolean {
  return from === to || (to.isRunning && !to.dropsQueries && !from.isIsolated && !to.isIsolated);
}

function step(fleet: ModelFleet, self: string): Partial<ModelCluster> {
  const cluster = fleet.clusters.find(({ geoTag }) => geoTag === self)!;
  if (!cluster.isRunning) return { runningSince: undefined, links: {}, report: undefined };
  const now = startTime + fleet.second * 1000 + cluster.skewMs;
  const { runningSince = now, requests } = cluster;
  const others = fleet.clusters.filter((each) => each !== cluster);
  const links = Object.fromEntries(
    others.map((peer) => [peer.geoTag, nextLink(fleet, { cluster, peer, now })]),
  );

  const peers = Object.entries(links).map(([geoTag, link]) => observation(geoTag, link, now));
  const seen = {
    self,
    peers,
    parent: cluster.reachesParent ? "reached" : "lost",
    longMs: 31_000,
    now,
  } as const;
  const resumed = Object.entries(cluster.outages).map(([geoTag, outage]) => [
    geoTag,
    resumedOutage(outage, now),
  ]);
  const outages = nextOutages(
    cluster.runningSince === undefined ? Object.fromEntries(resumed) : cluster.outages,
    seen,
  );
  const isCatchingUp = (geoTag: string): boolean => !links[geoTag]!.isCaughtUp;
  const evidence = { ...seen, outages, runningSince, isCatchingUp, requests, driftMs: 0 };
  const standing = nextStanding(cluster.standing, evidence);
  const zone = zoneStanding(standing, evidence, { dampsPeers: true, longestDelayMs: 0 });
  const drains = cluster.isDrained ? [{ geoTag: self }] : [];

  const { policy } = fleet;
  const targets = { A: [addressOf(fleet, self)], AAAA: [] };
  const decided = decideHost({
    host,
    policy,
    self,
    local: cluster.hasGslb ? { healthy: cluster.isHealthy, targets } : withoutGslb,
    views: Object.values(links).map(({ view }) => viewAt(view, policy.splitBrainThresholdSeconds, now)),
    fleet: {
      ...zone.state,
      drains: [...drains, ...peers.flatMap(({ report }) => report?.drains ?? [])].map((each) => ({
        ...each,
        source: "",
      })),
      flapping: Object.keys(zone.flappingUntil),
      clockOffsets: Object.fromEntries(others.map(({ geoTag, skewMs }) => [geoTag, skewMs - cluster.skewMs])),
    },
    state: cluster.host.state,
    stored: cluster.records,
    now,
  });
  const addresses = answeredTargets(decided.decision).A;
  return {
    runningSince,
    links,
    outages,
    standing,
    host: decided.standing,
    records: decidedRecords(host, { ...policy, healthPolicy: "Any" }, { ...decided, published: noTargets }),
    report: parseReport(reportRecords({ drains, legacyOutages: [], standing: zone.report })),
    answer: fleet.clusters
      .flatMap(({ geoTag }) => (addresses.includes(addressOf(fleet, geoTag)) ? [geoTag] : []))
      .join("+"),
  };
}

function nextLink(
  fleet: ModelFleet,
  {
    cluster,
    peer,
    now,
  }: { readonly cluster: ModelCluster; readonly peer: ModelCluster; readonly now: number },
): Link {
  const unknown = { view: unknownView(peer.geoTag, "A"), seconds: 0, wasReached: false, isCaughtUp: false };
  const link: Link = cluster.links[peer.geoTag] ?? unknown;
  if (!reaches(cluster, peer) || peer.report === undefined) {
    const seconds = Math.min(link.seconds, 0) - 1;
    const view = seconds > -2 ? link.view : afterAnswer(link.view, { kind: "failed", verdict: "" }, now);
    return { ...link, seconds, view };
  }
  const seconds = Math.max(link.seconds, 0) + 1;
  const targets = peer.hasGslb && peer.isHealthy ? [addressOf(fleet, peer.geoTag)] : [];
  const { reportText } = peer.host;
  const view = afterAnswer(
    link.view,
    { kind: "answered", targets, verdict: "", hasGslb: peer.hasGslb, reportText },
    now,
  );
  return {
    view,
    report: peer.report,
    seconds,
    wasReached: true,
    isCaughtUp: link.isCaughtUp || seconds >= 4,
  };
}

function observation(
  geoTag: string,
  { view: { state }, report, wasReached, seconds }: Link,
  now: number,
): PeerObservation {
  const reachability = state === "unknown" || state === "unreachable" ? state : "reachable";
  const respondedAt = now + 1000 * Math.min(seconds, 0);
  return {
    geoTag,
    reachability,
    respondedAt,
    report,
    isOutageReportable: wasReached,
    publishesStanding: report && true,
  };
}

function addressOf({ clusters }: ModelFleet, geoTag: string): string {
  return `192.0.2.${clusters.findIndex((each) => each.geoTag === geoTag) + 1}`;
}
