import type { RecordTree } from "./record-tree.ts";
import type { Revision, StorageEvent } from "./storage.ts";

/** A batch of writes that is committed atomically. */
export interface CommitGroup {
  /** In revision order, contiguous with the previous group. */
  readonly events: readonly StorageEvent[];
  /** The revision to compact to, if any. At most the latest revision before this group. */
  readonly compacted: Revision | undefined;
}

/** The state that a journal recovered when it was opened. */
export interface RecoveredState {
  readonly compacted: Revision;
  /** The events after `compacted`, in revision order without a gap. */
  readonly events: readonly StorageEvent[];
  /** The state after the last event. */
  readonly tree: RecordTree;
}

/**
 * The persistence interface between the revisioned store and the disk.
 *
 * The store commits one group at a time. It keeps the full state and history in memory, so a journal is read only when
 * it is opened.
 */
export interface Journal extends AsyncDisposable {
  /**
   * Resolves once the group is durable. If it rejects with StorageError `Full`, nothing was persisted. After any other
   * error the outcome is unknown, and the store becomes read-only.
   */
  commit(group: CommitGroup): Promise<void>;
  /** The remaining capacity for keys and values, in bytes. */
  availableBytes(): number;
  /** Called after each group becomes visible, so that the journal can take a snapshot. Must not throw. */
  committed(state: CommittedState): void;
}

/** The latest durable state. The two functions read the live store, so call them during `committed`. */
export interface CommittedState {
  readonly compacted: Revision;
  readonly revision: Revision;
  /** The state at `compacted`. */
  readonly baseTree: () => RecordTree;
  /** The events after `compacted`. */
  readonly events: () => readonly StorageEvent[];
}

/** A journal that persists nothing, for an in-memory store. */
export const noopJournal: Journal = {
  commit: () => Promise.resolve(),
  availableBytes: () => Number.POSITIVE_INFINITY,
  committed() {},
  [Symbol.asyncDispose]: () => Promise.resolve(),
};
