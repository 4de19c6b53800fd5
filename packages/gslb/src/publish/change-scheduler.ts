import type { Runtime } from "@meridian/runtime";
import { isLocalTargetsName } from "../protocol/local-targets-name.ts";
import { labelCount } from "../resources/record-cost.ts";
import { namespaceOf, SlicedWork } from "../tasks/sliced-work.ts";
import { finish, type Steps } from "../tasks/steps.ts";
import type { TaskScope } from "../tasks/task-scope.ts";
import { canonicalOwner } from "./canonical-text.ts";
import type { ChallengeSource } from "./challenge-source.ts";
import type { IndexedEndpoint } from "./indexed-endpoint.ts";
import type { RecordIndex, RecordSource } from "./record-index.ts";
import { expandedBytes } from "./record-size.ts";
import { UpdateQueue } from "./update-queue.ts";

/** Passed for a build that pauses between its steps. */
export interface SlicedBuild {
  /** False for a name that has since been built with a newer change. */
  readonly includes: (name: string) => boolean;
  /** Called once the zones have the names. */
  readonly onServed: () => void;
}

export interface ChangeSchedulerOptions {
  readonly tasks: TaskScope;
  readonly index: RecordIndex;
  readonly challenges: ChallengeSource | undefined;
  readonly read: (key: string) => IndexedEndpoint | undefined;
  /** Builds names from the index. */
  readonly build: (names: Iterable<string>, sliced?: SlicedBuild) => Steps;
  readonly onIndexed: (source: RecordSource) => void;
  readonly onServed: (key: string) => void;
  readonly onDeleted: (key: string) => void;
}

/** After this many records of queued objects, the event loop gets to run. */
export const batchRecordsMax = 200;
/** It also does after this much time, because a few records can be costly: they may conflict with many others. */
const batchMsMax = 10;
/** If an object changes more names, they are built in slices. The zone still takes all hosts in one update. */
export const unslicedNamesMax = 400;
/** A change with more labels in total is also built in slices, because each label can be a new node in the zone. */
const unslicedLabelsMax = 8_000;
/** So is one with more data at its names, as `expandedBytes` counts it. */
const unslicedBytesMax = 200_000;
/** If an object has or had more records, they are also compared with the index in slices. */
export const unslicedRecordsMax = 1_000;

/** Stands for the ACME challenges of all objects, which are planned together. No object has this key. */
const challengesKey = "_challenges";

/** One state of an object. `commit` indexes it, if that has been prepared. */
interface ObjectState {
  readonly found: IndexedEndpoint | undefined;
  readonly commit?: () => ReadonlySet<string>;
}

/**
 * Decides when changed objects are indexed and their names built. Small changes are applied at once and large ones in
 * slices, but a host that changes owner always does so in one zone update. Peer-only records instead overlap with a
 * Gslb's, which take precedence.
 */
export class ChangeScheduler {
  readonly #runtime: Pick<Runtime, "clock" | "log">;
  readonly #options: ChangeSchedulerOptions;
  readonly #index: RecordIndex;
  readonly #dirtyObjects = new Set<string>();
  readonly #queue = new UpdateQueue();
  readonly #slices: SlicedWork;
  /** The objects that are being compared with the index in slices, with the result once there is one. */
  readonly #preparing = new Map<string, ObjectState | undefined>();
  /** The changed names of the objects that are being built in slices. */
  readonly #building = new Map<string, Set<string>>();
  /** The names that peer-only hosts have changed in the current batch. */
  readonly #peerOnlyNames = new Set<string>();
  /** The work since the last pause: the records of queued objects, and the time for all changes. */
  #used = { records: 0, ms: 0 };
  #isPaused = false;
  #isScheduled = false;
  #isOpen = false;

  constructor(runtime: Pick<Runtime, "clock" | "log">, options: ChangeSchedulerOptions) {
    this.#runtime = runtime;
    this.#options = options;
    this.#index = options.index;
    this.#slices = new SlicedWork(runtime, "zone-slices");
  }

  /** Call it when the zones are served. Until then, changes are applied without batches or slices. */
  open(): void {
    this.#isOpen = true;
    this.#options.tasks.start("build large changes", (signal) => this.#slices.run(signal));
  }

