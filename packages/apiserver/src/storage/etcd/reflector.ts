import { type Clock, type Logger, messageOf } from "@meridian/runtime";
import { chooseCompaction, type RetentionPolicy } from "../retention.ts";
import { StorageError, type StorageEvent } from "../storage.ts";
import { WatchCache } from "../watch-cache.ts";
import type { EtcdClient, EtcdWatch } from "./etcd-client.ts";
import { Keyspace } from "./keyspace.ts";
import { deleteEvent, type WatchResponse } from "./messages.ts";
import { canResume, loadTree, oldestRevision } from "./snapshot.ts";

/** The delay between attempts to reach etcd, and between requests for a progress notification. */
export const retryMs = 100;

export interface ReflectorParts {
  readonly clock: Clock;
  readonly log: Logger;
  readonly client: EtcdClient;
  readonly retention: RetentionPolicy;
}

interface Loaded {
  readonly keyspace: Keyspace;
  readonly cache: WatchCache;
}

interface Waiter {
  readonly etcdRevision: number;
  readonly deadlineMs: number;
  readonly resolve: (reached: boolean) => void;
}

/**
 * Keeps a watch cache equal to etcd, with one watch on the whole keyspace. Only this watch changes the cache, so every
 * server applies all writes, including its own, in the same order.
 *
 * A broken watch resumes from the cache's revision. If that is impossible, the cache is reloaded and its watchers fail
 * with `Compacted`.
 */
export class Reflector implements AsyncDisposable {
  readonly #parts: ReflectorParts;
  readonly #stopping = new AbortController();
  readonly #stopped: Promise<void>;
  readonly #waiters = new Set<Waiter>();
  #loaded: Loaded;
  /** Set while the cache is known to match etcd's history and is receiving its changes. */
  #watch: EtcdWatch | undefined;
  #failure: string | undefined;
  #stopPolling: (() => void) | undefined;

  /** Loads the state of `revisionsMin` revisions ago, so that clients of another server can resume their watches here. */
  static async start(parts: ReflectorParts): Promise<Reflector> {
    return new Reflector(parts, await load(parts.client, parts.retention.revisionsMin));
  }

  private constructor(parts: ReflectorParts, loaded: Loaded) {
    this.#parts = parts;
    this.#loaded = loaded;
    this.#stopped = this.#run();
  }

  get keyspace(): Keyspace {
    return this.#loaded.keyspace;
  }

  get cache(): WatchCache {
    return this.#loaded.cache;
  }

  /** Why the watch is broken, if it is. */
  get failure(): string | undefined {
    return this.#failure;
  }

