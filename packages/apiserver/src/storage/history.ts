import { type Revision, type StorageEvent, StorageError } from "./storage.ts";

/**
 * The events after the compacted revision, oldest first, with exactly one per revision.
 *
 * ```text
 * compacted = 4     events:  5 put a   6 put b   7 delete a     revision = 7
 * after(5, …)  ->            6 put b   7 delete a
 * compact(6)   ->                      7 delete a               compacted = 6
 * ```
 *
 * Events share their records with the tree and with each other, so the history retains only the superseded values.
 * `sizeBytes` counts those.
 * `sizeBytes` counts those.
 */
export class History {
  #compacted: number;
  #events: StorageEvent[] = [];
  /** When each event was appended, by the caller's clock. */
  #times: number[] = [];
  /** The index of the oldest retained event. Earlier slots are compacted and are removed lazily. */
  #head = 0;
  #sizeBytes = 0;

  constructor(compacted: Revision) {
    this.#compacted = compacted;
  }

  get compacted(): Revision {
    return this.#compacted as Revision;
  }

  /** The latest revision. Equals `compacted` if there are no events. */
  get newest(): Revision {
    return (this.#compacted + this.length) as Revision;
  }

  get length(): number {
    return this.#events.length - this.#head;
  }

  /** The size of the superseded values that only the history retains, plus a fixed overhead per event. */
  get sizeBytes(): number {
    return this.#sizeBytes;
  }

  append(event: StorageEvent, atMs: number): void {
    if (event.revision !== this.newest + 1) {
      throw new Error(`history is out of sequence: revision ${event.revision} follows ${this.newest}`);
    }
    this.#events.push(event);
    this.#times.push(atMs);
    this.#sizeBytes += costOf(event);
  }

  /** The event of a revision in (compacted, newest]. */
  at(revision: number): StorageEvent {
    const event = this.#events[this.#head + revision - this.#compacted - 1];
    if (event === undefined || event.revision !== revision)
      throw new Error(`revision ${revision} not found in history`);
    return event;
  }

  all(): readonly StorageEvent[] {
    return this.#events.slice(this.#head);
  }

  /** Returns when the event of a revision in (compacted, newest] was appended. */
  timeAt(revision: number): number {
    return this.#times[this.#head + revision - this.#compacted - 1]!;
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
    while (this.#compacted < revision) {
      this.#sizeBytes -= costOf(this.#events[this.#head]!);
      this.#head += 1;
      this.#compacted += 1;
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
