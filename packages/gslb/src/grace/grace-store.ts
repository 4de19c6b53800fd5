import { absentIfNotFound, type EventRecorder, type KubeClient } from "@meridian/controller";
import { configMapType, deepEqual, objectKey, utf8Length, type ConfigMap } from "@meridian/kube";
import type { Runtime } from "@meridian/runtime";
import type { ConfigMapWatcher } from "../cache/config-map-watcher.ts";
import {
  graceData,
  graceLabel,
  graceShardBytesMax,
  parseGraceRecords,
  type GraceRecord,
} from "../cache/grace-record.ts";
import type { GslbsWithGrace } from "../cache/gslbs-with-grace.ts";
import type { Leadership } from "../replicas/leadership.ts";
import { fitEntries } from "../resources/fit-entries.ts";
import { RetryingWriter } from "../tasks/retrying-writer.ts";
import { textHash } from "../text/text-hash.ts";

export interface GraceStoreOptions {
  readonly client: Pick<KubeClient, "create" | "update" | "delete">;
  readonly namespace: string;
  readonly gslbs: GslbsWithGrace;
  /** Selects `graceLabel`. */
  readonly watcher: ConfigMapWatcher;
  readonly leadership: Leadership;
  readonly events: Pick<EventRecorder, "record">;
}

const shards = 32;
/** The pause after each write, which batches the changes of many Gslbs. */
const pauseMs = 250;

/**
 * Stores the Gslbs that have a deletion grace period in the ConfigMaps `meridian-grace-N`. They are stored while they still
 * exist, so that a deletion is covered even if no operator runs.
 */
export class GraceStore {
  readonly #runtime: Pick<Runtime, "clock" | "log">;
  readonly #options: GraceStoreOptions;
  readonly #writer: RetryingWriter;
  /** The keys of the Gslbs, by the name of their ConfigMap. */
  readonly #keys = new Map<string, Set<string>>();
  /** The resource version that was last adopted, by the name of the ConfigMap. */
  readonly #adopted = new Map<string, string | undefined>();
  /** The stored records of deleted Gslbs, by ConfigMap name and Gslb key. */
  readonly #deletions = new Map<string, ReadonlyMap<string, GraceRecord>>();
  /** The records that did not fit, and have been reported. */
  readonly #refused = new WeakSet<GraceRecord>();
  readonly #sizes = new WeakMap<GraceRecord, number>();
  #isLoaded = false;

