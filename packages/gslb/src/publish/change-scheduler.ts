import type { Runtime } from "@meridian/runtime";
import { backgroundClock } from "@meridian/runtime/internal";
import { challengePrefix } from "../decide/acme-challenge.ts";
import { labelCount } from "../resources/record-cost.ts";
import { namespaceOf } from "../tasks/namespace-of.ts";
import { SlicedWork } from "../tasks/sliced-work.ts";
import { finish, type Steps } from "../tasks/steps.ts";
import type { TaskScope } from "../tasks/task-scope.ts";
import type { IndexedEndpoint } from "./indexed-endpoint.ts";
import { LatestNames } from "./latest-names.ts";
import { MemoryQueue, type MemoryUse } from "./memory-queue.ts";
import { ObjectChange } from "./object-change.ts";
import type { RecordSource } from "./record-claims.ts";
import type { RecordIndex } from "./record-index.ts";
import { expandedBytes } from "./record-size.ts";
import { UnindexedStates } from "./unindexed-states.ts";
import { UpdateQueue } from "./update-queue.ts";
import { ZoneBuilds, type ZoneBuildsOptions } from "./zone-builds.ts";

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
/** The delay before an object or a name is tried again after an internal error. */
const retryMs = 5_000;

/** One state of an object, compared with the index. It omits the decoded object, which can be much larger than what is served. */
interface PreparedState {
  readonly source: RecordSource | undefined;
  /** Indexes the state, and returns the changed names. */
  readonly commit: () => Set<string>;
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
  readonly #preparing = new Map<string, PreparedState | undefined>();
  /** The stored records that have memory reserved and wait for their first slice. This saves decoding them again. */
  readonly #reserved = new Map<string, IndexedEndpoint>();
  readonly #memory: MemoryQueue;
  readonly #retries = new Set<string>();
  readonly #retriedNames: string[] = [];
  readonly #names: LatestNames;
  readonly #builds: ZoneBuilds;
  /** The work since the last pause: the records of queued objects, and the time for all changes. */
  #used = { records: 0, ms: 0 };
  #isPaused = false;
  #isScheduled = false;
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
    this.#memory = new MemoryQueue(runtime.log, {
      memory: options.memory,
      isBusy: (key) => this.#isBusy(key),
      isPending: (key) => this.#builds.isPending(key),
      isAwaited: (key) => this.#builds.isAwaited(key),
      onReserved: (key) => this.#queue.add(key),
    });
  }

  /** Call it when the zones are served. Until then, changes are applied without batches or slices. */
  open(): void {
    this.#isOpen = true;
    this.#options.tasks.start("build large changes", (signal) => this.#slices.run(signal));
  }

  /** Marks a DNSEndpoint as possibly changed. Changes are applied together in a microtask. */
  touch(key: string): void {
    this.#reserved.delete(key);
    this.#names.forget(key);
    this.#dirtyObjects.add(key);
    this.scheduleFlush();
  }

  /**
   * Like `touch`, for a DNSEndpoint that no failover depends on. Many such changes are applied in batches, with
   * namespaces taking turns. An object's hosts change in one zone update, so that no client sees a part of a change.
   */
  enqueue(key: string): void {
    this.#reserved.delete(key);
    this.#queue.add(key);
    this.scheduleFlush();
  }

  /** Builds a name again after a delay. Call it if its build has failed. */
  retryName(name: string): void {
    this.#retry(`name ${name}`, () => this.#retriedNames.push(name));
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
      } else if (this.#queue.isEmpty && this.#prepared().length === 0) return;
      this.scheduleFlush();
    });
  }

  /** Applies all marked and queued changes immediately, except those that must wait for memory. */
  flush(): void {
    for (const key of [...this.#preparing.keys(), ...this.#memory.keys]) this.#dirtyObjects.add(key);
    do this.#applyBatch({ isFlush: true });
    while (!this.#queue.isEmpty);
    this.#used = { records: 0, ms: 0 };
    if (this.#memory.keys.length > 0) this.scheduleFlush();
  }

  /** Builds all indexed changes at once. If any waits for another, all other changes are indexed and built too. */
  finishSlices(): void {
    if (this.#builds.isWaiting) this.flush();
    else this.#builds.finish([], new Set());
  }

  get #isBatchFull(): boolean {
    return this.#used.records >= batchRecordsMax || this.#used.ms >= batchMsMax;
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
    this.#memory.update();
    enqueueStale();
    // A prepared state is applied even if there is a newer one, or an object that keeps changing would never be served.
    for (const [key, state] of this.#prepared()) {
      // A Gslb's plan may be a failover, so it does not wait. Peer-only hosts do, because they are not built in slices.
      if (state.source?.isOwn === true || !isFull())
        this.#used.records += this.#guard(key, () => this.#commit(key, byKey, state)) ?? 1;
    }
    const take = (key: string): number =>
      this.#guard(key, () =>
        isUnsliced ? this.#indexUnsliced(key, byKey) : this.#indexOrDefer(key, byKey),
      ) ?? 1;
    for (const key of dirty) take(key);
    while (!isFull()) {
      const key = this.#queue.take()?.key;
      if (key === undefined) break;
      this.#names.forget(key);
      this.#used.records += take(key);
      // Read its names now, or a later removal would read those of many large objects in one step.
      if (this.#dirtyObjects.has(key)) this.#names.of(key);
      if (!isFlush && clock.monotonicMs() - startedMs >= batchMsMax) break;
    }
    for (const key of byKey.keys()) if (!this.#dirtyObjects.has(key)) this.#names.forget(key);
    const changes = [...byKey.values()];
    const otherNames = new Set(challenges?.update(this.#index, namesOf(changes)));
    for (const name of this.#retriedNames.splice(0)) otherNames.add(name);
    enqueueStale();
    if (isUnsliced) this.#builds.finish(changes, otherNames);
    else {
      const unindexed = [...this.#preparing.keys(), ...this.#dirtyObjects, ...this.#memory.awaitable];
      this.#builds.add(
        changes,
        otherNames,
        new UnindexedStates(unindexed, { index: this.#index, names: this.#names }),
      );
    }
    if (!isFlush) this.#memory.update();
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
  #prepared(): readonly (readonly [string, PreparedState])[] {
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

  /** Like `#indexUnsliced`, but a large object is prepared in slices, after its previous change has been served. */
  #indexOrDefer(key: string, changes: Map<string, ObjectChange>): number {
    if (this.#isBusy(key) || changes.has(key)) {
      this.#dirtyObjects.add(key);
      return 1;
    }
    const found = this.#options.read(key);
    if (this.#memory.tryReserve(key)) {
      if (Math.max(sizeOf(found?.source), this.#index.sizeOf(key)) <= unslicedRecordsMax)
        return this.#commit(key, changes, finish(this.#prepare(key, found)));
      this.#preparing.set(key, undefined);
      if (found !== undefined && !isPlanned(found.source)) this.#reserved.set(key, found);
      this.#slices.start(key, this.#prepareInSlices(key));
    }
    if (!isPlanned(found?.source)) this.#names.set(key, found);
    return 1;
  }

  *#prepareInSlices(key: string): Steps {
    try {
      const found = this.#reserved.get(key) ?? this.#options.read(key);
      const isReserved = this.#reserved.delete(key) || this.#memory.tryReserve(key);
      if (isReserved) this.#preparing.set(key, yield* this.#prepare(key, found));
    } catch (error) {
      this.#onFailure(key, error);
    } finally {
      // Even after an error, because other objects may be waiting for this one.
      if (!this.#isPrepared(key)) this.#preparing.delete(key);
      this.scheduleFlush();
    }
  }

  *#prepare(key: string, found: IndexedEndpoint | undefined): Steps<PreparedState> {
    const { challenges } = this.#options;
    const screened = challenges && (yield* challenges.prepare(key, found, this.#index));
    const commit = yield* this.#index.prepare(key, (screened ?? found)?.source);
    const commitChallenges = screened?.commit;
    return {
      source: found?.source,
      commit() {
        commitChallenges?.();
        return commit();
      },
    };
  }

  #indexUnsliced(key: string, changes: Map<string, ObjectChange>): number {
    const found = this.#options.read(key);
    // Before the zones are served, nothing may be left out. Later, any object may be taking over names.
    if (!this.#isOpen) this.#memory.reserve(key);
    else if (!this.#memory.tryReserve(key, true)) return 1;
    return this.#commit(key, changes, finish(this.#prepare(key, found)));
  }

  /** Adds an object's change to `changes`. @returns the work done, in records */
  #commit(key: string, changes: Map<string, ObjectChange>, { source, commit }: PreparedState): number {
    this.#reserved.delete(key);
    if (this.#preparing.delete(key)) this.#slices.cancel(key);
    const change = new ObjectChange(key, this.#index, commit);
    changes.set(key, changes.get(key)?.extend(change) ?? change);
    if (source === undefined) this.#options.onDeleted(key);
    else this.#options.onIndexed(source);
    return Math.max(1, sizeOf(source), change.names.size);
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
    this.#memory.delete(key);
    this.#retry(`object ${key}`, () => this.#queue.add(key));
  }

  /** Schedules at most one retry per `id`. */
  #retry(id: string, mark: () => void): void {
    if (this.#retries.has(id)) return;
    this.#retries.add(id);
    this.#options.tasks.start("retry a zone update", async (signal) => {
      await this.#runtime.clock.sleep(retryMs, signal);
      this.#retries.delete(id);
      mark();
      this.scheduleFlush();
    });
  }
}

function isPlanned(source: RecordSource | undefined): boolean {
  return source?.isOwn === true || source?.isPeerOnly === true;
}

function namesOf(changes: readonly ObjectChange[]): ReadonlySet<string> {
  return changes.length === 1 ? changes[0]!.names : new Set(changes.flatMap(({ names }) => [...names]));
}

/** The number of an object's records. An ACME challenge, or a record with many targets, much text or a deep name, counts as several. */
function sizeOf(source: RecordSource | undefined): number {
  const records = source?.records ?? [];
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