  /** Marks a DNSEndpoint as possibly changed. Changes are applied together in a microtask. */
  touch(key: string): void {
    this.#dirtyObjects.add(key);
    this.scheduleFlush();
  }

  /**
   * Like `touch`, for a DNSEndpoint that no failover depends on. Many such changes are applied in batches, with
   * namespaces taking turns. An object's hosts change in one zone update, so that no client sees a part of a change.
   */
  enqueue(key: string): void {
    this.#queue.add(key);
    this.scheduleFlush();
  }

  /** Starts to apply the changes in a microtask, once for any number of synchronous calls. */
  scheduleFlush(): void {
    if (this.#isScheduled) return;
    this.#isScheduled = true;
    this.#options.tasks.start("update zones", async (signal) => {
      await Promise.resolve();
      this.#isScheduled = false;
      // Until the zones are served, there is no failover to delay.
      if (!this.#isOpen) return this.flush();
      this.#applyBatch();
      if (this.#isPaused) return;
      if (this.#isBatchFull) {
        this.#isPaused = true;
        await this.#runtime.clock.sleep(0, signal);
        this.#isPaused = false;
        this.#used = { records: 0, ms: 0 };
      } else if (this.#queue.isEmpty) return;
      this.scheduleFlush();
    });
  }

  /** Applies all marked and queued changes immediately. */
  flush(): void {
    for (const key of this.#preparing.keys()) this.#dirtyObjects.add(key);
    do this.#applyBatch({ isFlush: true });
    while (!this.#queue.isEmpty);
    this.finishSlices();
    this.#used = { records: 0, ms: 0 };
  }

  /** Builds the names of all unfinished large changes at once. */
  finishSlices(): void {
    const keys = [...this.#building.keys()];
    const names = new Set<string>();
    for (const key of keys) this.#cancelSlices(key, names);
    finish(this.#options.build(names));
    for (const key of keys) this.#options.onServed(key);
  }

  get #isBatchFull(): boolean {
    return this.#used.records >= batchRecordsMax || this.#used.ms >= batchMsMax;
  }

  /** Applies all marked objects, and queued ones until the batch is full. */
  #applyBatch({ isFlush = false } = {}): void {
    const isFull = (): boolean => !isFlush && this.#isBatchFull;
    const { challenges } = this.#options;
    const { clock } = this.#runtime;
    const startedMs = clock.monotonicMs();
    const enqueueStale = (): void => {
      if (!isFull()) for (const key of challenges?.takeStaleKeys() ?? []) this.#queue.add(key);
    };
    const changes = new Map<string, ReadonlySet<string>>();
    const dirty = [...this.#dirtyObjects];
    this.#dirtyObjects.clear();
    enqueueStale();
    // A prepared state is applied even if there is a newer one, or an object that keeps changing would never be served.
    for (const [key, state] of this.#prepared()) this.#indexObject(key, changes, state);
    const take = (key: string): number =>
      isFlush || !this.#slices.isRunning ? this.#indexObject(key, changes) : this.#indexOrDefer(key, changes);
    for (const key of dirty) take(key);
    while (!isFull()) {
      const key = this.#queue.take();
      if (key === undefined) break;
      this.#used.records += take(key);
      if (!isFlush && clock.monotonicMs() - startedMs >= batchMsMax) break;
    }
    this.#indexHandovers(changes);
    const names = new Set<string>();
    /** The names that are built at once, with every change that has one. A host thus changes owner in a single update. */
    const unsliced = new Set<string>();
    const isLarge = (changed: ReadonlySet<string>): boolean =>
      this.#slices.isRunning && this.#isLarge(changed);
    for (const changed of changes.values()) {
      for (const name of changed) names.add(name);
      if (!isLarge(changed)) for (const name of changed) unsliced.add(name);
    }
    const challengeNames = new Set(challenges?.update(this.#index, names));
    // Copies of a wildcard must change in the same update as the records around them.
    if (names.size > 0 || !isLarge(challengeNames)) for (const name of challengeNames) unsliced.add(name);
    for (const name of challengeNames) names.add(name);
    if (challengeNames.size > 0) changes.set(challengesKey, challengeNames);
    enqueueStale();
    // Changed peer-only names are built now. They leave the sliced builds, which would be cancelled or overwrite them.
    const peerOnly = new Set(this.#peerOnlyNames);
    this.#peerOnlyNames.clear();
    for (const [key, building] of [...this.#building]) {
      for (const name of peerOnly) building.delete(name);
      if (!changes.get(key)?.size && !intersects(building, names)) continue;
      this.#cancelSlices(key, names);
      for (const name of [...building, ...(changes.get(key) ?? [])]) unsliced.add(name);
      changes.set(key, building);
    }
    for (const group of overlapping([...changes].filter(([, changed]) => isLarge(changed)))) {
      for (const name of peerOnly) group.names.delete(name);
      if (intersects(group.names, unsliced)) continue;
      for (const name of group.names) names.delete(name);
      // The jobs of a group share their steps, so that none of its objects changes again before all are served.
      const steps = this.#buildInSlices(group);
      for (const key of group.keys) {
        this.#building.set(key, group.names);
        this.#slices.start(key, steps);
      }
    }
    for (const key of this.#dirtyObjects)
      if (!this.#slices.afterwards(key, () => this.scheduleFlush()) && !this.#isPrepared(key))
        this.scheduleFlush();
    if (this.#prepared().length > 0) this.scheduleFlush();
    finish(this.#options.build(names));
    this.#used.ms += clock.monotonicMs() - startedMs;
    if (names.size > 0)
      for (const key of changes.keys()) if (!this.#building.has(key)) this.#options.onServed(key);
  }

  #isLarge(names: ReadonlySet<string>): boolean {
    if (names.size > unslicedNamesMax) return true;
    let [labels, bytes] = [0, 0];
    for (const name of names) {
      labels += labelCount(name);
      let previousType;
      // Of the claims for one type, only the oldest is built.
      for (const claim of this.#index.claimsAt(name)) {
        if (claim.type !== previousType) bytes += claim.bytes;
        previousType = claim.type;
      }
    }
    return labels > unslicedLabelsMax || bytes > unslicedBytesMax;
  }

  #isPrepared(key: string): boolean {
    return this.#preparing.get(key) !== undefined;
  }

  /** The prepared states that can be applied. Those of a namespace wait for each other, because hosts may move between them. */
  #prepared(): readonly (readonly [string, ObjectState])[] {
    const unfinished = [...this.#preparing.keys()].filter(
      (key) => !this.#isPrepared(key) && this.#slices.has(key),
    );
    const waiting = new Set(unfinished.map(namespaceOf));
    return [...this.#preparing].flatMap(([key, state]) =>
      state === undefined || waiting.has(namespaceOf(key)) ? [] : [[key, state] as const],
    );
  }

  *#buildInSlices({ keys, names }: ChangeGroup): Steps {
    try {
      yield* this.#options.build(names, {
        includes: (name) => names.has(name),
        onServed: () => keys.forEach((key) => this.#options.onServed(key)),
      });
    } finally {
      for (const key of keys) this.#building.delete(key);
    }
  }

  /** Stops building an object's group in slices, and adds its changed names to `names`. */
  #cancelSlices(key: string, names: Set<string>): void {
    const building = this.#building.get(key);
    for (const name of building ?? []) names.add(name);
    for (const [member, changed] of this.#building) {
      if (changed !== building) continue;
      this.#building.delete(member);
      this.#slices.cancel(member);
    }
  }

  /** Like `#indexObject`, but a large object is prepared in slices, after its previous change has been served. */
  #indexOrDefer(key: string, changes: Map<string, ReadonlySet<string>>): number {
    if (this.#slices.has(key) || this.#isPrepared(key) || changes.has(key)) this.#dirtyObjects.add(key);
    else {
      const found = this.#options.read(key);
      if (Math.max(sizeOf(found), this.#index.sizeOf(key)) <= unslicedRecordsMax)
        return this.#indexObject(key, changes, { found });
      this.#preparing.set(key, undefined);
      this.#slices.start(key, this.#prepareInSlices(key));
    }
    return 1;
  }

  *#prepareInSlices(key: string): Steps {
    try {
      const found = this.#options.read(key);
      this.#preparing.set(key, { found, commit: yield* this.#prepare(key, found) });
    } finally {
      // Even after an error, because other objects may be waiting for this one.
      if (!this.#isPrepared(key)) this.#preparing.delete(key);
      this.scheduleFlush();
    }
  }

  *#prepare(key: string, found: IndexedEndpoint | undefined): Steps<() => ReadonlySet<string>> {
    const { challenges } = this.#options;
    const screened = challenges && (yield* challenges.prepare(key, found, this.#index));
    const commit = yield* this.#index.prepare(key, (screened ?? found)?.source);
    return () => {
      screened?.commit();
      return commit();
    };
  }

  /** Indexes the deferred objects that may give or take a changed name, so that a host changes owner in one update. */
  #indexHandovers(changes: Map<string, ReadonlySet<string>>): void {
    const deferred = new Set([...this.#preparing.keys(), ...this.#dirtyObjects]);
    for (let keys = [...changes.keys()]; keys.length > 0 && deferred.size > 0;) {
      const sharing = new Set<string>();
      /** The previous owner of each name that an object has given up. */
      const vacated = new Map<string, string>();
      for (const key of keys)
        for (const name of changes.get(key)!) {
          const claims = this.#index.claimsAt(name);
          for (const claim of claims) if (claim.key !== key) sharing.add(claim.key);
          if (claims.every((claim) => claim.key !== key) && !isLocalTargetsName(name)) vacated.set(name, key);
        }
      const isTaking = (key: string): boolean | undefined =>
        this.#options
          .read(key)
          ?.source.records.some(({ dnsName = "" }) => (vacated.get(canonicalOwner(dnsName)) ?? key) !== key);
      keys = [...deferred].filter((key) => sharing.has(key) || (vacated.size > 0 && isTaking(key)));
      for (const key of keys) {
        deferred.delete(key);
        this.#dirtyObjects.delete(key);
        this.#indexObject(key, changes);
      }
    }
  }

  /** Adds the names that an object has changed to `changes`. @returns the work done, in records */
  #indexObject(
    key: string,
    changes: Map<string, ReadonlySet<string>>,
    { found, commit }: ObjectState = { found: this.#options.read(key) },
  ): number {
    if (this.#preparing.delete(key)) this.#slices.cancel(key);
    const isPeerOnly = found?.source.isPeerOnly ?? this.#index.isPeerOnly(key);
    const changed = (commit ?? finish(this.#prepare(key, found)))();
    if (isPeerOnly) for (const name of changed) this.#peerOnlyNames.add(name);
    const earlier = changes.get(key);
    changes.set(key, earlier === undefined ? changed : new Set([...earlier, ...changed]));
    if (found === undefined) this.#options.onDeleted(key);
    else this.#options.onIndexed(found.source);
    return Math.max(1, sizeOf(found), changed.size);
  }
}

/** The number of an object's records. A record with many targets, much text or a deep name counts as several. */
function sizeOf(found: IndexedEndpoint | undefined): number {
  const records = found?.source.records ?? [];
  if (records.length > unslicedRecordsMax) return records.length;
  let size = 0;
  for (const record of records) {
    const { dnsName = "", recordType = "A", targets } = record;
    size += Math.max(
      1,
      (targets?.length ?? 0) / 4,
      expandedBytes(recordType, record) / 1_000,
      labelCount(dnsName) / 8,
    );
    // No caller distinguishes larger sizes.
    if (size > unslicedRecordsMax) break;
  }
  return size;
}

/** Objects whose changes have names in common, as when hosts move between them. */
interface ChangeGroup {
  readonly keys: readonly string[];
  readonly names: Set<string>;
}

function overlapping(changes: readonly (readonly [string, ReadonlySet<string>])[]): readonly ChangeGroup[] {
  let groups: ChangeGroup[] = [];
  for (const [key, names] of changes) {
    const joined = groups.filter((group) => intersects(group.names, names));
    groups = groups.filter((group) => !joined.includes(group));
    groups.push({
      keys: [...joined.flatMap(({ keys }) => keys), key],
      names: joined.reduce((all, group) => new Set([...all, ...group.names]), new Set(names)),
    });
  }
  return groups;
}

function intersects(a: ReadonlySet<string>, b: ReadonlySet<string>): boolean {
  if (a.size > b.size) return intersects(b, a);
  for (const name of a) if (b.has(name)) return true;
  return false;
}
