import { EventEmitter } from "node:events";
import {
  Controller,
  createOrUpdate,
  withDesired,
  type CollectionClient,
  type KubeClient,
} from "@meridian/controller";
import { configMapType, deepEqual, utf8Length, type ConfigMap } from "@meridian/kube";
import type { Runtime } from "@meridian/runtime";
import { ConfigMapWatcher } from "../cache/config-map-watcher.ts";
import type { Leadership } from "../replicas/leadership.ts";
import { entriesBytesMax, fitEntries } from "../resources/fit-entries.ts";
import { parseJson } from "../resources/stored-json.ts";
import { TokenBucket } from "../tasks/token-bucket.ts";
import { textHash } from "../text/text-hash.ts";
import {
  parseStandingConfigMap,
  savedAtOf,
  standingConfigMap,
  standingLabel,
  withSavedAt,
  type StandingContent,
} from "./standing-config-map.ts";
import { storedSchemas, type StoredKinds } from "./stored-standing.ts";

export interface StandingStoreOptions {
  readonly client: CollectionClient & Pick<KubeClient, "get" | "create" | "update">;
  readonly namespace: string;
  readonly leadership: Leadership;
}

type Kind = keyof StoredKinds;

/** One ConfigMap. Entries are JSON text by key, which is compact and cheap to compare. */
interface Shard {
  readonly entries: Map<string, string>;
  /** The entries that have been read since they last changed. `undefined` for an invalid one. */
  readonly parsed: Map<string, unknown>;
  /** The entries as the API server last had them. */
  stored: ReadonlyMap<string, string>;
  resourceVersion?: string | undefined;
  /** The version that this replica's last write left. */
  writtenVersion?: string | undefined;
  /** When `stored` was written; see `savedAtOf`. */
  savedAt: number;
  /** Whether the ConfigMap has been replaced by a copy that is older than `stored`. */
  isRolledBack?: boolean;
  /** Set by `saveWithoutLeader` until the next write. */
  isForced?: boolean;
  /** Whether `stored` omits hosts that do not fit. */
  isFull?: boolean;
  /** Whether this replica has logged that the ConfigMap is full. */
  hasWarned?: boolean;
  /** When each entry that may differ from the stored one first did, in monotonic milliseconds. */
  readonly unsavedSinceMs: Map<string, number>;
  /** For hosts whose stored phase this replica has not reached: when it adopts the entry anyway, in monotonic milliseconds. */
  readonly adoptAtMs: Map<string, number>;
  /** The keys for which `isOverruled` holds. */
  readonly overruled: Set<string>;
}

/** Enough for 10,000 hosts, and keeps each write small. */
const shardCount = 16;
const shardNames = Array.from({ length: shardCount }, (_, index) => `meridian-standing-${index}`);
/** A leader that is alive has stored the same change by then, unless it saw none. */
const leaderLagMs = 2_000;
/**
 * How far this replica's informers may lag behind the leader's. If it adopted a host's recovery before it saw the host healthy, it would
 * publish a failure and a new wait, which can end another cluster's failback delay.
 */
const informerLagMs = 500;
/** Limits the writes if something keeps overwriting a ConfigMap, such as a second operator without leader election. */
const repairLimit = { burst: 4 * shardCount, refillMs: 5_000 };
/** A leader that has not renewed its Lease for this long has stepped down. */
const leaderLostMs = 10_000;

/**
 * Keeps this cluster's standing in the ConfigMaps `meridian-standing-*`, and makes its replicas agree on it.
 *
 * Every replica changes entries in memory at once, so that no answer waits for the API server. Only the leader writes
 * them. The other replicas adopt what it writes, and undo their own changes if a live leader does not make them too.
 * They write only to undo the restore of an older copy, or through `saveWithoutLeader`.
 */
export class StandingStore extends EventEmitter<{ adopt: [kind: Kind, name: string] }> {
  readonly #runtime: Pick<Runtime, "clock" | "log" | "random">;
  readonly #options: StandingStoreOptions;
  readonly #watcher: ConfigMapWatcher;
  readonly #writer: Controller;
  readonly #repairs: TokenBucket;
  readonly #shards = new Map<string, Shard>();
  /** The hosts of a Gslb are planned in a row and mostly have equal entries, which can then share their memory. */
  #lastEncoded = "";
  #lastParsed: { readonly kind: Kind; readonly text: string; readonly value: unknown } | undefined;
  #isLoaded = false;

