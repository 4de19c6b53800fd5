import { noTargets } from "../names/address-family.ts";
import type { PublishedPolicy } from "../policy/published-policy.ts";
import type { ReportCipher } from "../protocol/sealed-report.ts";
import type { DnsEndpointRecord } from "../resources/dns-endpoint.ts";
import { decideHost, type HostFacts, type HostStanding } from "./decide-host.ts";
import { withoutGslb, type DecisionRecord } from "./decision-record.ts";
import { fullFallback } from "./decision.ts";
import { fallbackNameProblem, withoutAlias } from "./fallback-name.ts";
import { decidedRecords, haveTargets, heldRecords, storedHosts } from "./host-records.ts";
import { expiresAt, nextOutageReportAt, viewAt, type PeerView } from "./peer-view.ts";
import { withSafeguards } from "./safeguards.ts";
import { SharedValues } from "./shared-values.ts";
import type { HostState } from "./traffic/standing.ts";
import { steadyTraffic, type TrafficState } from "./traffic/traffic-state.ts";

/** The current state of a host that has a Gslb in peer clusters but not in this one. */
export interface PeerOnlyHostSnapshot {
  readonly host: string;
  /** The policy that peers publish for the host, if any. */
  readonly policy: PublishedPolicy | undefined;
  readonly geoTag: string;
  /** This cluster's view of each peer's targets, for both families. */
  readonly views: readonly PeerView[];
  readonly fleet?: TrafficState | undefined;
  readonly zone?: string | undefined;
  readonly cipher?: ReportCipher | undefined;
  readonly state?: HostState | undefined;
  readonly stored: readonly DnsEndpointRecord[];
  /** Wall-clock milliseconds. */
  readonly now: number;
}

/** The records of a peer-only host, and the milliseconds until they must be planned again. */
export interface PeerOnlyHostPlan {
  readonly records: readonly DnsEndpointRecord[];
  readonly decision: Omit<DecisionRecord, "zone">;
  readonly standing: HostStanding;
  readonly afterMs?: number;
}

/** Used if no peer publishes a policy. Matches k8gb's defaults. */
export const defaultPolicy: PublishedPolicy = {
  strategy: { type: "roundRobin" },
  strategyName: "roundRobin",
  ttlSeconds: 30,
  splitBrainThresholdSeconds: 0,
};

/**
 * Plans the records of a host that has no Gslb in this cluster. It applies the peers' published policy to their local
 * targets, and so answers as they do. A host that no cluster serves keeps an empty record and gets NODATA.
 */
export function planPeerOnlyHost(
  snapshot: PeerOnlyHostSnapshot,
  shared: SharedValues = new SharedValues(),
): PeerOnlyHostPlan {
  const { host, policy = defaultPolicy, geoTag, fleet = steadyTraffic, state, stored, now } = snapshot;
  const threshold = policy.splitBrainThresholdSeconds;
  const held = withSafeguards(heldRecords(storedHosts(stored)(host), noTargets), policy.strategy, {
    published: noTargets,
    views: snapshot.views,
  });
  const allowsAlias = fallbackNameProblem(policy, { host, zone: snapshot.zone }) === undefined;
  const facts: HostFacts = {
    host,
    policy: allowsAlias ? policy : withoutAlias(policy),
    self: geoTag,
    cipher: snapshot.cipher,
    local: withoutGslb,
    views: shared.of(snapshot.views.map((view) => viewAt(view, threshold, now))),
    fleet,
    state,
    stored: held,
    now,
  };
  const { decision, views, deferrals, standing, labels, deadlines } = decideHost(facts, shared);
  // Serve the stored answer until every peer has been queried, so that a restart does not cause a failover.
  const isHeld = views.some((view) => view.state === "unknown") && haveTargets(held);
  const records = isHeld
    ? held
    : decidedRecords(host, { ...policy, healthPolicy: "Any" }, { published: noTargets, decision, labels });
  const fallback = fullFallback(decision);
  const record = {
    host,
    geoTag,
    at: now,
    policy,
    views,
    deferrals,
    held: isHeld,
    ...(fallback && { fallback }),
  };
  const expiries = [
    ...views.map((view) => expiresAt(view, threshold)),
    ...deadlines,
    nextOutageReportAt(views, now),
  ];
  const dueAt = Math.min(...expiries.filter((at) => at !== undefined));
  return {
    records,
    decision: record,
    standing,
    ...(dueAt < Infinity && { afterMs: Math.max(1, dueAt - now) }),
  };
}
