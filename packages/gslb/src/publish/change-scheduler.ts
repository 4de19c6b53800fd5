import type { Runtime } from "@meridian/runtime";
import { backgroundClock } from "@meridian/runtime/internal";
import { challengePrefix } from "../decide/acme-challenge.ts";
import { labelCount } from "../resources/record-cost.ts";
import { namespaceOf, SlicedWork } from "../tasks/sliced-work.ts";
import { finish, type Steps } from "../tasks/steps.ts";
import type { TaskScope } from "../tasks/task-scope.ts";
import type { IndexedEndpoint } from "./indexed-endpoint.ts";
import { LatestNames } from "./latest-names.ts";
import { ObjectChange } from "./object-change.ts";
import type { RecordIndex, RecordSource } from "./record-index.ts";
import { expandedBytes } from "./record-size.ts";
import { UnindexedStates } from "./unindexed-states.ts";
import { UpdateQueue } from "./update-queue.ts";
import { ZoneBuilds, type ZoneBuildsOptions } from "./zone-builds.ts";

/** `OccupiedMemory` implements and documents it. */
export interface MemoryUse {
  readonly isOverBudget: boolean;
  mustWait(key: string): boolean;
  update(key: string): void;
  release(isServed: (key: string) => boolean): void;
}

export interface ChangeSchedulerOptions extends Pick<
  ZoneBuildsOptions,
  "index" | "challenges" | "build" | "onServed"
> {
  readonly tasks: TaskScope;
  readonly read: (key: string) => IndexedEndpoint | undefined;
  /** Default: there is no memory budget. */
  readonly memory?: MemoryUse | undefined;
  readonly onIndexed: (source: RecordSource) => void;
  readonly onDeleted: (key: string) => void;
}

/** After this many records of queued objects, the event loop gets to run. */
export const batchRecordsMax = 200;
/** It also does after this much time, because a few records can be costly: they may conflict with many others. */
const batchMsMax = 10;
/** If an object has or had more records, they are also compared with the index in slices. */
export const unslicedRecordsMax = 1_000;
/** The delay before an object is read again after an internal error, and between checks while one waits for memory. */
const retryMs = 5_000;

/** One state of an object. `commit` indexes it, if that has been prepared. */
interface ObjectState {
  readonly found: IndexedEndpoint | undefined;
  readonly commit?: () => Set<string>;
}

/** Decides when changed objects are indexed: small ones in batches, and large ones in slices. `ZoneBuilds` then serves them. */
export class ChangeScheduler {
  readonly #runtime: Pick<Runtime, "clock" | "log">;
  readonly #options: ChangeSchedulerOptions;
  readonly #index: RecordIndex;
  readonly #dirtyObjects = new Set<string>();
  readonly #queue = new UpdateQueue();
  readonly #slices: SlicedWork;
  /** The objects that are being compared with the index in slices, with the result once there is one. */
  readonly #preparing = new Map<string, ObjectState | undefined>();
  /** Oldest first. */
  readonly #waitingForMemory = new Set<string>();
  readonly #failed = new Set<string>();
  readonly #names: LatestNames;
  readonly #builds: ZoneBuilds;
  /** The work since the last pause: the records of queued objects, and the time for all changes. */
  #used = { records: 0, ms: 0 };
  #isPaused = false;
  #isScheduled = false;
  #isRetryScheduled = false;
  #isOpen = false;

