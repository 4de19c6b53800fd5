import type { Tag } from "../fleet/fleet-map.ts";
import type { IssuedDrain } from "../fleet/operator-objects.ts";
import type { ApplicationFacts } from "./cluster-facts.ts";
import { isInForce } from "./drains.ts";
import type { FleetObserver } from "./fleet-observer.ts";

/** When the scenario last changed something that can affect a host's answer. */
export function changedAtMs(observer: FleetObserver, facts: ApplicationFacts): number {
  const { fleet, nowMs } = observer;
  const requests = [...fleet.drains, ...fleet.failbacks].map(
    ({ issuer, key }) => fleet.cluster(issuer).writeLog.history(key).at(-1)?.atMs ?? 0,
  );
  const clusters = fleet.tags.flatMap((tag) => {
    const there = observer.sameIn(tag, facts);
    const { own, addresses, strategy, published, tamperedMs } = there;
    const { worksSinceMs = 0, failedAtMs, clockMovedAtMs } = fleet.member(tag);
    const links = fleet
      .peersOf(tag)
      .flatMap((peer) => [observer.link(tag, peer).direct, observer.reach(tag, peer)]);
    const changes = [own, addresses, strategy, published, ...links].map(({ sinceMs }) => sinceMs);
    if (observer.isOwnUncertain(tag, there)) changes.push(nowMs);
    return [...changes, tamperedMs, worksSinceMs, failedAtMs, clockMovedAtMs];
  });
  return Math.max(...requests, ...clusters);
}

/**
 * Whether all clusters run and reach each other, their policies for a host are equal, and for `forMs` nothing has been on
 * its way: no change, and no expiry of a wait, damping or drain.
 */
export function isHealed(observer: FleetObserver, facts: ApplicationFacts, forMs: number = 0): boolean {
  const { fleet, nowMs } = observer;
  const isConnected = (tag: Tag): boolean =>
    observer.readySince(tag) !== undefined &&
    fleet.peersOf(tag).every((peer) => observer.link(tag, peer).direct.value === "surely");
  if (!fleet.tags.every(isConnected)) return false;
  const all = fleet.meridianTags.map((tag) => observer.sameIn(tag, facts));
  const flapping = fleet.meridianTags.map((tag) => observer.facts(tag).isFlapping);
  const standingsMs = [...all.map(({ standing }) => standing), ...flapping].map(({ sinceMs }) => sinceMs);
  // A drain can take two polls to reach a cluster without the key.
  const limitMs = (observer.isPrompt ? 1 : 2) * observer.agreementMs;
  if (nowMs < Math.max(changedAtMs(observer, facts), ...standingsMs) + limitMs + forMs) return false;
  const isExpiring = (drain: IssuedDrain): boolean =>
    drain.until !== undefined &&
    fleet.meridianTags.some((tag) => isInForce(observer, tag, drain) === "maybe");
  const policies = new Set(all.map(({ strategy }) => JSON.stringify(strategy.value)));
  return policies.size === 1 && !fleet.drains.some(isExpiring);
}
