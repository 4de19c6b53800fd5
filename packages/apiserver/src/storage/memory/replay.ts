import type { RecoveredState } from "../journal.ts";
import { RecordTree } from "../record-tree.ts";
import type { Revision, StorageEvent, StoredRecord } from "../storage.ts";
import type { LogEntry } from "./log-entry.ts";

/** Rebuilds the state from the entries of the snapshot and the logs, in order. */
export class Replay {
  #compacted: number;
  #revision: number;
  #tree: RecordTree = RecordTree.empty;
  #events: StorageEvent[] = [];
  /** Snapshot records, buffered until all have been read. */
  #base: StoredRecord[] = [];

  constructor(start: { compacted: Revision; revision: Revision }) {
    this.#compacted = start.compacted;
    this.#revision = start.revision;
  }

  get revision(): Revision {
    return this.#revision as Revision;
  }

  get compacted(): Revision {
    return this.#compacted as Revision;
  }

  /** Throws RangeError if the entry is inconsistent with the previous ones. */
  apply(entry: LogEntry): void {
    switch (entry.kind) {
      case "header":
        if (entry.revision !== this.#revision || entry.compacted !== this.#compacted) {
          throw new RangeError(
            `the log continues from revision ${entry.revision}, but the previous file ended at revision ${this.#revision}`,
          );
        }
        return;
      case "records":
        for (const record of entry.records) this.#base.push(record);
        return;
      case "group":
        this.#takeBase();
        this.#applyGroup(entry);
        return;
      case "end":
        this.#takeBase();
        if (entry.revision !== this.#revision) {
          throw new RangeError(
            `the end marker has revision ${entry.revision}, but the entries end at revision ${this.#revision}`,
          );
        }
        return;
    }
  }

  result(): RecoveredState {
    return { compacted: this.compacted, events: this.#events, tree: this.#tree };
  }

  #takeBase(): void {
    if (this.#base.length === 0) return;
    this.#tree = RecordTree.fromSorted(this.#base);
    this.#base = [];
  }

  #applyGroup(group: LogEntry & { kind: "group" }): void {
    if (group.changes.length > 0 && group.first !== this.#revision + 1) {
      throw new RangeError(`revision ${group.first} is out of sequence after revision ${this.#revision}`);
    }
    for (const change of group.changes) {
      const revision = (this.#revision + 1) as Revision;
      const previous = this.#tree.get(change.key);
      if (change.type === "put") {
        const createRevision = previous?.createRevision ?? revision;
        const record = { key: change.key, value: change.value, modRevision: revision, createRevision };
        this.#events.push({ type: "put", revision, record, previous });
        this.#tree = this.#tree.with(record);
      } else {
        if (previous === undefined)
          throw new RangeError(`revision ${revision} deletes "${change.key}", which does not exist`);
        this.#events.push({ type: "delete", revision, key: change.key, previous });
        this.#tree = this.#tree.without(change.key);
      }
      this.#revision = revision;
    }
    if (group.compacted > this.#revision)
      throw new RangeError(`compaction to revision ${group.compacted}, which does not exist yet`);
    if (group.compacted > this.#compacted) {
      this.#events.splice(0, group.compacted - this.#compacted);
      this.#compacted = group.compacted;
    }
  }
}
