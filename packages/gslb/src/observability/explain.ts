import type { Zone } from "@meridian/dns";
import { findCondition, parseObjectKey } from "@meridian/kube";
import { formatEndpoint } from "@meridian/runtime";
import type { OverBudgetObject } from "../resources/budget-reading.ts";
import type { DecisionRecord } from "../decide/decision-record.ts";
import { explainHost } from "../decide/explain-host.ts";
import { peerOnlyText, type Explanation, type ExplainedPeer } from "../decide/explanation.ts";
import type { HostPlan } from "../decide/host-plan.ts";
import { viewAt, type PeerView } from "../decide/peer-view.ts";
import { recordDecisions, type LatestPlan } from "../decide/record-decisions.ts";
import { addressFamilies } from "../names/address-family.ts";
import { canonicalName } from "../names/dns-name.ts";
import type { PeerSession } from "../peers/peer-session.ts";
import { addressObject } from "../references/reference-target.ts";
import type { Gslb } from "../resources/gslb.ts";
import { omitUndefined } from "../resources/omit-undefined.ts";
import { overBudgetHint, refusedZoneHint } from "../text/over-budget.ts";
import { oversizedPeerHint } from "../text/oversized-peer.ts";

export interface ExplainFacts {
  readonly host: string;
  readonly geoTag: string;
  /** `namespace/name` of the Gslb that owns the host. */
  readonly holder: string | undefined;
  /** That Gslb. */
  readonly gslb?: Gslb | undefined;
  /** No local Gslb owns the host, and it is served from peer data. */
  readonly isPeerOnly: boolean;
  /** The decision about such a host. */
  readonly peerOnlyDecision?: DecisionRecord | undefined;
  /** All hosts that local Gslbs claim. */
  readonly hosts: readonly string[];
  readonly latest: LatestPlan | undefined;
  /** The latest plans of all local Gslbs, by `namespace/name`. */
  readonly plans?: ReadonlyMap<string, LatestPlan>;
  readonly overBudget?: readonly OverBudgetObject[];
  /** The current peer views, which may be newer than those behind the latest plan. */
  readonly views: readonly PeerView[];
  readonly sessions: readonly (Pick<PeerSession, "geoTag" | "servers"> &
    Partial<Pick<PeerSession, "heartbeat" | "contact" | "isOversized">>)[];
  /** When each flapping cluster is expected to be trusted again. */
  readonly dampedUntil?: ReadonlyMap<string, number> | undefined;
  readonly zone: Zone | undefined;
  /** Wall-clock milliseconds. */
  readonly now: number;
}

const knownHostsMax = 50;
const unresolvedMax = 5;

/** Explains this cluster's answer for a host from in-memory state. Sends no queries. */
export function explain(facts: ExplainFacts): Explanation {
  const { host, geoTag, holder, latest, zone } = facts;
  const plan = latest?.plan.hosts.find((each) => canonicalName(each.host) === canonicalName(host));
  const peerOnly = holder === undefined ? facts.peerOnlyDecision : undefined;
  const [record] = plan === undefined ? [peerOnly] : recordDecisions(latest!, [plan]);
  const policy = latest?.plan.policy.policy ?? peerOnly?.policy;
  const threshold = policy?.splitBrainThresholdSeconds ?? 0;
  const key = holder === undefined ? undefined : parseObjectKey(holder);
  const explanation = explainHost({
    host,
    geoTag,
    zone: zone?.origin,
    gslb: key && { namespace: key.namespace ?? "", name: key.name },
    record,
    withoutRecord: { policy },
    problem: problem(facts, plan),
    services: plan?.services ?? [],
    addressObject: record?.local && addressObject(facts.gslb, record.local.source),
    peers: facts.sessions.map((session) => ({
      geoTag: session.geoTag,
      servers: session.servers.map(formatEndpoint),
      ...omitUndefined({ via: session.contact?.via }),
      ...explainedHeartbeat(session, facts.dampedUntil?.get(session.geoTag)),
    })),
    views: facts.views.map((view) => viewAt(view, threshold, facts.now)),
    dns: zone === undefined ? [] : addressFamilies.map((type) => answer(zone, host, type)),
    conditions: latest?.plan.status.conditions ?? [],
  });
  return isKnown(facts) ? explanation : { ...explanation, knownHosts: facts.hosts.slice(0, knownHostsMax) };
}

function isKnown({ host, holder, zone }: ExplainFacts): boolean {
  return holder !== undefined || (zone?.recordSetsOf(host).length ?? 0) > 0;
}

function problem(facts: ExplainFacts, plan: HostPlan | undefined): string | undefined {
  if (facts.zone === undefined) {
    const hint = refusedZoneHint(facts.overBudget) ?? "check the name, or create a ZoneDelegation";
    return `${facts.host} is not in a zone that this cluster serves; ${hint}`;
  }
  if (facts.holder === undefined) {
    const text = facts.isPeerOnly ? peerOnlyText(facts.host) : `this cluster has no Gslb for ${facts.host}`;
    const oversized = facts.sessions.flatMap(({ geoTag, isOversized }) => (isOversized ? geoTag : []));
    const hint = isKnown(facts)
      ? undefined
      : (overBudgetHint(facts.overBudget) ?? oversizedPeerHint(oversized));
    return (hint === undefined ? text : `${facts.host} is not served; ${hint}`) + unresolvedText(facts);
  }
  if (facts.latest === undefined) return `Gslb ${facts.holder} has not been reconciled yet`;
  if (plan === undefined)
    return `host ${facts.host} of Gslb ${facts.holder} was not accepted; see the Gslb's conditions`;
  return undefined;
}

/** A Gslb with a wrong reference has no hosts, so it may be the one that was meant for this host. */
function unresolvedText({ plans = new Map() }: ExplainFacts): string {
  const unresolved = [...plans].flatMap(([key, { plan }]: [string, LatestPlan]) => {
    const condition = findCondition(plan.status.conditions, "ResolvedRefs");
    return plan.hosts.length === 0 && condition?.status === "False" ? [`${key} (${condition.message})`] : [];
  });
  if (unresolved.length === 0) return "";
  return `; Gslbs with unresolved references: ${unresolved.slice(0, unresolvedMax).join(", ")}`;
}

function explainedHeartbeat(
  { heartbeat }: ExplainFacts["sessions"][number],
  dampedUntil: number | undefined,
): Pick<ExplainedPeer, "heartbeat"> {
  if (heartbeat === undefined) return {};
  const { status: state, roundTripMs } = heartbeat;
  const roundTrip = roundTripMs === undefined ? {} : { roundTripMs: Math.round(roundTripMs) };
  const damping =
    dampedUntil === undefined
      ? { flapping: false }
      : { flapping: true, dampedUntil: new Date(dampedUntil).toISOString() };
  return { heartbeat: { state, ...roundTrip, ...damping } };
}

function answer(zone: Zone, host: string, type: "A" | "AAAA"): Explanation["dns"][number] {
  if (!zone.ready) return { type, state: "notReady", records: [] };
  const sets = zone.recordSetsOf(host);
  const set = sets.find((each) => each.type === type);
  if (set !== undefined && set.data.length > 0)
    return { type, state: "data", ttl: set.ttl, records: set.data };
  return { type, state: sets.length > 0 ? "nodata" : "nxdomain", records: [] };
}
