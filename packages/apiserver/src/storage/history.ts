import { type Revision, type StorageEvent, StorageError } from "./storage.ts";

/**
 * The events after the compacted revision, oldest first. A revision has at most one event, and none if etcd used it for
 * another prefix.
 *
 * ```text
 * compacted = 4     events:  5 put a   6 put b   9 delete a     newest = 9
 * countUpTo(7) = 2
 * compact(6)   ->                      9 delete a               compacted = 6
 * ```
 *
 * Events share their records with the tree and with each other, so the history retains only the superseded values.
 * `sizeBytes` counts those.
 */
export class History {
  #compacted: Revision;
  #newest: Revision;
  #events: StorageEvent[] = [];
  /** When each event was appended, by the caller's clock. */
  #times: number[] = [];
  /** The index of the oldest retained event. Earlier slots are compacted and are removed lazily. */
  #head = 0;
  #sizeBytes = 0;

  constructor(compacted: Revision) {
    this.#compacted = compacted;
    this.#newest = compacted;
  }

  get compacted(): Revision {
    return this.#compacted;
  }

  get newest(): Revision {
    return this.#newest;
  }

  get length(): number {
    return this.#events.length - this.#head;
  }

  /** The size of the superseded values that only the history retains, plus a fixed overhead per event. */
  get sizeBytes(): number {
    return this.#sizeBytes;
  }

  append(event: StorageEvent, atMs: number): void {
    if (event.revision <= this.#newest) {
      throw new Error(`history is out of sequence: revision ${event.revision} follows ${this.newest}`);
    }
    this.#newest = event.revision;
    this.#events.push(event);
    this.#times.push(atMs);
    this.#sizeBytes += costOf(event);
  }

  /** Records that there are no more events up to `revision`. */
  advance(revision: Revision): void {
    if (revision > this.#newest) this.#newest = revision;
  }

  /** The event at an index below `length`. The oldest has index 0. */
  at(index: number): StorageEvent {
    return this.#events[this.#head + index]!;
  }

  /** The number of events up to and including a revision, which is also the index of the next one. */
  countUpTo(revision: Revision): number {
    return this.#countWhile((index) => this.at(index).revision <= revision);
  }

  /** The number of events that were appended before a time. */
  countBefore(atMs: number): number {
    return this.#countWhile((index) => this.#times[this.#head + index]! < atMs);
  }

  all(): readonly StorageEvent[] {
    return this.#events.slice(this.#head);
  }

  /** @throws StorageError `Compacted` or `FutureRevision` if `revision` is outside the history. */
  checkReadable(revision: Revision): void {
    if (revision < this.#compacted) {
      throw new StorageError(
        "Compacted",
        `cannot read revision ${revision}: the history up to ${this.#compacted} was compacted; ` +
          "list again and continue from the list's revision",
      );
    }
    if (revision > this.newest) {
      throw new StorageError(
        "FutureRevision",
        `cannot read revision ${revision}: the current revision is ${this.newest}; retry once storage has caught up`,
      );
    }
  }

  /** Discards the events up to and including `revision`, which must be within the history. */
  compact(revision: Revision): void {
    this.#compacted = revision;
    while (this.length > 0 && this.at(0).revision <= revision) {
      this.#sizeBytes -= costOf(this.#events[this.#head]!);
      this.#head += 1;
    }
    // Copy the arrays only when over half of the slots are dead, for amortized constant cost per event.
    if (this.#head > 1_024 && this.#head * 2 > this.#events.length) {
      this.#events = this.#events.slice(this.#head);
      this.#times = this.#times.slice(this.#head);
      this.#head = 0;
    } else {
      // Release the values now. The slots are removed later.
      for (let i = this.#head - 1; i >= 0 && this.#events[i] !== tombstone; i--) this.#events[i] = tombstone;
    }
  }

  /** Binary search for the first index at which `holds` is false. */
  #countWhile(holds: (index: number) => boolean): number {
    let low = 0;
    let high = this.length;
    while (low < high) {
      const middle = (low + high) >>> 1;
      if (holds(middle)) low = middle + 1;
      else high = middle;
    }
    return low;
  }
}

/** The estimated overhead per event, excluding values: the event, its record and its share of old tree nodes. */
const eventCostBytes = 256;

function costOf(event: StorageEvent): number {
  return eventCostBytes + (event.previous?.value.byteLength ?? 0);
}

const tombstone: StorageEvent = {
  type: "delete",
  revision: 0 as Revision,
  key: "",
  previous: {
    key: "",
    value: new Uint8Array(0),
    modRevision: 0 as Revision,
    createRevision: 0 as Revision,
  },
};
