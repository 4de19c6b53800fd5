import { commonNames, type ObjectChange } from "./object-change.ts";
import type { UnindexedStates } from "./unindexed-states.ts";

/** Changes that reach the zones in one update, as when hosts move between objects. */
export class ChangeGroup {
  /** Once `served`, the zones have the names, and the local views are being updated. */
  state: "waiting" | "building" | "served" = "waiting";
  /** On the monotonic clock. */
  readonly createdAtMs: number;
  readonly changes: Map<string, ObjectChange> = new Map();
  /** The names of all changes. */
  readonly names: Set<string> = new Set();
  /** The names that other objects have changed since the build read them. */
  readonly stale: Set<string> = new Set();
  /** The groups that must end first. They have all started, so there can be no cycle. */
  readonly earlier: Set<ChangeGroup> = new Set();
  /** The objects that must join first, with the number of their states that have yet to be indexed. */
  readonly awaited: Map<string, number> = new Map();

  constructor(createdAtMs: number) {
    this.createdAtMs = createdAtMs;
  }

  get isReady(): boolean {
    return this.awaited.size === 0 && this.earlier.size === 0;
  }

  add(change: ObjectChange): void {
    this.changes.set(change.key, this.changes.get(change.key)?.extend(change) ?? change);
    for (const name of change.names) this.names.add(name);
  }

  absorb({ changes, earlier, awaited }: ChangeGroup): void {
    for (const change of changes.values()) this.add(change);
    for (const group of earlier) this.earlier.add(group);
    for (const [key, count] of awaited) this.awaited.set(key, count);
  }

  /** Waits for the states that these objects have now. Later ones do not count, so that churn cannot starve the group. */
  waitFor(keys: readonly string[], unindexed: UnindexedStates): void {
    for (const key of keys) this.awaited.set(key, unindexed.countOf(key));
  }

  /** Adds the changes that the group was waiting for. */
  onIndexed(changes: readonly ObjectChange[], unindexed: UnindexedStates): void {
    for (const [key, count] of this.awaited) {
      const change = changes.find((each) => each.key === key);
      if (change?.isPeerOnly === false && !change.isFailover) this.add(change);
      const left = Math.min(change === undefined ? count : count - 1, unindexed.countOf(key));
      if (left === 0) this.awaited.delete(key);
      else this.awaited.set(key, left);
    }
  }

  includes(key: string): boolean {
    return this.changes.has(key) || this.awaited.has(key);
  }

  /** Whether a change cannot be served before this group. */
  blocks(change: ObjectChange): boolean {
    if (change.isFailover) return this.changes.has(change.key);
    if (this.includes(change.key)) return true;
    if (this.state === "served") return false;
    for (const name of commonNames(this.names, change.names)) if (change.waitsAt(name)) return true;
    return false;
  }

  invalidate(names: ReadonlySet<string>): void {
    if (this.state !== "waiting") for (const name of commonNames(this.names, names)) this.stale.add(name);
  }
}
