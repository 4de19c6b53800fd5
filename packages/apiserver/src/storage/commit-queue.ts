import type { CommitGroup, Journal } from "./journal.ts";
import type { RecordTree } from "./record-tree.ts";
import { type Revision, type StorageEvent, StorageError } from "./storage.ts";

/** The maximum size of the values in one commit group. */
const groupBytesMax = 8 * 1_024 * 1_024;
const groupEventsMax = 4_096;

/** The maximum size of the values that are queued for the disk. */
export const queuedBytesMax: number = 64 * 1_024 * 1_024;

interface Settle {
  readonly resolve: () => void;
  readonly reject: (reason: unknown) => void;
}

interface OpenGroup {
  readonly events: StorageEvent[];
  readonly waiters: Settle[];
  /** The state after the events, or `undefined` if the group has none. */
  tree: RecordTree | undefined;
  compacted: Revision | undefined;
  bytes: number;
}

export interface CommitListener {
  /** Called for each durable group, in order and before its writers resume. `tree` is the state after its events. */
  readonly onDurable: (group: CommitGroup, tree: RecordTree | undefined) => void;
  /** Called when a commit fails. Its outcome may be unknown, and all groups queued behind it are dropped. */
  readonly onFailure: (error: StorageError) => void;
}

/**
 * Group commit: batches writes so that each group needs one sync. The next group fills while the current one is being
 * committed.
 *
 * There is no batching delay. The first write is committed in a microtask, and writes that arrive during a commit are
 * committed together as soon as it finishes.
 *
 * ```text
 * write 1 ─ [1] ─ sync ───────┐
 * write 2, 3, 4 ── [2 3 4] ───┴─ sync ──┐   four writes, two syncs
 * ```
 */
export class CommitQueue {
  readonly #journal: Journal;
  readonly #listener: CommitListener;
  #groups: OpenGroup[] = [];
  #committing: OpenGroup | undefined;
  #scheduled = false;
  #queuedBytes = 0;
  #idle: (() => void)[] = [];

  constructor(journal: Journal, listener: CommitListener) {
    this.#journal = journal;
    this.#listener = listener;
  }

  /** The size of the values that are not durable yet. */
  get queuedBytes(): number {
    return this.#queuedBytes;
  }

  /** Queues an event. `tree` is the state after it. Resolves when the event is durable and visible. */
  write(event: StorageEvent, tree: RecordTree): Promise<void> {
    const bytes = bytesOf(event);
    let group = this.#groups.at(-1);
    if (group === undefined || group.bytes + bytes > groupBytesMax || group.events.length >= groupEventsMax) {
      group = { events: [], waiters: [], tree: undefined, compacted: undefined, bytes: 0 };
      this.#groups.push(group);
    }
    group.events.push(event);
    group.tree = tree;
    group.bytes += bytes;
    this.#queuedBytes += bytes;
    return this.#join(group);
  }

  /** Adds a compaction to the last queued group, or to a new group if none is queued. */
  compact(revision: Revision): Promise<void> {
    let group = this.#groups.at(-1);
    if (group === undefined) {
      group = { events: [], waiters: [], tree: undefined, compacted: undefined, bytes: 0 };
      this.#groups.push(group);
    }
    group.compacted = Math.max(group.compacted ?? 0, revision) as Revision;
    return this.#join(group);
  }

  /** Resolves when everything queued up to now is durable and visible. */
  settled(): Promise<void> {
    const last = this.#groups.at(-1) ?? this.#committing;
    return last === undefined ? Promise.resolve() : this.#join(last);
  }

  /** Resolves when the queue is empty, whether or not the commits succeeded. */
  async drained(): Promise<void> {
    while (this.#committing !== undefined || this.#groups.length > 0) {
      await new Promise<void>((resolve) => this.#idle.push(resolve));
    }
  }

  #join(group: OpenGroup): Promise<void> {
    this.#schedule();
    return new Promise((resolve, reject) => group.waiters.push({ resolve, reject }));
  }

  #schedule(): void {
    if (this.#scheduled || this.#committing !== undefined || this.#groups.length === 0) return;
    this.#scheduled = true;
    queueMicrotask(() => {
      this.#scheduled = false;
      this.#commitNext();
    });
  }

  #commitNext(): void {
    if (this.#committing !== undefined) return;
    const group = this.#groups.shift();
    if (group === undefined) {
      for (const resolve of this.#idle.splice(0)) resolve();
      return;
    }
    this.#committing = group;
    this.#journal.commit(group).then(
      () => this.#succeed(group),
      (cause: unknown) => this.#fail(group, cause),
    );
  }

  #succeed(group: OpenGroup): void {
    this.#committing = undefined;
    this.#queuedBytes -= group.bytes;
    this.#listener.onDurable(group, group.tree);
    // Start the next commit before resuming the writers, to keep the disk busy.
    this.#commitNext();
    for (const waiter of group.waiters) waiter.resolve();
  }

  #fail(group: OpenGroup, cause: unknown): void {
    const error =
      cause instanceof StorageError
        ? cause
        : new StorageError(
            "Broken",
            `failed to write to disk (${cause instanceof Error ? cause.message : String(cause)}); ` +
              "storage is now read-only: check the disk, then restart",
            { cause },
          );
    const lost = [group, ...this.#groups.splice(0)];
    this.#committing = undefined;
    this.#queuedBytes = 0;
    this.#listener.onFailure(error);
    for (const each of lost) for (const waiter of each.waiters) waiter.reject(error);
    for (const resolve of this.#idle.splice(0)) resolve();
  }
}

function bytesOf(event: StorageEvent): number {
  return event.type === "put" ? event.record.value.byteLength : 0;
}
