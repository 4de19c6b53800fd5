import { addressFamilies, hasTargets, noTargets, type FamilyTargets } from "../../names/address-family.ts";
import { isEligible } from "../../policy/only-clusters.ts";
import type { PublishedPolicy } from "../../policy/published-policy.ts";
import { withoutAlias } from "../fallback-name.ts";
import type { PeerView } from "../peer-view.ts";
import type { Deferral, Fallback } from "../decision.ts";
import { answeredTargets, decide } from "../strategy.ts";
import type { Member } from "./members.ts";

/** The value of `Standing.served` for a cluster that has not served since its last healthy moment. */
export const standbyServed = 1;

/**
 * Advances a cluster's `Standing.served`. One that is answered stays ahead of all unhealthy ones, and level with the others
 * that are answered. A healthy cluster never raises it for one that is passed over, so that two cannot outbid each other.
 */
export function nextServed(
  member: Member,
  members: readonly Member[],
  picked: readonly string[],
): number | undefined {
  const { served } = member.standing;
  if (!member.serves) {
    const wasEverHealthy = members.some((other) => other.serves || other.standing.served !== undefined);
    return served ?? (wasEverHealthy ? standbyServed : undefined);
  }
  if (!picked.includes(member.geoTag)) return standbyServed;
  const floors = members.map(({ geoTag, serves, contact, report, standing: { served: value = 0 } }) => {
    // A peer whose records are refused has no targets here, but counts itself as healthy.
    if (!serves) return contact === "reachable" && report?.isHealthy === true ? 0 : value + 1;
    return picked.includes(geoTag) ? value : 0;
  });
  return Math.max(standbyServed + 1, ...floors);
}

/** The answer for when no cluster is healthy, or `undefined` if it is empty. */
export function fallbackOf(
  policy: PublishedPolicy,
  {
    views,
    members,
    deferrals,
  }: {
    readonly views: readonly PeerView[];
    readonly members: readonly Member[];
    readonly deferrals: readonly Deferral[];
  },
): Fallback | undefined {
  const { whenAllDown, strategy } = policy;
  // A peer that has not been queried yet is not down.
  const isKnown = views.every(({ state }) => state !== "unknown");
  if (whenAllDown === undefined || !isKnown) return undefined;
  const { mode } = whenAllDown;
  if (mode === "fallback") {
    const { name, addresses } = whenAllDown;
    return name !== undefined ? { mode, targets: noTargets, name } : { mode, targets: addresses };
  }

  const addressed = members.filter(
    ({ geoTag, standing }) => isEligible(strategy, geoTag) && hasTargets(standing.addresses ?? noTargets),
  );
  const eligible =
    mode === "all"
      ? addressed.filter(({ contact }) => contact !== "lost")
      : lastHealthy(addressed, deferrals);
  if (eligible.length === 0) return undefined;
  const decision = decide({
    // The caller splits the fallback between the audiences.
    strategy: { ...strategy, hasInternalAnswers: false },
    self: "",
    local: { healthy: false, targets: noTargets },
    peers: eligible.flatMap(({ geoTag, standing }) => healthyViews(geoTag, standing.addresses!)),
    splitBrainThresholdSeconds: 0,
    deferrals,
    now: 0,
  });
  return { mode, targets: answeredTargets(decision), clusters: Object.fromEntries(decision.targets) };
}

/** For outside clients while only clusters without public addresses are healthy. A CNAME would apply to all clients. */
export function externalFallbackOf(
  policy: PublishedPolicy,
  views: readonly PeerView[],
): Fallback | undefined {
  if (policy.strategy.hasInternalAnswers !== true || policy.whenAllDown?.mode !== "fallback")
    return undefined;
  return fallbackOf(withoutAlias(policy), { views, members: [], deferrals: [] });
}

/** Among the clusters that are most likely to serve, those that served last. */
function lastHealthy(members: readonly Member[], deferrals: readonly Deferral[]): readonly Member[] {
  const scores: readonly ((member: Member) => number)[] = [
    ({ contact }) => Number(contact !== "lost"),
    ({ standing }) => Number(standing.lacksBackend !== true),
    ({ geoTag }) => Number(!deferrals.some((each) => each.geoTag === geoTag && each.rule === "Drained")),
    ({ standing }) => standing.served ?? 0,
  ];
  let best = members.some(({ standing }) => standing.served !== undefined) ? members : [];
  for (const scoreOf of scores) {
    const highest = Math.max(...best.map(scoreOf));
    best = best.filter((member) => scoreOf(member) === highest);
  }
  return best;
}

function healthyViews(geoTag: string, targets: FamilyTargets): readonly PeerView[] {
  return addressFamilies.map((family) => ({
    geoTag,
    family,
    state: "fresh",
    targets: targets[family],
    verdict: "",
  }));
}
