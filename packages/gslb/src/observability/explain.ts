import type { Zone } from "@meridian/dns";
import { findCondition, parseObjectKey, type Condition } from "@meridian/kube";
import { formatEndpoint } from "@meridian/runtime";
import { addressFamilies } from "../decide/address-family.ts";
import { explainedDecision, type DecisionRecord } from "../decide/decision-record.ts";
import { canonicalName } from "../decide/dns-name.ts";
import { peerOnlyText, type Explanation, type ExplainedPeer } from "../decide/explanation.ts";
import type { HostPlan } from "../decide/host-plan.ts";
import { viewAt, type PeerView } from "../decide/peer-view.ts";
import { recordDecisions, type LatestPlan } from "../decide/record-decisions.ts";
import type { PeerSession } from "../peers/peer-session.ts";
import { addressObject } from "../references/reference-target.ts";
import type { Gslb } from "../resources/gslb.ts";
import { omitUndefined } from "../resources/omit-undefined.ts";
import { settingsOf } from "../decide/policy/published-policy.ts";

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
  /** The closest wildcard host that covers the host, and the Gslb that owns it. */
  readonly wildcard: { readonly host: string; readonly holder: string } | undefined;
  /** All hosts that local Gslbs claim. */
  readonly hosts: readonly string[];
  readonly latest: LatestPlan | undefined;
  /** The latest plans of all local Gslbs, by `namespace/name`. */
  readonly plans?: ReadonlyMap<string, LatestPlan>;
  /** The current peer views, which may be newer than those behind the latest plan. */
  readonly views: readonly PeerView[];
  readonly sessions: readonly (Pick<PeerSession, "geoTag" | "servers"> &
    Partial<Pick<PeerSession, "heartbeat">>)[];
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
  const record = plan === undefined ? peerOnly : recordDecisions(latest!, [plan])[0];
  const policy = latest?.plan.policy.policy ?? peerOnly?.policy;
  const threshold = policy?.splitBrainThresholdSeconds ?? 0;
  const views = facts.views.map((view) => viewAt(view, threshold, facts.now));
  return {
    host,
    geoTag,
    ...omitUndefined({ zone: zone?.origin, problem: problem(facts, plan) }),
    ...(isKnown(facts) ? {} : { knownHosts: facts.hosts.slice(0, knownHostsMax) }),
    ...(holder === undefined
      ? {}
      : { gslb: { namespace: parseObjectKey(holder).namespace ?? "", name: parseObjectKey(holder).name } }),
    ...(policy && { strategy: settingsOf(policy) }),
    ...(record && decisionPart(record, plan, facts.gslb)),
    peers: facts.sessions.map((session) =>
      explainedPeer(session, views, facts.dampedUntil?.get(session.geoTag)),
    ),
    dns: zone === undefined ? [] : addressFamilies.map((type) => answer(zone, host, type)),
    warnings: (latest?.plan.status.conditions ?? [])
      .filter((condition) => condition.status !== "True" || condition.reason === "AcceptedWithWarnings")
      .map(warning),
  };
}

function isKnown({ host, holder, wildcard, zone }: ExplainFacts): boolean {
  return holder !== undefined || wildcard !== undefined || (zone?.recordSetsOf(host).length ?? 0) > 0;
}

function problem(facts: ExplainFacts, plan: HostPlan | undefined): string | undefined {
  if (facts.zone === undefined)
    return `${facts.host} is not in a zone that this cluster serves; check the name, or create a ZoneDelegation`;
  if (facts.holder === undefined) {
    const { wildcard } = facts;
    const isCovered = wildcard !== undefined && facts.zone.recordSetsOf(facts.host).length === 0;
    const cover = isCovered ? `; it matches the wildcard ${wildcard.host} of Gslb ${wildcard.holder}` : "";
    const text = facts.isPeerOnly ? peerOnlyText(facts.host) : `this cluster has no Gslb for ${facts.host}`;
    return `${text}${isCovered ? cover : unresolvedText(facts)}`;
  }
  if (facts.latest === undefined) return `Gslb ${facts.holder} has not been reconciled yet`;
  if (plan === undefined)
    return `host ${facts.host} of Gslb ${facts.holder} was not accepted; see the Gslb's conditions`;
  const refusal = facts.latest.plan.recordRefusals?.get(canonicalName(facts.host));
  return refusal === undefined
    ? undefined
    : `the records of Gslb ${facts.holder} are not served for this host: ${refusal}`;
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

function decisionPart(
  record: DecisionRecord,
  plan: HostPlan | undefined,
  gslb: Gslb | undefined,
): Partial<Explanation> {
  const decision = omitUndefined({ decision: explainedDecision(record) });
  if (record.local === undefined || plan === undefined) return decision;
  const { healthPolicy: policy, health: verdict, check, targets, published, source } = record.local;
  return {
    health: { policy, verdict, services: plan.services, ...omitUndefined({ check }) },
    local: { targets, published, source, ...omitUndefined({ object: addressObject(gslb, source) }) },
    ...decision,
  };
}

function explainedPeer(
  session: ExplainFacts["sessions"][number],
  views: readonly PeerView[],
  dampedUntil: number | undefined,
): ExplainedPeer {
  return {
    geoTag: session.geoTag,
    servers: session.servers.map(formatEndpoint),
    ...explainedHeartbeat(session, dampedUntil),
    views: views
      .filter((view) => view.geoTag === session.geoTag)
      .map(({ family, state, targets, asOf, unreachableSince, verdict }) => ({
        family,
        state,
        targets,
        ...(asOf === undefined ? {} : { asOf: new Date(asOf).toISOString() }),
        ...(unreachableSince === undefined
          ? {}
          : { unreachableSince: new Date(unreachableSince).toISOString() }),
        verdict,
      })),
  };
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

function warning(condition: Condition): string {
  return `${condition.type}=${condition.status} ${condition.reason}: ${condition.message}`;
}