  constructor(runtime: Pick<Runtime, "clock" | "log">, options: GraceStoreOptions) {
    const { gslbs, watcher, leadership } = options;
    this.#runtime = runtime;
    this.#options = options;
    this.#writer = new RetryingWriter(runtime.clock, {
      firstRetryMs: 500,
      retryMsMax: 60_000,
      write: (name, signal) => this.#write(name, signal),
      onFailure: (configMap, error) =>
        runtime.log.warn("failed to store Gslbs for their deletion grace period; retrying", {
          configMap,
          error,
        }),
    });
    gslbs.on("record", (key) => {
      const name = `meridian-grace-${textHash(key) % shards}`;
      const keys = this.#keys.getOrInsertComputed(name, () => new Set<string>());
      if (gslbs.records.has(key)) keys.add(key);
      else keys.delete(key);
      // The ConfigMap may have been read while the Gslb was still in the cache, which made it too early to adopt.
      const deletion = this.#deletions.get(name)?.get(key);
      if (deletion !== undefined && gslbs.records.get(key)?.deletedAt !== undefined)
        gslbs.adopt(deletion, false);
      this.#writer.enqueue(name);
    });
    watcher.on("change", () => this.#adopt());
    leadership.on("resumed", () => this.#reload());
    leadership.on("elected", () => {
      for (const name of [...this.#keys.keys(), ...this.#adopted.keys()]) this.#writer.enqueue(name);
    });
  }

  /** Writes until the signal aborts. */
  run(signal: AbortSignal): Promise<void> {
    return this.#writer.run(signal);
  }

  /** Replaces the snapshot's records of deleted Gslbs with the stored ones, as at a startup. */
  #reload(): void {
    const { gslbs, watcher } = this.#options;
    for (const [name, keys] of this.#keys) {
      const current = watcher.get(name);
      const records = current === undefined ? [] : parseGraceRecords(current);
      if (typeof records === "string") continue;
      const stored = new Map(records.map((record) => [objectKey(record), record]));
      for (const key of [...keys]) {
        const own = gslbs.records.get(key)!;
        if (!deepEqual(own, { ...stored.get(key), deletedAt: own.deletedAt })) gslbs.dropDeleted(key);
      }
    }
    this.#adopted.clear();
    this.#isLoaded = false;
    this.#adopt();
  }

  #adopt(): void {
    const { gslbs, watcher } = this.#options;
    const removed = new Set(this.#adopted.keys());
    for (const { name = "", resourceVersion } of watcher.metadata) {
      removed.delete(name);
      if (!/^meridian-grace-\d+$/.test(name) || this.#adopted.get(name) === resourceVersion) continue;
      this.#adopted.set(name, resourceVersion);
      const records = parseGraceRecords(watcher.get(name)!);
      if (typeof records === "string")
        this.#runtime.log.warn("ignoring unreadable deletion grace periods", {
          configMap: name,
          problem: records,
        });
      else {
        const deleted = records.filter(({ deletedAt }) => deletedAt !== undefined);
        this.#deletions.set(name, new Map(deleted.map((record) => [objectKey(record), record])));
        for (const record of records) gslbs.adopt(record, !this.#isLoaded);
      }
      this.#writer.enqueue(name);
    }
    for (const name of removed) {
      this.#adopted.delete(name);
      this.#deletions.delete(name);
      this.#writer.enqueue(name);
    }
    this.#isLoaded = true;
  }

  /** Writes only over the version that was adopted, so that it never undoes `meridian end-grace`. */
  async #write(name: string, signal: AbortSignal): Promise<void> {
    const { client, namespace, watcher, leadership } = this.#options;
    if (!leadership.isLeading || !this.#isLoaded) return;
    this.#adopt();
    const current = watcher.get(name);
    const records = this.#fitting(name);
    const data = records.length === 0 ? undefined : graceData(records);
    if (deepEqual(data, current?.data) || (current && parseGraceRecords(current) === "newer")) return;
    const metadata = { namespace, name, labels: { [graceLabel]: "true" } };
    if (data === undefined)
      await absentIfNotFound(client.delete(configMapType, { namespace, name }, { signal }));
    else if (current !== undefined)
      await client.update<ConfigMap>(configMapType, { ...current, data }, { signal });
    else
      await client.create<ConfigMap>(
        configMapType,
        { apiVersion: "v1", kind: "ConfigMap", metadata, data },
        { signal },
      );
    await this.#runtime.clock.sleep(pauseMs, signal);
  }

  #fitting(name: string): readonly GraceRecord[] {
    const { gslbs, events } = this.#options;
    const records = [...(this.#keys.get(name) ?? [])].sort().map((key) => gslbs.records.get(key)!);
    const bytesOf = (record: GraceRecord): number =>
      this.#sizes.getOrInsertComputed(record, () => utf8Length(JSON.stringify(record)) + 1);
    const { kept, omitted } = fitEntries(records, {
      bytesOf,
      bytesMax: graceShardBytesMax,
      namespaceOf: ({ namespace }) => namespace,
    });
    for (const record of omitted) {
      const gslb = this.#refused.has(record) ? undefined : gslbs.lister.get(objectKey(record));
      const message = `the ConfigMap ${name} is full, so the deletion grace period of this Gslb would not survive a restart; split its hosts across several Gslbs, or give fewer Gslbs in this namespace a grace period`;
      if (gslb !== undefined) events.record(gslb, { type: "Warning", reason: "GraceNotStored", message });
      this.#refused.add(record);
    }
    return kept;
  }
}
