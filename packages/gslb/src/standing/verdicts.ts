import { ownField } from "@meridian/kube";
import type { ClusterEvent } from "../decide/traffic/traffic-state.ts";
import { isSameTag } from "../names/geo-tag.ts";
import { afterOutage, afterRecovery, flappingUntil, noFlaps, type FlapState } from "../peers/flap-damping.ts";
import {
  requestBytes,
  requestBytesMax,
  type ClusterReport,
  type FailbackRequest,
  type ReportedOutage,
} from "../protocol/cluster-report.ts";
import { idTolerance, isSignificant, type FleetObservation, type Outage, type Outages } from "./outages.ts";

/** What this cluster has concluded from its peers' reports. It applies to all hosts of a zone. */
export interface ClusterStanding {
  /** By the geo tag of the peer that reported the outage. */
  readonly verdicts: Readonly<Record<string, Verdict>>;
  /** Oldest first. */
  readonly events: readonly (ClusterEvent & { readonly at: number })[];
  /** When each failback request was applied, by its ID. */
  readonly requests: Readonly<Record<string, number>>;
}

/** The verdict on the latest outage of this cluster that one peer has reported. */
export interface Verdict {
  readonly id: number;
  /** `down`: this cluster was not running. `cut off`: it ran, on the wrong side of a cut. Absent if it was not at fault. */
  readonly fault?: "down" | "cut off" | undefined;
  readonly startsDelay: boolean;
  /** The outage has ended, so the verdict is final. */
  readonly isFinal: boolean;
  readonly flaps: FlapState;
}

export interface Evidence extends FleetObservation {
  /** This cluster's own records of its peers' outages. */
  readonly outages: Outages;
  /** When this process started, or resumed from its last pause. */
  readonly runningSince: number;
  /** Whether a peer has not been in steady contact since then, so that its report may be about the time before. */
  readonly isCatchingUp: (geoTag: string) => boolean;
  /** The failback requests that this cluster stores. */
  readonly requests: readonly FailbackRequest[];
  /** How far the wall clock is ahead of `now`. */
  readonly driftMs: number;
}

export const initialStanding: ClusterStanding = { verdicts: {}, events: [], requests: {} };

/** Every host has applied an event by then. */
const eventLifetimeMs = 60_000;
/** Longer than a request is published. */
const requestLifetimeMs = 25 * 3_600_000;
/** Two clusters notice the end of the same cut within this time. */
const sameCutMs = 10_000;

export function nextStanding(before: ClusterStanding, evidence: Evidence): ClusterStanding {
  let standing = withRequests(before, { requests: evidence.requests, outage: undefined }, evidence);
  // Requests come first, because one from before a recovery is not meant for it.
  for (const { geoTag, report } of evidence.peers) {
    const requests = report?.standing?.requests ?? [];
    standing = withRequests(standing, { requests, outage: ownField(evidence.outages, geoTag) }, evidence);
  }
  for (const { geoTag, reachability, report } of evidence.peers) {
    if (reachability !== "reachable" || report === undefined) continue;
    const reported = outageIn(report, evidence.self, ownField(standing.verdicts, geoTag));
    if (reported !== undefined) standing = withVerdict(standing, { witness: geoTag, reported }, evidence);
  }
  return standing;
}

export function recentEvents({ events }: ClusterStanding, now: number): ClusterStanding["events"] {
  return events.filter(({ at }) => Math.abs(now - at) < eventLifetimeMs);
}

/** When this cluster stops flapping, or `undefined` if it is not. */
export function ownFlappingUntil({ verdicts }: ClusterStanding, now: number): number | undefined {
  const ends = Object.values(verdicts).flatMap(({ flaps }) => flappingUntil(flaps, now) ?? []);
  return ends.length === 0 ? undefined : Math.max(...ends);
}

function withVerdict(
  standing: ClusterStanding,
  { witness, reported }: { readonly witness: string; readonly reported: ReportedOutage },
  evidence: Evidence,
): ClusterStanding {
  const { now } = evidence;
  const last = ownField(standing.verdicts, witness);
  const isNew = last === undefined || reported.id > last.id + idTolerance;
  if (!isNew && (last.isFinal || reported.id < last.id - idTolerance)) return standing;
  const before: Verdict = isNew
    ? { id: reported.id, startsDelay: false, isFinal: false, flaps: last?.flaps ?? noFlaps }
    : last;

  const own = ownField(evidence.outages, witness);
  const isDown = isNew && evidence.isCatchingUp(witness) && !wasCut(reported, own, evidence);
  const cutOff = howLongCutOff(reported, (own?.end ?? now) >= now - sameCutMs ? own : undefined);
  const fault = before.fault ?? (isDown ? "down" : cutOff && "cut off");
  const startsDelay = before.startsDelay || fault === "down" || cutOff === "long";
  const isFinal = !reported.isOngoing;
  if (!isNew && !isFinal && fault === before.fault && startsDelay === before.startsDelay) return standing;

  let { flaps } = before;
  if (fault !== before.fault) flaps = afterOutage(flaps, now);
  if (fault !== undefined) flaps = afterRecovery(flaps, now);
  const verdicts = { ...standing.verdicts, [witness]: { id: before.id, fault, startsDelay, isFinal, flaps } };
  if (!startsDelay) return { ...standing, verdicts };
  // The delay starts as soon as the verdict is known, and starts again when the outage ends.
  const recovery = {
    kind: "recovery",
    wasCutOff: fault !== "down",
    outageSeconds: reported.seconds,
  } as const;
  return withEvent({ ...standing, verdicts }, (number) => ({ ...recovery, number }), now);
}

