import { noTargets } from "../names/address-family.ts";
import { isEligible } from "../policy/only-clusters.ts";
import type { PublishedPolicy } from "../policy/published-policy.ts";
import { hasHostReport, hostReportText } from "../protocol/host-report.ts";
import type { ReportCipher } from "../protocol/sealed-report.ts";
import type { DnsEndpointRecord } from "../resources/dns-endpoint.ts";
import { candidatesOf } from "./candidates.ts";
import type { PeerView } from "./peer-view.ts";
import type { DecideInput, Decision, Deferral, LocalTargets } from "./decision.ts";
import { SharedValues } from "./shared-values.ts";
import { decisionFor, preferredClusters, sharedDecision } from "./strategy.ts";
import { externalFallbackOf, fallbackOf } from "./traffic/all-down.ts";
import { failbackLabels } from "./traffic/failback-labels.ts";
import { failbackDeferrals, fleetDeferrals, waitDeadlines } from "./traffic/failback.ts";
import { afterDecision, reportOf, stateOf, withStandings } from "./traffic/host-standings.ts";
import { membersOf, selfIn, type Member } from "./traffic/members.ts";
import { sealedReportText, withPrivateTargets } from "./traffic/private-targets.ts";
import { droppedPeers, withoutDropped } from "./traffic/retained-targets.ts";
import { slowStartDeadlines, slowStartDeferrals, withSlowStart } from "./traffic/slow-start.ts";
import { limited, previousAnswer } from "./traffic/standing-facts.ts";
import { whileDeleted, type HostState } from "./traffic/standing.ts";
import type { TrafficState } from "./traffic/traffic-state.ts";

/** Everything that one host's answer depends on. */
export interface HostFacts {
  readonly host: string;
  readonly policy: PublishedPolicy;
  readonly self: string;
  readonly local: LocalTargets;
  /** With the split-brain threshold applied. */
  readonly views: readonly PeerView[];
  readonly fleet: TrafficState;
  /** Absent without the peer key. */
  readonly cipher?: ReportCipher | undefined;
  /** The `state` of the previous decision. */
  readonly state?: HostState | undefined;
  /** The host's previous address records. */
  readonly stored: readonly DnsEndpointRecord[];
  /** Wall-clock milliseconds. */
  readonly now: number;
}

/** What this cluster stores and publishes about a host. Both are absent unless the policy depends on the past. */
export interface HostStanding {
  readonly state?: HostState | undefined;
  /** See `hostReportText`. */
  readonly reportText?: string | undefined;
}

export interface HostDecision {
  readonly decision: Decision;
  /** The views that the decision used. See `withoutDropped`. */
  readonly views: readonly PeerView[];
  /** The deferrals in force, each with its end only if that is fixed. */
  readonly deferrals: readonly Deferral[];
  readonly standing: HostStanding;
  /** To be stored with the records. See `failbackLabels`. */
  readonly labels: Readonly<Record<string, string>>;
  /** When the decision may change by itself, in wall-clock milliseconds. */
  readonly deadlines: readonly number[];
}

/** Applies drains, flap damping, the failback delay, the slow start and the all-down policy to a host's strategy. */
export function decideHost(facts: HostFacts, shared: SharedValues = new SharedValues()): HostDecision {
  const { host, policy, self, now } = facts;
  const { strategy, splitBrainThresholdSeconds } = policy;
  const views =
    strategy.hasInternalAnswers === true ? withPrivateTargets(host, facts.views, facts.cipher) : facts.views;
  // An excluded cluster offers no addresses to its peers' all-down policies either.
  const local = isEligible(strategy, self) ? facts.local : { ...facts.local, addresses: noTargets };
  const input: DecideInput = { strategy, self, local, peers: views, splitBrainThresholdSeconds, now };
  const deferrals = fleetDeferrals(facts);
  if (hasHostReport(policy)) return decideWithStandings({ ...facts, local }, { ...input, deferrals }, shared);
  const fallback = fallbackOf(policy, { views, members: [], deferrals });
  const decision = sharedDecision({ ...input, deferrals, fallback }, shared);
  return { decision, views, deferrals, standing: {}, labels: {}, deadlines: endsOf(deferrals) };
}

function decideWithStandings(
  facts: HostFacts,
  input: DecideInput & { readonly deferrals: readonly Deferral[] },
  shared: SharedValues,
): HostDecision {
  const { host, policy, now } = facts;
  const seen = membersOf(candidatesOf(input), input, shared);
  const views = withoutDropped(input.peers, seen);
  const agreed = { ...input, peers: views };
  const deferralsOf = (members: readonly Member[]): readonly Deferral[] => [
    ...input.deferrals,
    ...failbackDeferrals(members, facts),
  ];

  const before = withStandings(membersOf(candidatesOf(agreed), agreed, shared), facts);
  // A gradual drain counts only once it is complete. Otherwise its first step would end a wait, and move all traffic.
  const complete = deferralsOf(before).filter(({ share }) => share === undefined);
  const preliminary = sharedDecision({ ...agreed, deferrals: complete }, shared);
  const picked = preferredClusters(decisionFor(preliminary, "internal"));
  const members = withSlowStart(
    afterDecision({ members: before, picked, previous: previousAnswer(facts.stored) }, facts),
    facts,
  );

  const deferrals = [...deferralsOf(members), ...slowStartDeferrals(members, facts)];
  const isSealed = policy.strategy.hasInternalAnswers === true;
  const fallback =
    picked.length === 0
      ? fallbackOf(policy, { views, members, deferrals })
      : externalFallbackOf(policy, views);
  const state = stateOf(members, facts);
  const dropped = policy.splitBrainThresholdSeconds > 0 ? droppedPeers(seen) : [];
  const report = { ...(state && whileDeleted(state, reportOf(members))), dropped };
  const targets = selfIn(members).serves ? limited(facts.local.targets) : noTargets;
  const openText = state !== undefined || dropped.length > 0 ? hostReportText(host, report) : undefined;
  const delaySeconds = policy.failbackDelaySeconds;
  return {
    decision: sharedDecision({ ...agreed, deferrals, fallback }, shared),
    views,
    deferrals,
    standing: {
      state,
      reportText: isSealed ? sealedReportText(host, { ...report, targets }, facts.cipher) : openText,
    },
    labels: delaySeconds === undefined ? {} : failbackLabels(members, delaySeconds),
    deadlines: [
      ...endsOf(input.deferrals),
      ...waitDeadlines(members, policy).filter((at) => at > now),
      ...slowStartDeadlines(members, facts),
    ],
  };
}

function endsOf(deferrals: readonly Deferral[]): readonly number[] {
  return deferrals.flatMap(({ until }) => until ?? []);
}