  constructor(runtime: Pick<Runtime, "clock" | "log" | "random">, options: StandingStoreOptions) {
    super();
    this.#runtime = runtime;
    this.#options = options;
    this.#watcher = new ConfigMapWatcher(runtime, { ...options, selector: { labelSelector: standingLabel } });
    this.#repairs = new TokenBucket(runtime.clock, repairLimit);
    this.#writer = new Controller(runtime, {
      name: "standing",
      retryMsMax: 15_000,
      reconcile: (name, signal) => this.#write(name, signal),
    });
    this.#watcher.on("change", () => this.#read());
    options.leadership.on("elected", () => {
      for (const [name, shard] of this.#shards) {
        this.#adoptDue(shard, Infinity);
        if (shard.unsavedSinceMs.size > 0) this.#writer.enqueue(name);
      }
    });
  }

  /** Resolves once the stored entries have been read, or RBAC has forbidden it. */
  get loaded(): Promise<void> {
    return this.#watcher.loaded;
  }

  async run(signal: AbortSignal): Promise<void> {
    await Promise.all([this.#watcher.run(signal), this.#writer.run(signal)]);
  }

  /** For shutdown: resolves when no write is pending. */
  drain(): Promise<void> {
    return this.#writer.idle();
  }

  get<K extends Kind>(kind: K, name: string): StoredKinds[K] | undefined {
    const key = `${kind}/${name}`;
    const shard = this.#shards.get(shardName(key));
    const text = shard?.entries.get(key);
    if (shard === undefined || text === undefined) return undefined;
    if (!shard.parsed.has(key)) shard.parsed.set(key, this.#parse(kind, text));
    return shard.parsed.get(key) as StoredKinds[K] | undefined;
  }

  /** Whether this replica's change of a stored entry was undone, and the leader is still alive and has not changed the entry since. */
  isOverruled(kind: Kind, name: string): boolean {
    const key = `${kind}/${name}`;
    return this.#shards.get(shardName(key))?.overruled.has(key) === true;
  }

  names(kind: Kind): readonly string[] {
    const keys = [...this.#shards.values()].flatMap(({ entries }) => [...entries.keys()]);
    return keys.flatMap((key) => (key.startsWith(`${kind}/`) ? [key.slice(kind.length + 1)] : []));
  }

  /** Sets an entry, or deletes it if the value is `undefined`. */
  set<K extends Kind>(kind: K, name: string, value: StoredKinds[K] | undefined): void {
    const key = `${kind}/${name}`;
    const text = value && this.#encode(value);
    if (text === this.#shards.get(shardName(key))?.entries.get(key)) return;
    const shard = this.#shard(shardName(key));
    const { unsavedSinceMs } = shard;
    setEntry(shard, key, text);
    // Otherwise the keys of deleted hosts would accumulate while writes fail.
    if (text === undefined && !shard.stored.has(key)) unsavedSinceMs.delete(key);
    else if (!unsavedSinceMs.has(key)) unsavedSinceMs.set(key, this.#runtime.clock.monotonicMs());
    if (shard.adoptAtMs.has(key) && !phasesDiffer(shard, key)) this.#adopt(shard, key);
    this.#writer.enqueue(shardName(key));
  }

  /**
   * Writes an entry even if this replica is not the leader. It is only for when there is none: after a crash, the dead
   * leader's Lease has to expire first, and the last replica to shut down has already released its own. It has no
   * effect while leadership is suspended, because the entries may be older than the stored ones.
   */
  saveWithoutLeader(kind: Kind, name: string): void {
    if (!this.#options.leadership.isSuspended) this.#shard(shardName(`${kind}/${name}`)).isForced = true;
  }

  /** Adopts the leader's changes that are due, and undoes this replica's own if the leader has not made them in time. Call it periodically. */
  followLeader(): void {
    const { leadership } = this.#options;
    const seenAtMs = leadership.otherLeaderSeenAtMs ?? -Infinity;
    const isLeaderLost = seenAtMs < this.#runtime.clock.monotonicMs() - leaderLostMs;
    for (const [name, shard] of this.#shards) {
      this.#adoptDue(shard, this.#runtime.clock.monotonicMs());
      // A leader that cannot store its changes may well have made the same ones.
      const checkedUntilMs = leadership.isUnsavedByLeader(name) ? -Infinity : seenAtMs - leaderLagMs;
      for (const [key, sinceMs] of [...shard.unsavedSinceMs]) {
        if (sinceMs >= checkedUntilMs || mayBeOmitted(shard, key) || shard.adoptAtMs.has(key)) continue;
        // Only a change of the stored entry removes the key again, so a deleted host would keep it forever.
        if (shard.stored.has(key)) shard.overruled.add(key);
        this.#adopt(shard, key);
      }
      if (!isLeaderLost) continue;
      for (const key of shard.overruled) {
        shard.overruled.delete(key);
        this.#emitAdopt(key);
      }
    }
  }

  /** Returns the previous string if it is equal. */
  #encode(value: unknown): string {
    const text = JSON.stringify(value);
    if (text !== this.#lastEncoded) this.#lastEncoded = text;
    return this.#lastEncoded;
  }

  #parse<K extends Kind>(kind: K, text: string): unknown {
    if (this.#lastParsed?.kind !== kind || this.#lastParsed.text !== text)
      this.#lastParsed = { kind, text, value: parseJson(text, storedSchemas[kind]) };
    return this.#lastParsed.value;
  }

  #read(): void {
    const versions = new Map(
      [...this.#watcher.metadata].map(({ name = "", resourceVersion }) => [name, resourceVersion]),
    );
    for (const [name, shard] of this.#shards) {
      if (versions.has(name) || shard.resourceVersion === undefined) continue;
      // The ConfigMap was deleted, so the leader restores it.
      shard.resourceVersion = undefined;
      this.#writer.enqueue(name);
    }
    // A user's copy of a ConfigMap has the label too.
    for (const [name, resourceVersion] of versions)
      if (shardNames.includes(name)) this.#readShard(name, resourceVersion);
    this.#isLoaded = true;
  }

  #readShard(name: string, resourceVersion: string | undefined): void {
    const shard = this.#shard(name);
    if (shard.resourceVersion === resourceVersion) return;
    shard.resourceVersion = resourceVersion;
    // The leader's memory is newer than any event.
    if (this.#isLoaded && this.#options.leadership.isLeading) return this.#repair(name, shard);
    const object = this.#watcher.get(name);
    const savedAt = savedAtOf(object);
    // After a restore, the leader may be gone, or may see the older copy much later.
    shard.isRolledBack = savedAt > 0 && savedAt < shard.savedAt;
    if (shard.isRolledBack) return this.#enqueueRepair(name);
    const content = parseStandingConfigMap(object, (value) => this.#encode(value));
    if (typeof content === "string")
      return this.#runtime.log.warn("ignoring the stored standing", {
        configMap: name,
        problem: content,
      });
    const before = shard.stored;
    shard.stored = content.entries;
    shard.isFull = content.isFull;
    shard.savedAt = savedAt;
    for (const key of new Set([...before.keys(), ...shard.stored.keys()])) {
      if (before.get(key) === shard.stored.get(key)) continue;
      shard.overruled.delete(key);
      const nowMs = this.#runtime.clock.monotonicMs();
      if (mayBeOmitted(shard, key)) {
        shard.unsavedSinceMs.set(key, nowMs);
        shard.adoptAtMs.delete(key);
      } else if (this.#isLoaded && phasesDiffer(shard, key)) shard.adoptAtMs.set(key, nowMs + informerLagMs);
      else this.#adopt(shard, key);
    }
  }

  /** Undoes another writer's change, such as a restored backup, which the other replicas would adopt. */
  #repair(name: string, shard: Shard): void {
    // During a write, an event can be its result. `#write` checks again.
    if (shard.resourceVersion === shard.writtenVersion || this.#options.leadership.unsaved.has(name)) return;
    this.#enqueueRepair(name);
  }

  #enqueueRepair(name: string): void {
    this.#writer.enqueueAfter(name, this.#repairs.take() ? 0 : repairLimit.refillMs);
  }

  #adoptDue(shard: Shard, nowMs: number): void {
    for (const [key, atMs] of shard.adoptAtMs) if (atMs <= nowMs) this.#adopt(shard, key);
  }

  #adopt(shard: Shard, key: string): void {
    const { entries, stored, unsavedSinceMs } = shard;
    unsavedSinceMs.delete(key);
    shard.adoptAtMs.delete(key);
    if (entries.get(key) === stored.get(key)) return;
    setEntry(shard, key, stored.get(key));
    this.#emitAdopt(key);
  }

  #emitAdopt(key: string): void {
    const [kind, name = ""] = key.split("/");
    this.emit("adopt", kind as Kind, name);
  }

  async #write(name: string, signal: AbortSignal): Promise<void> {
    const { leadership } = this.#options;
    const shard = this.#shard(name);
    if (!leadership.isLeading && shard.isForced !== true) {
      leadership.unsaved.delete(name);
      return shard.isRolledBack === true ? this.#writeBack(name, shard, signal) : undefined;
    }
    leadership.unsaved.add(name);
    shard.isForced = false;
    this.#adoptDue(shard, Infinity);
    const written = new Map(shard.entries);
    const omitted = omittedKeys(shard);
    for (const key of omitted) written.delete(key);
    const isFull = omitted.length > 0;
    if (isFull && shard.hasWarned !== true)
      this.#runtime.log.warn(
        "a ConfigMap has reached 1 MiB, so a restart would lose the standing of the largest hosts; give those hosts fewer addresses at the peers",
        { configMap: name, hosts: omitted.length, largest: omitted.at(-1)!.slice("host/".length) },
      );
    shard.hasWarned = isFull;
    const watchedVersion = shard.resourceVersion;
    const object = await this.#save(name, { entries: written, isFull }, signal);
    shard.savedAt = savedAtOf(object);
    shard.isRolledBack = false;
    shard.writtenVersion = object.metadata.resourceVersion;
    leadership.unsaved.delete(name);
    if (shard.resourceVersion !== watchedVersion) this.#repair(name, shard);
    shard.stored = written;
    shard.isFull = isFull;
    for (const key of shard.unsavedSinceMs.keys())
      if (shard.entries.get(key) === written.get(key)) shard.unsavedSinceMs.delete(key);
    // These were deleted during the write.
    for (const key of written.keys())
      if (!shard.entries.has(key)) shard.unsavedSinceMs.set(key, this.#runtime.clock.monotonicMs());
  }

  /** Writes nothing if the ConfigMap has this content already, and its time is not older. */
  async #save(name: string, content: StandingContent, signal: AbortSignal): Promise<ConfigMap> {
    const { client, namespace } = this.#options;
    const { savedAt } = this.#shard(name);
    const next = Math.max(Math.round(this.#runtime.clock.now()), savedAt + 1);
    const desired = withSavedAt(standingConfigMap({ namespace, name }, content), next);
    const mutate = (current: ConfigMap): ConfigMap => {
      const time = savedAtOf(current);
      const isCurrent = time > 0 && time >= savedAt && deepEqual(current.data, desired.data);
      return withSavedAt(withDesired(current, desired), isCurrent ? time : Math.max(next, time + 1));
    };
    return (await createOrUpdate(client, configMapType, { desired, mutate, signal })).object;
  }

  /** Puts back what a follower last read, with its original time, so that it never replaces a write with a later time. */
  async #writeBack(name: string, shard: Shard, signal: AbortSignal): Promise<void> {
    const { client, namespace } = this.#options;
    const { stored: entries, isFull = false, savedAt } = shard;
    const desired = withSavedAt(standingConfigMap({ namespace, name }, { entries, isFull }), savedAt);
    const mutate = (current: ConfigMap): ConfigMap =>
      savedAtOf(current) < savedAt ? withDesired(current, desired) : current;
    await createOrUpdate(client, configMapType, { desired, mutate, signal });
  }

  #shard(name: string): Shard {
    const shard = this.#shards.get(name) ?? {
      entries: new Map(),
      parsed: new Map(),
      stored: new Map(),
      savedAt: 0,
      unsavedSinceMs: new Map(),
      adoptAtMs: new Map(),
      overruled: new Set(),
    };
    this.#shards.set(name, shard);
    return shard;
  }
}