/** A cluster that lost the peer too, and for about as long, was running: its restart only coincided with a cut. */
function wasCut(reported: ReportedOutage, own: Outage | undefined, { runningSince }: Evidence): boolean {
  if (own === undefined || !isSignificant(own) || (own.end ?? Infinity) < runningSince) return false;
  return own.isLong || !reported.isLong;
}

/** Compares the two sides of a cut. A majority decides, or else which side reached the parent zone. */
function howLongCutOff(reported: ReportedOutage, own: Outage | undefined): "short" | "long" | undefined {
  if (own?.isolation === "long") return undefined;
  const hasLostParent = reported.parent === "reached" && own?.parent === "lost";
  return hasLostParent ? "long" : reported.isolation;
}

/** A peer's report on this cluster. Meridian 0.2.0 gives no IDs or evidence, so only an outage that is seen to last counts. */
function outageIn(
  { standing, legacyOutages }: ClusterReport,
  self: string,
  last: Verdict | undefined,
): ReportedOutage | undefined {
  if (standing !== undefined) return standing.outages.find(({ geoTag }) => isSameTag(geoTag, self));
  const isOngoing = legacyOutages.some(({ geoTag, end }) => isSameTag(geoTag, self) && end === undefined);
  const reported = { geoTag: self, isOngoing, isLong: false, seconds: 0 };
  if (last?.isFinal === false) return { ...reported, id: last.id };
  return isOngoing ? { ...reported, id: (last?.id ?? 0) + idTolerance + 1 } : undefined;
}

/** Limits the IDs of requests that are no longer published, and separately the events. A faulty peer could keep adding both. */
const rememberedMax = 2_000;
/** Limits the total size of failback events, which are stored in a ConfigMap. The oldest are dropped. */
const eventBytesMax = 8 * requestBytesMax;

/** @param outage the latest outage of the cluster that stores the requests */
function withRequests(
  before: ClusterStanding,
  {
    requests,
    outage,
  }: { readonly requests: readonly FailbackRequest[]; readonly outage: Outage | undefined },
  evidence: Evidence,
): ClusterStanding {
  const { now, driftMs } = evidence;
  const hasJustReturned = outage?.isReportable === true && (outage.end ?? now) > now - 1_000;
  const knownUntil = hasJustReturned ? outage.since + driftMs : undefined;
  const unknown = requests.filter(({ id }) => !(id in before.requests));
  if (unknown.length === 0) return before;
  const applied = rememberedRequests(before, evidence);
  let standing: ClusterStanding = { ...before, requests: applied };
  for (const { id, hosts, isOld = false } of unknown) {
    if (id in applied) continue;
    applied[id] = now;
    // An old request may be unknown because this cluster was upgraded or lost its state. It was meant for earlier delays.
    if (isOld && !hasJustReturned) continue;
    standing = withEvent(standing, (number) => ({ kind: "failback", number, hosts, knownUntil }), now);
  }
  let bytes = 0;
  const fits = (event: ClusterEvent): boolean =>
    event.kind !== "failback" || (bytes += requestBytes(event)) <= eventBytesMax;
  return { ...standing, events: standing.events.toReversed().filter(fits).reverse() };
}

/** A request that is still published is never forgotten, or it would be applied again. */
function rememberedRequests(
  standing: ClusterStanding,
  { requests, peers, now }: Evidence,
): Record<string, number> {
  const ofPeers = peers.flatMap(({ report }) => report?.standing?.requests ?? []);
  const published = new Set([...requests, ...ofPeers].map(({ id }) => id));
  const all = Object.entries(standing.requests);
  return Object.fromEntries(
    all.filter(
      ([id, at], index) =>
        published.has(id) || (index >= all.length - rememberedMax && at > now - requestLifetimeMs),
    ),
  );
}

function withEvent(
  standing: ClusterStanding,
  eventOf: (number: number) => ClusterEvent,
  now: number,
): ClusterStanding {
  // Numbers start from the time, so that they keep increasing if this record is lost and the hosts' are not.
  const number = Math.max((standing.events.at(-1)?.number ?? 0) + 1, Math.floor(now / 1000));
  return {
    ...standing,
    events: [...recentEvents(standing, now).slice(-rememberedMax), { ...eventOf(number), at: now }],
  };
}
