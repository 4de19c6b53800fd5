import { isNewerSerial } from "@meridian/dns";
import { stringsOf, txtData, valuesOf } from "../protocol/txt-data.ts";

/** What a replica reports to its siblings about one zone. */
export interface ReplicaState {
  /** How long it has been without the API server, in seconds. 0 while it has contact. */
  readonly lostSeconds: number;
  /** Whether it regained contact so recently that its watches may still be reconnecting. */
  readonly isCatchingUp: boolean;
  /** Whether it has started from its snapshot, and not reached the API server since. */
  readonly isRestored: boolean;
  /** The newest serial of the `_localtargets` zone that it has seen in the API server. */
  readonly serial?: number | undefined;
  /**
   * A digest of what it publishes from the API server's data: its `_localtargets` zone, drains, failback requests and zone
   * names. Its reports of peers' outages are left out, because two current replicas can have seen different ones. The
   * hosts' reports count, because they say how a host is answered.
   */
  readonly view: string;
  /** A digest of the targets and policies in that zone. */
  readonly hosts: string;
  /** The digest of its answers. */
  readonly answers: string;
  /** The geo tags of the peers that it has been in steady contact with since it started or resumed. */
  readonly contacts: readonly string[];
}

/** The label of the record, for `liveName`. */
export const replicaLabel = "replica";
/** Replicas that lose the API server together notice it up to this far apart. */
const marginSeconds = 3;
/** A replica that reports contact may have lost it this long ago. */
const unnoticedSeconds = 3;

/** Which part of a replica's data a sibling has in a newer version, if any. */
export function outdatedPart(own: ReplicaState, sibling: ReplicaState): "view" | "answers" | undefined {
  const isSiblingCurrent = sibling.lostSeconds === 0 && !sibling.isCatchingUp;
  // The other replica has kept running, and may have seen changes in the time that is too short to measure.
  const hasMissedTime = own.isRestored && !sibling.isRestored && !hasLostEarlier(sibling, own);
  const isBehind = hasLostEarlier(own, sibling) || hasMissedTime || (own.isCatchingUp && isSiblingCurrent);
  if (!isBehind || hasNewerSerial(own, sibling)) return undefined;
  // A replica that started during a total outage has seen other outages of its peers, which its hosts' reports reflect.
  const comparesViews = sibling.lostSeconds === 0 || !(own.isRestored || sibling.isRestored);
  if (own.hosts !== sibling.hosts || (comparesViews && own.view !== sibling.view)) return "view";
  return own.answers === sibling.answers ? undefined : "answers";
}

/**
 * Whether `one` has seen a later change than `other`. Never if it lost the API server first: its serial can then be higher
 * only because a backup was restored.
 */
export function hasNewerSerial(one: ReplicaState, other: ReplicaState): boolean {
  if (one.serial === undefined || other.serial === undefined) return false;
  return isNewerSerial(one.serial, other.serial) && !hasLostEarlier(one, other);
}

/** Whether `one` has clearly been without the API server for longer than `other`. */
export function hasLostEarlier(one: ReplicaState, other: ReplicaState): boolean {
  return one.lostSeconds > Math.max(other.lostSeconds, unnoticedSeconds) + marginSeconds;
}

export function replicaText({
  lostSeconds,
  isCatchingUp,
  isRestored,
  serial,
  view,
  hosts,
  answers,
  contacts,
}: ReplicaState): string {
  return txtData([
    `lost=${lostSeconds}`,
    `view=${view}`,
    `hosts=${hosts}`,
    `answers=${answers}`,
    ...(serial === undefined ? [] : [`serial=${serial}`]),
    ...(isCatchingUp ? ["catching-up"] : []),
    ...(isRestored ? ["restored"] : []),
    ...contacts.map((geoTag) => `contact=${geoTag}`),
  ]);
}

/** The inverse of `replicaText`, or `undefined` for any other text. */
export function parseReplicaState(text: string): ReplicaState | undefined {
  const strings = stringsOf(text);
  const valueOf = (key: string): string | undefined => valuesOf(strings, key)[0];
  const [lost = "", view, answers, hosts = ""] = ["lost", "view", "answers", "hosts"].map(valueOf);
  if (!/^\d{1,9}$/.test(lost) || view === undefined || answers === undefined) return undefined;
  const serial = valueOf("serial") ?? "";
  return {
    lostSeconds: Number(lost),
    isCatchingUp: strings.includes("catching-up"),
    isRestored: strings.includes("restored"),
    ...(/^\d{1,10}$/.test(serial) && { serial: Number(serial) }),
    view,
    hosts,
    answers,
    contacts: valuesOf(strings, "contact"),
  };
}