function shardName(key: string): string {
  return shardNames[textHash(key) % shardCount]!;
}

function setEntry({ entries, parsed }: Shard, key: string, text: string | undefined): void {
  parsed.delete(key);
  if (text === undefined) entries.delete(key);
  else entries.set(key, text);
}

/** The hosts that do not fit in the ConfigMap, smallest first. The entries of zones are always stored. */
function omittedKeys({ entries }: Shard): readonly string[] {
  const bytesOf = (key: string): number =>
    utf8Length(`${JSON.stringify(key)}:,`) + utf8Length(entries.get(key)!);
  const hosts: string[] = [];
  let freeBytes = entriesBytesMax;
  for (const key of entries.keys())
    if (key.startsWith("host/")) hosts.push(key);
    else freeBytes -= bytesOf(key);
  return fitEntries(hosts.sort(), { bytesOf, bytesMax: freeBytes }).omitted;
}

/** A host that a full ConfigMap lacks has not necessarily been deleted, so each replica keeps its own entry. */
function mayBeOmitted({ isFull = false, stored, entries }: Shard, key: string): boolean {
  return isFull && key.startsWith("host/") && entries.has(key) && !stored.has(key);
}

/** Whether this replica and the stored entry disagree about this cluster's phase for a host. */
function phasesDiffer({ entries, stored }: Shard, key: string): boolean {
  if (!key.startsWith("host/") || entries.get(key) === stored.get(key)) return false;
  // The stored entry has not been validated.
  const phaseIn = (text = "null"): unknown =>
    (JSON.parse(text) as Partial<StoredKinds["host"]> | null)?.own?.phase;
  return phaseIn(entries.get(key)) !== phaseIn(stored.get(key));
}
