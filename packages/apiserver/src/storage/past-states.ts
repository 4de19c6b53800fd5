import type { History } from "./history.ts";
import type { RecordTree } from "./record-tree.ts";
import type { Revision } from "./storage.ts";

/** The interval between checkpoints, which limits the number of events that a read has to undo. */
const checkpointRevisions = 4_096;

/** The size of the LRU cache of states, roughly the number of concurrent paginated lists. */
const readStatesMax = 64;

/**
 * Reconstructs the states at past revisions, for paginated lists and exact reads.
 *
 * A state is built from the nearest newer one by undoing the events in between, then cached for the next page. Evicting
 * it costs time but does not affect correctness.
 *
 * ```text
 * kept: 9 (newest)     events: 8 put a (before: a@3)   9 delete b (before: b@5)
 * at(7) -> 9 with b@5, with a@3
 * ```
 */
export class PastStates {
  readonly #history: History;
  /** In LRU order. */
  readonly #read = new Map<Revision, RecordTree>();
  readonly #checkpoints = new Map<Revision, RecordTree>();

  constructor(history: History) {
    this.#history = history;
  }

  /** Called with each new state, after its events have been appended to the history. */
  advance(from: Revision, to: Revision, tree: RecordTree): void {
    if (Math.floor(from / checkpointRevisions) !== Math.floor(to / checkpointRevisions)) {
      this.#checkpoints.set(to, tree);
    }
  }

  /** Caches a state for the next page of a list. */
  keep(revision: Revision, tree: RecordTree): void {
    this.#read.delete(revision);
    this.#read.set(revision, tree);
    if (this.#read.size > readStatesMax) {
      const [oldest] = this.#read.keys();
      this.#read.delete(oldest!);
    }
  }

  /** Returns the state at a revision within the history. `newest` is the latest state. */
  at(revision: Revision, newest: RecordTree): RecordTree {
    const kept = this.#read.get(revision);
    if (kept !== undefined) {
      this.keep(revision, kept);
      return kept;
    }
    let from = this.#history.newest;
    let tree = newest;
    for (const states of [this.#read, this.#checkpoints]) {
      for (const [candidate, state] of states) {
        if (candidate >= revision && candidate < from) {
          from = candidate;
          tree = state;
        }
      }
    }
    const oldest = this.#history.countUpTo(revision);
    for (let index = this.#history.countUpTo(from) - 1; index >= oldest; index--) {
      const event = this.#history.at(index);
      if (event.previous !== undefined) tree = tree.with(event.previous);
      else if (event.type === "put") tree = tree.without(event.record.key);
    }
    this.keep(revision, tree);
    return tree;
  }

  /** Drops the states older than the compacted revision. */
  compact(compacted: Revision): void {
    for (const states of [this.#read, this.#checkpoints]) {
      for (const revision of states.keys()) if (revision < compacted) states.delete(revision);
    }
  }
}
