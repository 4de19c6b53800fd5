import type { Deferral } from "../decision.ts";
import { isReturning, takesTraffic } from "./failback.ts";
import type { Member } from "./members.ts";
import { areAllKnown, type StandingFacts } from "./standing-facts.ts";
import { isWaiting } from "./standing.ts";

/** A recovered cluster gets 10% of its share, then 20% and so on. */
const stepPercent = 10;
const stepCount = 100 / stepPercent - 1;

/** Advances this cluster's own slow start, which begins when its wait ends. Peers apply the share that it publishes. */
export function withSlowStart(members: readonly Member[], facts: StandingFacts): readonly Member[] {
  const { policy, state, now } = facts;
  if (policy.slowStartSeconds === undefined || state === undefined) return members;
  // A cluster that has had to take all the traffic would only lose some again when another one recovers.
  const isAlone =
    areAllKnown(members) && !members.some((other) => other.contact !== "self" && takesTraffic(other, facts));
  return members.map((member) => {
    if (member.contact !== "self" || member.standing.phase !== "steady" || isAlone) return member;
    // The minimum covers a clock that was set back.
    const startedAt = Math.min(now, (isWaiting(state.own) ? now : state.own.slowStartAt) ?? -Infinity);
    const step = Math.floor((now - startedAt) / stepMsOf(facts));
    if (step >= stepCount) return member;
    return {
      ...member,
      standing: { ...member.standing, slowStartAt: startedAt, share: (step + 1) * stepPercent },
    };
  });
}

/** A cluster that has only just recovered is on the first step, also before it has published that. */
export function slowStartDeferrals(members: readonly Member[], facts: StandingFacts): readonly Deferral[] {
  if (facts.policy.slowStartSeconds === undefined) return [];
  return members.flatMap((member) => {
    const { geoTag, serves, standing } = member;
    const share = isWaiting(standing) || isReturning(member, facts) ? stepPercent : standing.share;
    const text = `is in its slow start of ${facts.policy.slowStartSeconds} s`;
    return serves && share !== undefined && standing.isObserved !== true
      ? { geoTag, rule: "SlowStart", text, share }
      : [];
  });
}

/** When this cluster takes its next step. */
export function slowStartDeadlines(members: readonly Member[], facts: StandingFacts): readonly number[] {
  return members.flatMap(({ standing: { slowStartAt, share = 0 } }) =>
    slowStartAt === undefined ? [] : slowStartAt + (share / stepPercent) * stepMsOf(facts),
  );
}

function stepMsOf({ policy }: StandingFacts): number {
  return Math.ceil((policy.slowStartSeconds! * 1000) / stepCount);
}
