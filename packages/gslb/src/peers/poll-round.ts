import type { Clock } from "@meridian/runtime";
import { textHash } from "../text/text-hash.ts";

export interface PollRoundOptions {
  readonly hosts: readonly string[];
  /** In monotonic milliseconds. */
  readonly startMs: number;
  readonly windowMs: number;
  readonly onDue: (hosts: readonly string[]) => void;
}

/** The hosts of one slot are due together. */
const slotMs = 20;

/**
 * Spreads hosts over one polling interval, with a single timer. A host has the same slot in every round, so it is queried at
 * least once per interval.
 */
export class PollRound {
  readonly #clock: Clock;
  readonly #options: Omit<PollRoundOptions, "hosts">;
  readonly #hostsBySlot = new Map<number, string[]>();
  #timer: { readonly slot: number; readonly cancel: () => void } | undefined;

  constructor(clock: Clock, { hosts, ...options }: PollRoundOptions) {
    this.#clock = clock;
    this.#options = options;
    for (const host of hosts) this.#insert(host, this.#slotOf(host));
    this.#scheduleFrom(0);
  }

  /** Adds a new host, unless its slot has passed. */
  add(host: string): void {
    const slot = this.#slotOf(host);
    if (this.#msUntil(slot) < 0) return;
    this.#insert(host, slot);
    if (slot < (this.#timer?.slot ?? Infinity)) this.#scheduleFrom(slot);
  }

  stop(): void {
    this.#timer?.cancel();
    this.#timer = undefined;
  }

  #scheduleFrom(first: number): void {
    this.stop();
    if (this.#hostsBySlot.size === 0) return;
    let slot = first;
    while (!this.#hostsBySlot.has(slot)) slot++;
    const cancel = this.#clock.after(Math.max(0, this.#msUntil(slot)), () => this.#reportFrom(slot));
    this.#timer = { slot, cancel };
  }

  /** If the timer is late, several slots are due. */
  #reportFrom(first: number): void {
    const due: string[][] = [];
    let slot = first;
    do {
      due.push(this.#hostsBySlot.get(slot) ?? []);
      this.#hostsBySlot.delete(slot++);
    } while (this.#hostsBySlot.size > 0 && this.#msUntil(slot) <= 0);
    this.#scheduleFrom(slot);
    this.#options.onDue(due.flat());
  }

  #insert(host: string, slot: number): void {
    this.#hostsBySlot.getOrInsertComputed(slot, (): string[] => []).push(host);
  }

  #slotOf(host: string): number {
    return Math.floor(((textHash(host) / 2 ** 32) * this.#options.windowMs) / slotMs);
  }

  #msUntil(slot: number): number {
    return this.#options.startMs + slot * slotMs - this.#clock.monotonicMs();
  }
}
