import { isNewerSerial } from "@meridian/dns";
import { hasLostEarlier, hasNewerSerial, outdatedPart, type ReplicaState } from "./replica-state.ts";

/**
 * The evidence that one sibling has newer data for one zone. Times are monotonic milliseconds.
 *
 * A missed serial is found within a second, and covers changes of the `_localtargets` zone. A difference covers any change,
 * and is found once this replica has noticed that it lost the API server.
 */
export interface SiblingComparison {
  readonly missed?: MissedSerial | undefined;
  readonly difference?: Difference | undefined;
}

/** A serial that the API server has sent to the sibling, and not to this replica. */
interface MissedSerial {
  readonly serial: number;
  readonly sinceMs: number;
  /** How many responses have shown that. Counted, so that a stall of this process is not taken for a lost watch. */
  readonly responses: number;
  readonly lastResponseAtMs: number;
  readonly isConfirmed: boolean;
}

/** See `outdatedPart`. */
interface Difference {
  readonly part: "view" | "answers";
  readonly sinceMs: number;
  readonly hasLasted: boolean;
}

/** The result of one query to the sibling. */
export interface ComparisonInput {
  readonly own: ReplicaState;
  /** `undefined` if it did not respond with a state. */
  readonly sibling: ReplicaState | undefined;
  /** The serial of the `_localtargets` zone that this replica serves. */
  readonly servedSerial: number | undefined;
  /** When the last request that the API server answered was sent. */
  readonly contactAtMs: number;
  readonly atMs: number;
}

/** A reachable API server answers a request before the sibling has sent this many responses. */
const responsesWithoutContact = 3;
/** A watch that is this late has stalled, although the API server responds. */
const responsesWithContact = 20;
/** Longer than one lost query. */
const siblingLostMs = 1_000;
/** How long the other watches get to deliver a missed change, once its serial has arrived. */
const deliveryMs = 10_000;
/** Each replica updates the digest of its answers every 3 s, so a shorter difference means nothing. */
const answersLagMs = 4_000;

export function comparisonStep(before: SiblingComparison, input: ComparisonInput): SiblingComparison {
  return {
    missed: nextMissedSerial(before.missed, input),
    difference: nextDifference(before.difference, input),
  };
}

/** Whether this replica must stop answering. One that has started from its snapshot does so at the first difference. */
export function isOutdated(
  { missed, difference }: SiblingComparison,
  { isRestored }: Pick<ReplicaState, "isRestored">,
): boolean {
  if (missed !== undefined && missed.isConfirmed) return true;
  return difference !== undefined && (difference.part === "view" || difference.hasLasted || isRestored);
}

/** Whether this replica's watches are interrupted while the sibling's work. */
export function isCutOffAlone(
  { missed }: SiblingComparison,
  { own, sibling, contactAtMs }: ComparisonInput,
): boolean {
  if (own.isRestored) return false;
  if (missed?.isConfirmed === true && contactAtMs < missed.sinceMs) return true;
  // A sibling that is catching up was in the same outage, and has only noticed its end first.
  return sibling?.lostSeconds === 0 && !sibling.isCatchingUp && hasLostEarlier(own, sibling);
}

function nextMissedSerial(
  before: MissedSerial | undefined,
  input: ComparisonInput,
): MissedSerial | undefined {
  const { own, sibling, atMs } = input;
  if (sibling?.view === own.view) return undefined;
  const pending = before !== undefined && isStillMissed(before, input) ? before : undefined;
  if (sibling?.serial !== undefined && hasNewerSerial(sibling, own)) {
    const missed = pending ?? { serial: sibling.serial, sinceMs: atMs, responses: 0, isConfirmed: false };
    const responses = missed.responses + 1;
    const isConfirmed = missed.isConfirmed || responses >= responsesNeeded(missed.sinceMs, input);
    return { ...missed, responses, isConfirmed, lastResponseAtMs: atMs };
  }
  if (pending === undefined || cannotCatchUp(input)) return pending;
  return atMs < pending.lastResponseAtMs + deliveryMs ? pending : undefined;
}

function responsesNeeded(sinceMs: number, { own, sibling, contactAtMs }: ComparisonInput): number {
  if (contactAtMs < sinceMs) return responsesWithoutContact;
  // After an outage, the serial's watch may just be the last one to reconnect.
  return own.isCatchingUp || sibling?.isCatchingUp === true ? Infinity : responsesWithContact;
}

function isStillMissed(missed: MissedSerial, input: ComparisonInput): boolean {
  const { own, sibling, servedSerial, contactAtMs, atMs } = input;
  const isSiblingLost = sibling === undefined && atMs >= missed.lastResponseAtMs + siblingLostMs;
  // Resume answering: the sibling is gone, and the API server responds.
  if (isSiblingLost && contactAtMs >= missed.sinceMs) return false;
  // Watches reconnect one by one, so an outdated replica needs the content as well as the serial.
  const reached = missed.isConfirmed ? servedSerial : own.serial;
  return reached === undefined || isNewerSerial(missed.serial, reached);
}

function nextDifference(before: Difference | undefined, input: ComparisonInput): Difference | undefined {
  const { own, sibling, atMs } = input;
  if (sibling === undefined) {
    const isCertain = before?.part === "view" || (own.isRestored && before?.hasLasted === true);
    return isCertain && cannotCatchUp(input) ? before : undefined;
  }
  const part = outdatedPart(own, sibling);
  if (part === undefined) return undefined;
  const sinceMs = before?.sinceMs ?? atMs;
  return { part, sinceMs, hasLasted: atMs >= sinceMs + answersLagMs };
}

/** Outdated data stays outdated if the sibling stops, until this replica reaches the API server again. */
function cannotCatchUp({ own, sibling }: ComparisonInput): boolean {
  return sibling === undefined && own.lostSeconds > 0;
}
