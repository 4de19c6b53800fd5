import { isNewerSerial } from "@meridian/dns";
import { hasNewerSerial, outdatedPart, type ReplicaState } from "./replica-state.ts";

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
const confirmingResponses = 3;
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
  if (missed !== undefined && isConfirmed(missed)) return true;
  return difference !== undefined && (difference.part === "view" || difference.hasLasted || isRestored);
}

function nextMissedSerial(
  before: MissedSerial | undefined,
  input: ComparisonInput,
): MissedSerial | undefined {
  const { own, sibling, atMs } = input;
  if (sibling?.view === own.view) return undefined;
  const pending = before !== undefined && isStillMissed(before, input) ? before : undefined;
  if (sibling?.serial !== undefined && hasNewerSerial(sibling, own))
    return {
      serial: pending?.serial ?? sibling.serial,
      sinceMs: pending?.sinceMs ?? atMs,
      responses: (pending?.responses ?? 0) + 1,
      lastResponseAtMs: atMs,
    };
  if (pending === undefined || cannotCatchUp(input)) return pending;
  return atMs < pending.lastResponseAtMs + deliveryMs ? pending : undefined;
}

function isStillMissed(missed: MissedSerial, input: ComparisonInput): boolean {
  const { own, sibling, servedSerial, contactAtMs } = input;
  const lacks = (serial: number | undefined): boolean =>
    serial === undefined || isNewerSerial(missed.serial, serial);
  const hasContact = contactAtMs >= missed.sinceMs;
  // If the API server responds, only the watch is late.
  if (!isConfirmed(missed)) return lacks(own.serial) && !hasContact;
  // Without the sibling, no replica would answer.
  if (sibling === undefined && hasContact) return false;
  // Watches reconnect one by one, so an outdated replica needs the content as well as the serial.
  return lacks(servedSerial);
}

function isConfirmed({ responses }: MissedSerial): boolean {
  return responses >= confirmingResponses;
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
