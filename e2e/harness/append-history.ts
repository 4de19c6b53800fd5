import assert from "node:assert/strict";

/**
 * A record of concurrent clients that append unique entries to a few lists, and read and watch them. Because a list
 * only grows, its length is its version, and its final content shows which writes took effect.
 */
export class AppendHistory {
  readonly #writes: { list: string; entry: string; outcome: WriteOutcome }[] = [];
  readonly #reads: { list: string; entries: readonly string[]; required: number }[] = [];
  readonly #events: { watcher: string; list: string; entries: readonly string[]; isInitial: boolean }[] = [];
  /** The length of each list after the newest acknowledged write or completed read. */
  readonly #known = new Map<string, number>();

  count(outcome: WriteOutcome): number {
    return this.#writes.filter((write) => write.outcome === outcome).length;
  }

  /** Records a write that tried to make `entries` the list's content. */
  write(list: string, entries: readonly string[], outcome: WriteOutcome): void {
    this.#writes.push({ list, entry: entries.at(-1)!, outcome });
    if (outcome === "acknowledged") this.#raise(list, entries.length);
  }

  /** Call it before sending a read. Returns the function that records the result. */
  startRead(): (list: string, entries: readonly string[]) => void {
    const known = new Map(this.#known);
    return (list, entries) => {
      this.#reads.push({ list, entries, required: known.get(list) ?? 0 });
      this.#raise(list, entries.length);
    };
  }

  /** Records a watch event, or the state from which a watcher starts or restarts. */
  event(event: { watcher: string; list: string; entries: readonly string[]; isInitial: boolean }): void {
    this.#events.push(event);
  }

  /** Whether every watcher has received the final state. */
  watchersHave(final: Lists): boolean {
    const last = new Map(this.#events.map((event) => [`${event.watcher} ${event.list}`, event]));
    return [...last.values()].every(({ list, entries }) => entries.length === final.get(list)?.length);
  }

  check(final: Lists): void {
    for (const { list, entry, outcome } of this.#writes) {
      const copies = final.get(list)!.filter((other) => other === entry).length;
      const allowed = { acknowledged: [1], rejected: [0], unknown: [0, 1] }[outcome];
      assert.ok(allowed.includes(copies), `the ${outcome} write ${entry} is in ${list} ${copies} times`);
    }
    for (const { list, entries } of [...this.#reads, ...this.#events])
      assert.equal(entries.join(), final.get(list)!.slice(0, entries.length).join(), `${list} was rewritten`);
    for (const { list, entries, required } of this.#reads)
      assert.ok(
        entries.length >= required,
        `stale read of ${list}: ${entries.length} of ${required} entries`,
      );
    const lengths = new Map<string, number>();
    for (const { watcher, list, entries, isInitial } of this.#events) {
      const key = `${watcher} watching ${list}`;
      if (!isInitial)
        assert.equal(entries.length, lengths.get(key)! + 1, `${key} skipped or repeated an event`);
      lengths.set(key, entries.length);
    }
  }

  #raise(list: string, length: number): void {
    this.#known.set(list, Math.max(length, this.#known.get(list) ?? 0));
  }
}

export type WriteOutcome = "acknowledged" | "rejected" | "unknown";
export type Lists = ReadonlyMap<string, readonly string[]>;
