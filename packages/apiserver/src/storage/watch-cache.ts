import { History } from "./history.ts";
import { compareKeys } from "./key-order.ts";
import { PastStates } from "./past-states.ts";
import type { RecordTree } from "./record-tree.ts";
import type { ListOptions, ListResult, Revision, StorageEvent } from "./storage.ts";
import { WatchHub } from "./watch-hub.ts";

/** The interval between progress notifications to idle watchers. */
export const progressEveryMs = 5_000;

/** The durable state and its recent history, in memory. Every backend serves all reads and watches from it. */
export class WatchCache {
  readonly history: History;
  readonly hub: WatchHub;
  readonly #past: PastStates;
  #tree: RecordTree;

  constructor(compacted: Revision, tree: RecordTree) {
    this.history = new History(compacted);
    this.hub = new WatchHub(this.history);
    this.#past = new PastStates(this.history);
    this.#tree = tree;
  }

  /** The state at `history.newest`. */
  get tree(): RecordTree {
    return this.#tree;
  }

  /** @throws StorageError `Compacted`, `FutureRevision`. */
  treeAt(revision: Revision): RecordTree {
    this.history.checkReadable(revision);
    return revision === this.history.newest ? this.#tree : this.#past.at(revision, this.#tree);
  }

  /** @throws StorageError `Compacted`, `FutureRevision`. */
  list(options: ListOptions): ListResult {
    const { prefix, after, limit, revision = this.history.newest } = options;
    const tree = this.treeAt(revision);
    const start = tree.countBelow((key) => {
      return compareKeys(key, prefix) < 0 || (after !== undefined && compareKeys(key, after) <= 0);
    });
    const end = tree.countBelow((key) => compareKeys(key, prefix) < 0 || key.startsWith(prefix));
    const cut = limit === undefined ? end : Math.min(end, start + Math.max(limit, 0));
    if (cut < end) this.#past.keep(revision, tree);
    return { records: tree.slice(start, cut), revision, remaining: Math.max(end - cut, 0) };
  }

  /** Makes events visible to readers, then to watchers. `tree` is the state after them. */
  publish(events: readonly StorageEvent[], tree: RecordTree, nowMs: number): void {
    const before = this.history.newest;
    for (const event of events) this.history.append(event, nowMs);
    this.#tree = tree;
    this.#past.advance(before, this.history.newest, tree);
    this.hub.publish(events);
  }

  /** Discards the events up to and including `revision`, which must not be in the future. */
  compact(revision: Revision): void {
    if (revision <= this.history.compacted) return;
    this.history.compact(revision);
    this.#past.compact(revision);
  }
}
