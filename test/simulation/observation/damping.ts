import type { Certainty } from "./selection.ts";

/** A peer is flapping when it returns from its third outage within a minute. */
const outagesMin = 3;
const windowMs = 60_000;
/** It is then damped for this long. Each further outage doubles the time. */
const holdMs = 30_000;
const holdMsMax = 300_000;

/** Whether a cluster is flapping: for the whole fleet if it runs Meridian, and otherwise for one process that watches it. */
export class Damping {
  /** The earliest times of the verdicts that are certain. */
  readonly #certainMs: number[] = [];
  /** The latest times of all verdicts that are possible. `Infinity` until the peer has returned. */
  #possibleMs: number[] = [];
  #surely = { fromMs: Infinity, untilMs: -Infinity };
  #maybe = { holdMs: 0, untilMs: -Infinity };

  /** Something has happened that may make the heartbeat give up on the peer. */
  addPossibleOutage(nowMs: number): void {
    this.#possibleMs = [...this.#possibleMs.filter((atMs) => atMs >= nowMs - windowMs), Infinity];
    const before = nowMs < this.#maybe.untilMs ? this.#maybe.holdMs : 0;
    if (before > 0 || this.#possibleMs.length >= outagesMin)
      this.#maybe = { holdMs: Math.min(holdMsMax, Math.max(holdMs, 2 * before)), untilMs: Infinity };
  }

  /** The peer is reachable again, which is noticed by `noticedMs`. */
  addReturn(noticedMs: number): void {
    this.#possibleMs = this.#possibleMs.map((atMs) => Math.min(atMs, noticedMs));
    if (this.#maybe.untilMs === Infinity) this.#maybe.untilMs = noticedMs + this.#maybe.holdMs;
  }

  /** An outage has ended that is certain to have led to a verdict. */
  addCertainOutage(
    { fromMs, untilMs }: { readonly fromMs: number; readonly untilMs: number },
    noticedMs: number,
  ): void {
    this.#certainMs.push(fromMs);
    if (this.#certainMs.filter((atMs) => atMs >= noticedMs - windowMs).length >= outagesMin)
      this.#surely = { fromMs: noticedMs, untilMs: untilMs + holdMs };
  }

  isDamped(nowMs: number): Certainty {
    if (nowMs >= this.#surely.fromMs && nowMs < this.#surely.untilMs) return "surely";
    return nowMs < this.#maybe.untilMs ? "maybe" : "not";
  }
}