  /** Waits until the watch is running and has reached an etcd revision. Returns false at the deadline. */
  async reach(etcdRevision: number, deadlineMs: number): Promise<boolean> {
    if (this.#hasReached(etcdRevision)) return true;
    if (this.#stopping.signal.aborted || this.#parts.clock.monotonicMs() >= deadlineMs) return false;
    return new Promise((resolve) => {
      this.#waiters.add({ etcdRevision, deadlineMs, resolve });
      this.#stopPolling ??= this.#parts.clock.after(retryMs, () => this.#poll());
    });
  }

  /** Needed to reach a revision that changed another prefix, because the watch has no event for it. */
  requestProgress(): void {
    this.#watch?.requestProgress();
  }

  /** Applies the retention policy to the cache. */
  trim(): void {
    const { clock, retention } = this.#parts;
    const revision = chooseCompaction(this.cache.history, retention, clock.monotonicMs());
    if (revision !== undefined) this.cache.compact(revision);
  }

  /** Also closes the client. */
  async [Symbol.asyncDispose](): Promise<void> {
    this.#stopping.abort();
    this.#parts.client[Symbol.dispose]();
    this.#stopPolling?.();
    for (const waiter of this.#waiters) waiter.resolve(false);
    await this.#stopped;
    this.cache.hub.endAll();
  }

  async #run(): Promise<void> {
    const { client, clock, log } = this.#parts;
    const { signal } = this.#stopping;
    for (let failures = 0; !signal.aborted; failures++) {
      try {
        if (failures > 0) await this.#recover();
        const { keyspace, cache } = this.#loaded;
        const startRevision = keyspace.etcdRevision(cache.history.newest) + 1;
        const watch = client.watch({ ...keyspace.data, startRevision }, (response) => {
          if (response.created) this.#follow(watch);
          else this.#apply(response);
          this.#wakeWaiters();
        });
        await watch.ended;
      } catch (error) {
        if (signal.aborted) return;
        if (this.#failure === undefined)
          log.warn("lost the watch on etcd; retrying", { error: messageOf(error) });
        this.#watch = undefined;
        this.#failure = messageOf(error);
        await clock.sleep(retryMs, signal).catch(() => {});
      }
    }
  }

  async #recover(): Promise<void> {
    const { client, log } = this.#parts;
    // This has a short timeout, so it skips a member that hangs.
    await client.revision();
    if (await canResume(client, this.keyspace, this.cache)) return;
    const before = this.cache.history.newest;
    this.#replace(await load(client, 0));
    log.warn("reloaded the watch cache, because etcd was compacted or restored; clients will list again", {
      fromRevision: before,
      toRevision: this.cache.history.newest,
    });
  }

  #follow(watch: EtcdWatch): void {
    if (this.#failure !== undefined) this.#parts.log.info("resumed the watch on etcd");
    this.#watch = watch;
    this.#failure = undefined;
    if (this.#waiters.size > 0) watch.requestProgress();
  }

  #apply(response: WatchResponse): void {
    const { keyspace, cache } = this.#loaded;
    if (response.events.length === 0)
      return cache.history.advance(keyspace.revision(response.header.revision));

    let { tree } = cache;
    const events = response.events.map(({ type, kv }): StorageEvent => {
      const record = keyspace.record(kv);
      const { key, modRevision: revision } = record;
      const previous = tree.get(key);
      if (type !== deleteEvent) {
        tree = tree.with(record);
        return { type: "put", revision, record, previous };
      }
      if (previous === undefined) throw new Error(`revision ${revision} deletes the unknown key ${key}`);
      tree = tree.without(key);
      return { type: "delete", revision, key, previous };
    });
    if (events.some(({ revision }, index) => revision === events[index - 1]?.revision)) {
      // Another program changed several keys at once. A client could not resume between such events.
      this.#replace({ keyspace, cache: new WatchCache(events.at(-1)!.revision, tree) });
      return;
    }
    cache.publish(events, tree, this.#parts.clock.monotonicMs());
    this.trim();
  }

  #replace(loaded: Loaded): void {
    const { hub } = this.cache;
    this.#loaded = loaded;
    hub.expireAll();
  }

  #hasReached(etcdRevision: number): boolean {
    return this.#watch !== undefined && this.cache.history.newest >= this.keyspace.revision(etcdRevision);
  }

  #wakeWaiters(): void {
    const now = this.#parts.clock.monotonicMs();
    for (const waiter of this.#waiters) {
      const reached = this.#hasReached(waiter.etcdRevision);
      if (!reached && now < waiter.deadlineMs) continue;
      this.#waiters.delete(waiter);
      waiter.resolve(reached);
    }
  }

  #poll(): void {
    this.#stopPolling = undefined;
    this.#wakeWaiters();
    if (this.#waiters.size === 0) return;
    this.requestProgress();
    this.#stopPolling = this.#parts.clock.after(retryMs, () => this.#poll());
  }
}

/** Loads the state as it was at most `revisionsBack` revisions ago. */
async function load(client: EtcdClient, revisionsBack: number): Promise<Loaded> {
  const keyspace = await Keyspace.claim(client);
  if (keyspace.marker.migration?.complete === false) {
    throw new StorageError(
      "PrefixInUse",
      `the migration to the etcd prefix ${keyspace.prefix}/ is unfinished; run "meridian apiserver migrate" again`,
    );
  }
  const to = await client.revision();
  const from = Math.max(keyspace.markerRevision, to - revisionsBack);
  const revision = await oldestRevision(client, keyspace, { from, to });
  const tree = await loadTree(client, keyspace, revision);
  return { keyspace, cache: new WatchCache(keyspace.revision(revision), tree) };
}
