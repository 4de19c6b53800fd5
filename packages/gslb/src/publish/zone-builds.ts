import type { Clock } from "@meridian/runtime";
import { challengePrefix } from "../decide/acme-challenge.ts";
import { isLocalTargetsName } from "../protocol/local-targets-name.ts";
import { labelCount } from "../resources/record-cost.ts";
import type { SlicedWork } from "../tasks/sliced-work.ts";
import { finish, type Steps } from "../tasks/steps.ts";
import type { ChallengeSource } from "./challenge-source.ts";
import { ChangeGroup } from "./change-group.ts";
import { ObjectChange } from "./object-change.ts";
import { byAge, type Claim } from "./record-claims.ts";
import type { RecordIndex } from "./record-index.ts";
import type { UnindexedStates } from "./unindexed-states.ts";

export interface BuildOptions {
  /** The claims to build a name from, if the index has changes to it that must not be visible yet. */
  readonly claimsAt?: (name: string) => readonly Claim[] | undefined;
  /** Set for a build that pauses between its steps. */
  readonly sliced?: {
    /** The names that have changed meanwhile. The build removes those that it reads again. */
    readonly stale: Set<string>;
    /** Called once the zones have the names. */
    readonly onServed: () => void;
  };
}

export interface ZoneBuildsOptions {
  readonly index: RecordIndex;
  readonly challenges: ChallengeSource | undefined;
  readonly slices: SlicedWork;
  /** Builds names from the index. */
  readonly build: (names: Iterable<string>, options: BuildOptions) => Steps;
  readonly onServed: (key: string) => void;
  /** A sliced build has ended, so `add` may have work to do. */
  readonly onBuildEnd: () => void;
}

/** If an object changes more names, they are built in slices. The zone still takes all hosts in one update. */
export const unslicedNamesMax = 400;
/** A change with more labels in total is also built in slices, because each label takes time to parse. */
const unslicedLabelsMax = 8_000;
/** So is one with more data at its names, as `expandedBytes` counts it. */
const unslicedBytesMax = 200_000;
/** The same for names with ACME challenges, whose long text is also built for the local view. */
const unslicedChallengesMax = 50;
/** Each change that joins a group can make it wait for more. After this long, the next batch builds all changes at once. */
const waitMsMax = 30_000;

/** Stands for the ACME challenges of all objects, which are planned together. No object has this key. */
const challengesKey = "_challenges";

/**
 * Builds indexed changes: small ones at once, and large ones in slices. No client sees a part of a change. One that shares a
 * name with a pending change therefore waits for it, except for a failover, which is built with the other object's
 * previous records.
 */
export class ZoneBuilds {
  readonly #clock: Pick<Clock, "monotonicMs">;
  readonly #options: ZoneBuildsOptions;
  /** Oldest first. */
  readonly #groups = new Set<ChangeGroup>();

  constructor(clock: Pick<Clock, "monotonicMs">, options: ZoneBuildsOptions) {
    this.#clock = clock;
    this.#options = options;
  }

