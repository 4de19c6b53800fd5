import type { Application } from "../fleet/application.ts";
import type { Fleet } from "../fleet/fleet.ts";
import type { Tag } from "../fleet/fleet-map.ts";
import type { IssuedDrain } from "../fleet/operator-objects.ts";
import type { ObservedFleet } from "./observed-fleet.ts";
import type { Certainty } from "./selection.ts";

/** The time limit for a drain to reach a peer that has the key and gets NOTIFY messages. */
const fleetWideMs = 1_000;
/** Expiry times are rounded to whole seconds. */
const roundingMs = 1_000;
/** A jump of the wall clock is noticed within this time. */
const clockCheckMs = 60_000;

/** Whether the cluster `observing` must treat the cluster `drained` as drained for a host. */
export function isDrained(
  observer: ObservedFleet,
  of: { readonly observing: Tag; readonly drained: Tag; readonly application: Application },
): Certainty {
  let result: Certainty = "not";
  for (const drain of observer.fleet.drains) {
    if (drain.cluster !== of.drained || (drain.host ?? of.application.host) !== of.application.host) continue;
    const inForce = isInForce(observer, of.observing, drain);
    if (inForce === "surely") return inForce;
    if (inForce === "maybe") result = inForce;
  }
  return result;
}

/** Only a cluster with the key can drain another, and the drained cluster passes that on to peers without the key. */
export function isHonoured(fleet: Fleet, tag: Tag, { issuer, cluster }: IssuedDrain): boolean {
  return issuer === cluster || fleet.sharesKey(issuer, tag) || fleet.sharesKey(issuer, cluster);
}

export function isInForce(observer: ObservedFleet, tag: Tag, drain: IssuedDrain): Certainty {
  const { fleet, nowMs } = observer;
  const { issuer, key } = drain;
  const writes = fleet.cluster(issuer).writeLog.history(key);
  const [created] = writes;
  const expired = isExpired(observer, tag, drain);
  if (!isHonoured(fleet, tag, drain) || created === undefined || expired === "surely") return "not";
  const last = writes.at(-1)!;
  if (last.value === undefined) {
    const forgottenMs = Math.max(
      ...routes(observer, tag, drain).map((route) => arrival(observer, route, last.atMs)),
    );
    return nowMs >= forgottenMs + observer.timeLimits(tag).localMs ? "not" : "maybe";
  }
  const [route] = routes(observer, tag, drain);
  return expired === "not" && nowMs >= arrival(observer, route!, created.atMs) ? "surely" : "maybe";
}

/** The sequences of clusters through which a drain reaches a cluster, the shortest first. */
function routes(
  { fleet }: ObservedFleet,
  tag: Tag,
  { issuer, cluster }: IssuedDrain,
): readonly (readonly Tag[])[] {
  if (tag === issuer) return [[issuer]];
  if (issuer === cluster || tag === cluster) return [[issuer, tag]];
  return [
    ...(fleet.sharesKey(issuer, tag) ? [[issuer, tag]] : []),
    ...(fleet.sharesKey(issuer, cluster) ? [[issuer, cluster, tag]] : []),
  ];
}

/** When a write in the first cluster of a route is certain to have reached the last one. */
export function arrival(observer: ObservedFleet, route: readonly Tag[], writtenAtMs: number): number {
  let atMs = writtenAtMs;
  let publishedMs = writtenAtMs;
  for (const [index, tag] of route.entries()) {
    const from = route[index - 1];
    if (from !== undefined) {
      const limitMs = observer.fleet.sharesKey(from, tag) ? fleetWideMs : undefined;
      atMs = observer.link(tag, from).seenAt(publishedMs, limitMs);
    }
    const { localMs } = observer.timeLimits(tag);
    // The cluster must keep running for long enough to act on it. That time is part of the next hop's limit.
    publishedMs = observer.facts(tag).working.heldAt(atMs, localMs) - localMs;
    atMs = from === undefined || publishedMs > atMs ? publishedMs + localMs : atMs;
  }
  return atMs;
}

/** The expiry follows the clock of the cluster that stores the drain, whatever the other clocks show. */
function isExpired(observer: ObservedFleet, tag: Tag, drain: IssuedDrain): Certainty {
  const { fleet, nowMs } = observer;
  const { until, issuer } = drain;
  if (until === undefined) return "not";
  const isSteady = routes(observer, tag, drain).every((route) => {
    const movedAtMs = Math.max(...route.map((each) => fleet.member(each).clockMovedAtMs));
    return movedAtMs === -Infinity || nowMs > arrival(observer, route, movedAtMs + clockCheckMs);
  });
  if (!isSteady) return "maybe";
  if (fleet.wallClock(issuer) < until - roundingMs) return "not";
  return fleet.wallClock(issuer) < until + 2 * roundingMs ? "maybe" : "surely";
}
