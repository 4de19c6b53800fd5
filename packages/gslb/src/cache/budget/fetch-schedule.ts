import { namespaceOf } from "../../tasks/namespace-of.ts";
import { groupBy, roundRobin } from "../../text/group-by.ts";

const fetchIntervalMs = 5_000;
/** Each name takes a request, so this averages at most 10 per second for a kind. */
const namesPerFetchMax = 50;
/**
 * A list of all namespaces is costly for the API server, so the interval doubles while lists keep being needed. Many new Gslbs
 * need a few in a row, because each one that is served makes room for more.
 */
const listIntervalMs = { min: 5_000, max: 180_000 };

/** Decides when and how the omitted objects of one kind are fetched once they fit. Times are on the monotonic clock. */
export class FetchSchedule {
  #nextFetchAtMs = -Infinity;
  #nextListAtMs = -Infinity;
  #listIntervalMs = listIntervalMs.min;

  delayMs(nowMs: number): number {
    return Math.max(0, this.#nextFetchAtMs - nowMs);
  }

  /**
   * Starts a fetch. Between lists, namespaces take turns, so that a few objects do not wait for another namespace's thousands.
   *
   * @returns the keys to request by name, or `undefined` to list all objects
   */
  start(waiting: readonly string[], nowMs: number): readonly string[] | undefined {
    this.#nextFetchAtMs = nowMs + fetchIntervalMs;
    if (waiting.length <= namesPerFetchMax || nowMs < this.#nextListAtMs)
      return roundRobin(groupBy(waiting, namespaceOf)).slice(0, namesPerFetchMax);
    const { min, max } = listIntervalMs;
    const wasIdle = nowMs - this.#nextListAtMs > max;
    this.#listIntervalMs = wasIdle ? min : Math.min(2 * this.#listIntervalMs, max);
    this.#nextListAtMs = nowMs + this.#listIntervalMs;
    return undefined;
  }

  /** A failed list is retried with the next fetch. A failed request by name keeps the list backoff, to spare an overloaded API server. */
  fail(nowMs: number, { wasList }: { readonly wasList: boolean }): void {
    this.#nextFetchAtMs = nowMs + fetchIntervalMs;
    if (wasList) this.#nextListAtMs = this.#nextFetchAtMs;
  }
}