  /** If true, the object's next change must not be indexed yet. */
  isBuilding(key: string): boolean {
    return [...this.#groups].some(({ state, changes }) => state !== "waiting" && changes.has(key));
  }

  /** Whether an indexed change of the object has yet to reach the zones. */
  isPending(key: string): boolean {
    return [...this.#groups].some(({ changes }) => changes.has(key));
  }

  /** Whether another change waits until this object is indexed. */
  isAwaited(key: string): boolean {
    return this.#waiting.some(({ awaited }) => awaited.has(key));
  }

  /** Whether any change waits for another. */
  get isWaiting(): boolean {
    return this.#waiting.length > 0;
  }

  get isOverdue(): boolean {
    return this.#waiting.some(({ createdAtMs }) => this.#clock.monotonicMs() - createdAtMs >= waitMsMax);
  }

  /** Takes the changes that were just indexed, and the names at which ACME challenges have changed with them. */
  add(changes: readonly ObjectChange[], challengeNames: Set<string>, unindexed: UnindexedStates): void {
    for (const group of this.#groups) {
      for (const { names } of changes) group.invalidate(names);
      group.invalidate(challengeNames);
    }
    for (const change of changes) if (change.isPeerOnly) this.#releaseToPeerOnly(change);
    const awaiting = this.#waiting.filter(({ awaited }) => awaited.size > 0);
    for (const group of awaiting) group.onIndexed(changes, unindexed);
    // A host may have moved on to a third object meanwhile.
    const released = awaiting.flatMap((group) => (group.awaited.size > 0 ? [] : [...group.changes.values()]));
    for (const change of released) {
      const owners = unindexed.nextOwners(change);
      if (owners.length > 0) this.#defer([change], owners).waitFor(owners, unindexed);
    }
    const immediate = new Set(changes);
    for (const change of changes) {
      if (change.isPeerOnly) continue;
      const counterparts = [...unindexed.previousOwners(change), ...unindexed.nextOwners(change)];
      if (counterparts.length === 0 && !this.#isLarge(change.names)) continue;
      const group = this.#defer([change], counterparts);
      group.waitFor(counterparts, unindexed);
      // Once a group has started, no other change can join it.
      if (change.isFailover && group.changes.size === 1 && group.isReady) this.#start(group);
      immediate.delete(change);
    }
    this.#deferBlocked(immediate);
    this.#buildNow(immediate, this.#deferChallenges(challengeNames, changes, immediate));
    for (const group of this.#waiting) if (group.isReady) this.#start(group);
  }

  /** Like `add`, but builds these and all pending changes at once. */
  finish(changes: readonly ObjectChange[], challengeNames: Set<string>): void {
    const pending = [...this.#groups].flatMap((group) => [...group.changes.values()]);
    for (const { key } of pending) this.#options.slices.cancel(jobOf(key));
    this.#groups.clear();
    this.#buildNow(new Set([...changes, ...pending]), challengeNames);
  }

  get #waiting(): readonly ChangeGroup[] {
    return [...this.#groups].filter(({ state }) => state === "waiting");
  }

  /** A host that only peers declare fails over at once, even while its former Gslb is still being removed. */
  #releaseToPeerOnly({ names }: ObjectChange): void {
    for (const group of this.#groups)
      for (const change of group.changes.values())
        if (change.isOfGslb) for (const name of names) change.names.delete(name);
  }

  /** Puts changes into one group, together with the waiting groups that they depend on. */
  #defer(changes: readonly ObjectChange[], counterparts: readonly string[] = []): ChangeGroup {
    const related = [...this.#groups].filter(
      (group) =>
        changes.some((change) => group.blocks(change)) || counterparts.some((key) => group.includes(key)),
    );
    const group =
      related.find(({ state }) => state === "waiting") ?? new ChangeGroup(this.#clock.monotonicMs());
    this.#groups.add(group);
    for (const other of related) {
      if (other.state !== "waiting") group.earlier.add(other);
      else if (other !== group && this.#groups.delete(other)) group.absorb(other);
    }
    for (const change of changes) group.add(change);
    return group;
  }

  /** Repeats, because each deferred change can block others. */
  #deferBlocked(immediate: Set<ObjectChange>): void {
    for (let size = Infinity; this.#groups.size > 0 && immediate.size < size;) {
      size = immediate.size;
      for (const change of immediate) {
        if (change.isPeerOnly || ![...this.#groups].some((group) => group.blocks(change))) continue;
        this.#defer([change]);
        immediate.delete(change);
      }
    }
  }

  /**
   * Challenges, and the copies of wildcards above them, must change in the same update as the records around them. Any of
   * the batch's `changes` may be the cause.
   *
   * @returns the names to build at once
   */
  #deferChallenges(
    names: Set<string>,
    changes: readonly ObjectChange[],
    immediate: Set<ObjectChange>,
  ): Set<string> {
    // A pending change builds its own names.
    for (const name of names) if (this.#pendingAt(name).length > 0) names.delete(name);
    if (names.size === 0) return names;
    const causes = changes.filter((change) => change.names.size > 0);
    const deferred = causes.filter(
      (change) => !change.isPeerOnly && !change.isFailover && !(change.isOfGslb && immediate.has(change)),
    );
    const mustWait =
      deferred.some((change) => !immediate.has(change)) ||
      [...this.#groups].some((group) => group.includes(challengesKey));
    if (!mustWait && names.size <= unslicedChallengesMax && !this.#isLarge(names)) return names;
    const { index, challenges } = this.#options;
    for (const change of deferred) immediate.delete(change);
    this.#defer([...deferred, new ObjectChange(challengesKey, index, () => names)]);
    this.#deferBlocked(immediate);
    if (deferred.length === causes.length) return new Set();
    // A wildcard may have failed over. Its copies are updated at once, but removed only with their challenge.
    const isCopy = (name: string): boolean =>
      !name.startsWith(challengePrefix) && challenges!.setsOf(name, index).length > 0;
    return new Set([...names].filter(isCopy));
  }

  #buildNow(changes: ReadonlySet<ObjectChange>, names: Set<string>): void {
    for (const change of changes) for (const name of change.names) names.add(name);
    finish(this.#options.build(names, { claimsAt: (name) => this.#claimsAt(name) }));
    if (names.size > 0) for (const { key } of changes) this.#options.onServed(key);
  }

  #start(group: ChangeGroup): void {
    const { slices } = this.#options;
    group.state = "building";
    // Each object's namespace takes turns on the same steps.
    const steps = this.#buildInSlices(group);
    for (const key of group.changes.keys()) slices.start(jobOf(key), steps);
  }

  *#buildInSlices(group: ChangeGroup): Steps {
    const onServed = (): void => {
      group.state = "served";
      for (const other of this.#groups) if (other !== group) other.invalidate(group.names);
      for (const key of group.changes.keys()) this.#options.onServed(key);
    };
    try {
      yield* this.#options.build(group.names, {
        claimsAt: (name) => this.#claimsAt(name, group),
        sliced: { stale: group.stale, onServed },
      });
    } finally {
      // Even after an error, because other groups may be waiting for this one.
      this.#groups.delete(group);
      for (const other of this.#groups) other.earlier.delete(group);
      this.#options.onBuildEnd();
    }
  }

  /** The objects' changes to a name that the zones do not have yet. */
  #pendingAt(name: string, except?: ChangeGroup): readonly ObjectChange[] {
    const pending: ObjectChange[] = [];
    for (const group of this.#groups) {
      if (group === except || group.state === "served" || !group.names.has(name)) continue;
      for (const change of group.changes.values())
        if (change.key !== challengesKey && change.names.has(name)) pending.push(change);
    }
    return pending;
  }

  /** Undoes the pending changes of other groups. Peers may see new `localtargets-` records early. */
  #claimsAt(name: string, group?: ChangeGroup): readonly Claim[] | undefined {
    const pending = this.#pendingAt(name, group);
    if (pending.length === 0 || isLocalTargetsName(name)) return undefined;
    const keys = new Set(pending.map(({ key }) => key));
    const others = this.#options.index.claimsAt(name).filter(({ key }) => !keys.has(key));
    const served = pending.flatMap((change) => change.servedAt(name));
    return [...others, ...served].sort((a, b) => byAge(a, b) || a.position - b.position);
  }

  #isLarge(names: ReadonlySet<string>): boolean {
    if (names.size > unslicedNamesMax) return true;
    let [labels, bytes] = [0, 0];
    for (const name of names) {
      labels += labelCount(name);
      let previousType;
      // Of the claims for one type, only the oldest is built.
      for (const claim of this.#options.index.claimsAt(name)) {
        if (claim.type !== previousType) bytes += claim.bytes;
        previousType = claim.type;
      }
    }
    return labels > unslicedLabelsMax || bytes > unslicedBytesMax;
  }
}

function jobOf(key: string): string {
  return `${key} build`;
}