  constructor(runtime: Pick<Runtime, "clock" | "log">, options: ChangeSchedulerOptions) {
    this.#runtime = runtime;
    this.#options = options;
    this.#index = options.index;
    this.#names = new LatestNames((key) => this.#guard(key, () => options.read(key)));
    this.#slices = new SlicedWork(runtime, "zone-slices");
    this.#builds = new ZoneBuilds(runtime.clock, {
      ...options,
      slices: this.#slices,
      onBuildEnd: () => this.scheduleFlush(),
    });
  }

  /** Call it when the zones are served. Until then, changes are applied without batches or slices. */
  open(): void {
    this.#isOpen = true;
    this.#options.tasks.start("build large changes", (signal) => this.#slices.run(signal));
  }

  /** Marks a DNSEndpoint as possibly changed. Changes are applied together in a microtask. */
  touch(key: string): void {
    this.#names.forget(key);
    this.#dirtyObjects.add(key);
    this.scheduleFlush();
  }

  /**
   * Like `touch`, for a DNSEndpoint that no failover depends on. Many such changes are applied in batches, with
   * namespaces taking turns. An object's hosts change in one zone update, so that no client sees a part of a change.
   */
  enqueue(key: string): void {
    this.#names.forget(key);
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
      if (!this.#isOpen || this.#builds.isOverdue) return this.flush();
      this.#applyBatch();
      if (this.#isPaused) return;
      if (this.#isBatchFull) {
        this.#isPaused = true;
        await backgroundClock(this.#runtime.clock).sleep(0, signal);
        this.#isPaused = false;
        this.#used = { records: 0, ms: 0 };
      } else if (this.#queue.isEmpty && this.#nextWithMemory === undefined && this.#prepared().length === 0)
        return;
      this.scheduleFlush();
    });
  }

  /** Applies all marked and queued changes immediately. */
  flush(): void {
    for (const key of [...this.#preparing.keys(), ...this.#waitingForMemory]) this.#dirtyObjects.add(key);
    do this.#applyBatch({ isFlush: true });
    while (!this.#queue.isEmpty);
    this.#used = { records: 0, ms: 0 };
  }

  /** Builds all indexed changes at once. If any waits for another, all other changes are indexed and built too. */
  finishSlices(): void {
    if (this.#builds.isWaiting) this.flush();
    else this.#builds.finish([], new Set());
  }

  get #isBatchFull(): boolean {
    return this.#used.records >= batchRecordsMax || this.#used.ms >= batchMsMax;
  }

  get #nextWithMemory(): string | undefined {
    return this.#options.memory?.isOverBudget === true
      ? undefined
      : this.#waitingForMemory.values().next().value;
  }

  /** Applies all marked objects, and queued ones until the batch is full. */
  #applyBatch({ isFlush = false } = {}): void {
    const isFull = (): boolean => !isFlush && this.#isBatchFull;
    const isUnsliced = isFlush || !this.#slices.isRunning;
    const { challenges } = this.#options;
    const { clock } = this.#runtime;
    const startedMs = clock.monotonicMs();
    const enqueueStale = (): void => {
      if (!isFull()) for (const key of challenges?.takeStaleKeys() ?? []) this.#queue.add(key);
    };
    const byKey = new Map<string, ObjectChange>();
    const dirty = [...this.#dirtyObjects];
    this.#dirtyObjects.clear();
    enqueueStale();
    // A prepared state is applied even if there is a newer one, or an object that keeps changing would never be served.
    for (const [key, state] of this.#prepared())
      if (!isFull()) this.#used.records += this.#guard(key, () => this.#indexObject(key, byKey, state)) ?? 1;
    const take = (key: string): number => {
      this.#waitingForMemory.delete(key);
      return (
        this.#guard(key, () =>
          isUnsliced ? this.#indexObject(key, byKey) : this.#indexOrDefer(key, byKey),
        ) ?? 1
      );
    };
    for (const key of dirty) take(key);
    while (!isFull()) {
      const key = this.#nextWithMemory ?? this.#queue.take();
      if (key === undefined) break;
      this.#used.records += take(key);
      if (!isFlush && clock.monotonicMs() - startedMs >= batchMsMax) break;
    }
    const changes = [...byKey.values()];
    const challengeNames = new Set(challenges?.update(this.#index, namesOf(changes)));
    enqueueStale();
    if (isUnsliced) this.#builds.finish(changes, challengeNames);
    else {
      const unindexed = [...this.#preparing.keys(), ...this.#dirtyObjects, ...this.#waitingForMemory];
      this.#builds.add(
        changes,
        challengeNames,
        new UnindexedStates(unindexed, { index: this.#index, names: this.#names }),
      );
    }
    this.#options.memory?.release((key) => !this.#preparing.has(key) && !this.#builds.isPending(key));
    if ([...this.#dirtyObjects].some((key) => !this.#isBusy(key))) this.scheduleFlush();
    this.#used.ms += clock.monotonicMs() - startedMs;
  }

  /** Whether an earlier state of an object is being prepared or built. The end of that work schedules a batch. */
  #isBusy(key: string): boolean {
    return this.#preparing.has(key) || this.#builds.isBuilding(key);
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
      state === undefined || waiting.has(namespaceOf(key)) || this.#builds.isBuilding(key)
        ? []
        : [[key, state] as const],
    );
  }

  /** Like `#indexObject`, but a large object is prepared in slices, after its previous change has been served. */
  #indexOrDefer(key: string, changes: Map<string, ObjectChange>): number {
    if (this.#isBusy(key) || changes.has(key)) this.#dirtyObjects.add(key);
    else {
      const found = this.#options.read(key);
      if (Math.max(sizeOf(found), this.#index.sizeOf(key)) <= unslicedRecordsMax)
        return this.#waitsForMemory(key) ? sizeOf(found) : this.#indexObject(key, changes, { found });
      this.#preparing.set(key, undefined);
      this.#slices.start(key, this.#prepareInSlices(key));
    }
    return 1;
  }

  *#prepareInSlices(key: string): Steps {
    try {
      const found = this.#options.read(key);
      const mustWait = this.#waitsForMemory(key);
      if (!mustWait) this.#options.memory?.update(key);
      if (found?.source.isOwn !== true) yield* this.#names.collect(key, found?.source.records);
      if (mustWait) return;
      this.#preparing.set(key, { found, commit: yield* this.#prepare(key, found) });
    } catch (error) {
      this.#onFailure(key, error);
    } finally {
      // Even after an error, because other objects may be waiting for this one.
      if (!this.#isPrepared(key)) this.#preparing.delete(key);
      this.scheduleFlush();
    }
  }

  *#prepare(key: string, found: IndexedEndpoint | undefined): Steps<() => Set<string>> {
    const { challenges } = this.#options;
    const screened = challenges && (yield* challenges.prepare(key, found, this.#index));
    const commit = yield* this.#index.prepare(key, (screened ?? found)?.source);
    return () => {
      screened?.commit();
      return commit();
    };
  }

  /** Adds an object's change to `changes`. @returns the work done, in records */
  #indexObject(
    key: string,
    changes: Map<string, ObjectChange>,
    { found, commit }: ObjectState = { found: this.#options.read(key) },
  ): number {
    if (this.#preparing.delete(key)) this.#slices.cancel(key);
    this.#names.forget(key);
    if (commit === undefined) this.#options.memory?.update(key);
    const change = new ObjectChange(key, this.#index, commit ?? finish(this.#prepare(key, found)));
    changes.set(key, changes.get(key)?.extend(change) ?? change);
    if (found === undefined) this.#options.onDeleted(key);
    else this.#options.onIndexed(found.source);
    return Math.max(1, sizeOf(found), change.names.size);
  }

  #waitsForMemory(key: string): boolean {
    if (this.#options.memory?.mustWait(key) !== true) return false;
    this.#waitingForMemory.add(key);
    this.#scheduleRetry();
    return true;
  }

  /** Keeps an internal error with one object from dropping the other changes of its batch. */
  #guard<T>(key: string, work: () => T): T | undefined {
    try {
      return work();
    } catch (error) {
      this.#onFailure(key, error);
      return undefined;
    }
  }

  #onFailure(key: string, error: unknown): void {
    this.#runtime.log.error("failed to index a DNSEndpoint; its previous records are still served", {
      dnsEndpoint: key,
      error,
    });
    this.#failed.add(key);
    this.#scheduleRetry();
  }

  /** The flush also finds a removal that is overdue because the next owners of its names wait for its memory. */
  #scheduleRetry(): void {
    if (this.#isRetryScheduled) return;
    this.#isRetryScheduled = true;
    this.#options.tasks.start("retry zone updates", async (signal) => {
      await this.#runtime.clock.sleep(retryMs, signal);
      this.#isRetryScheduled = false;
      for (const key of this.#failed) this.enqueue(key);
      this.#failed.clear();
      this.scheduleFlush();
      const [dnsEndpoint] = this.#waitingForMemory;
      if (dnsEndpoint === undefined) return;
      this.#runtime.log.info("DNSEndpoints are waiting for the memory of removed records", {
        dnsEndpoint,
        count: this.#waitingForMemory.size,
      });
      this.#scheduleRetry();
    });
  }
}

function namesOf(changes: readonly ObjectChange[]): ReadonlySet<string> {
  return changes.length === 1 ? changes[0]!.names : new Set(changes.flatMap(({ names }) => [...names]));
}

/** The number of an object's records. An ACME challenge, or a record with many targets, much text or a deep name, counts as several. */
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
      dnsName.startsWith(challengePrefix) ? 5 : 0,
    );
    // No caller distinguishes larger sizes.
    if (size > unslicedRecordsMax) break;
  }
  return size;
}
