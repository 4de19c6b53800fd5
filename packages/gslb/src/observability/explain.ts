import type { Zone } from "@meridian/dns";
import { findCondition, formatTime, parseObjectKey, type Condition } from "@meridian/kube";
import { formatEndpoint } from "@meridian/runtime";
import { addressFamilies } from "../decide/address-family.ts";
import { canonicalName } from "../decide/dns-name.ts";
import type { Explanation, ExplainedPeer } from "../decide/explanation.ts";
import type { HostPlan } from "../decide/host-plan.ts";
import { localTargetsName } from "../decide/local-targets-name.ts";
import { viewAt, type PeerView } from "../decide/peer-view.ts";
import { answeredTargets } from "../decide/strategy.ts";
import type { LatestPlan } from "../reconcile/gslb-controller.ts";
import type { PeerSession } from "../peers/peer-session.ts";
import { omitUndefined } from "../resources/omit-undefined.ts";

export interface ExplainFacts {
  readonly host: string;
  readonly geoTag: string;
  /** `namespace/name` of the Gslb that owns the host. */
  readonly holder: string | undefined;
  /** No local Gslb owns the host, and it is served from peer data. */
  readonly isPeerOnly: boolean;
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
    Partial<Pick<PeerSession, "heartbeat" | "dampingRemainingMs">>)[];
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
  const threshold = latest?.plan.policy.policy?.splitBrainThresholdSeconds ?? 0;
  const views = facts.views.map((view) => viewAt(view, threshold, facts.now));
  return {
    host,
    geoTag,
    ...omitUndefined({ zone: zone?.origin, problem: problem(facts, plan) }),
    ...(isKnown(facts) ? {} : { knownHosts: facts.hosts.slice(0, knownHostsMax) }),
    ...(holder === undefined
      ? {}
      : { gslb: { namespace: parseObjectKey(holder).namespace ?? "", name: parseObjectKey(holder).name } }),
    ...strategy(latest),
    ...(plan === undefined ? {} : hostPart(plan, latest!)),
    peers: facts.sessions.map((session) => explainedPeer(session, views, facts.now)),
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
    const fleet = facts.isPeerOnly ? "; it answers with the targets and strategy that its peers publish" : "";
    return `this cluster has no Gslb for ${facts.host}${cover}${fleet}${isCovered ? "" : unresolvedText(facts)}`;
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

function strategy(latest: LatestPlan | undefined): Pick<Explanation, "strategy"> {
  const policy = latest?.plan.policy.policy;
  if (policy === undefined) return {};
  const given = policy.strategy;
  return {
    strategy: {
      type: policy.strategyName,
      ...("primaryGeoTag" in given ? { primaryGeoTag: given.primaryGeoTag } : {}),
      ...("weight" in given && given.weight !== undefined ? { weight: given.weight } : {}),
      ...omitUndefined({
        failoverOrder: given.type === "failover" ? given.order : undefined,
        failbackDelaySeconds: policy.failbackDelaySeconds,
        whenAllDown: policy.whenAllDown,
      }),
      dnsTtlSeconds: policy.ttlSeconds,
      splitBrainThresholdSeconds: policy.splitBrainThresholdSeconds,
    },
  };
}

function hostPart(plan: HostPlan, latest: LatestPlan): Pick<Explanation, "health" | "local" | "decision"> {
  const { decision } = plan;
  return {
    health: {
      policy: latest.plan.policy.policy?.healthPolicy ?? "Any",
      verdict: plan.health,
      services: plan.services,
      ...omitUndefined({ check: plan.check }),
    },
    local: { targets: plan.exposed, published: isPublished(plan, latest), source: latest.exposed.source },
    ...(decision === undefined
      ? {}
      : {
          decision: {
            picked: [...decision.targets.keys()],
            targets: answeredTargets(decision),
            reasons: decision.reasons,
            ...omitUndefined({ fallback: decision.fallback?.mode }),
            held: plan.held,
            at: formatTime(latest.at),
          },
        }),
  };
}

/** The planned records can lack the local targets if the spec is invalid or the DNSEndpoint has another owner. */
function isPublished(
  { host, zone }: HostPlan,
  { plan: { records = [], recordRefusals } }: LatestPlan,
): boolean {
  const name = canonicalName(localTargetsName(host, zone));
  if (recordRefusals?.has(name) === true) return false;
  return records.some(
    ({ dnsName = "", targets }) => canonicalName(dnsName) === name && (targets ?? []).length > 0,
  );
}

function explainedPeer(
  session: ExplainFacts["sessions"][number],
  views: readonly PeerView[],
  now: number,
): ExplainedPeer {
  return {
    geoTag: session.geoTag,
    servers: session.servers.map(formatEndpoint),
    ...explainedHeartbeat(session, now),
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
  { heartbeat, dampingRemainingMs }: ExplainFacts["sessions"][number],
  now: number,
): Pick<ExplainedPeer, "heartbeat"> {
  if (heartbeat === undefined) return {};
  const { status: state, roundTripMs } = heartbeat;
  const roundTrip = roundTripMs === undefined ? {} : { roundTripMs: Math.round(roundTripMs) };
  const damping =
    dampingRemainingMs === undefined
      ? { flapping: false }
      : { flapping: true, dampedUntil: new Date(now + dampingRemainingMs).toISOString() };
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
