import { createOrUpdate, type KubeClient } from "@meridian/controller";
import { configMapType, isForbidden, isNotFound, utf8Length, type ConfigMap } from "@meridian/kube";
import type { Runtime } from "@meridian/runtime";
import * as v from "valibot";
import { jsonValues } from "../cache/budget/cache-cost.ts";
import type { PersistedPeerView } from "../decide/peer-view.ts";
import type { AddressFamily } from "../names/address-family.ts";
import { zoneObjectName } from "../names/zone-names.ts";
import { entriesBytesMax, fitEntries } from "../resources/fit-entries.ts";
import { omitUndefined } from "../resources/omit-undefined.ts";
import { objectOf, parseJson, recordOf, strings, unchecked } from "../resources/stored-json.ts";
import type { StoredState } from "../snapshot/stored-state.ts";
import { RetryingWriter } from "../tasks/retrying-writer.ts";
import { textHash } from "../text/text-hash.ts";

/** Persists the peers' last known targets across operator restarts. */
export interface PeerViewStore {
  get(key: ViewKey): PersistedPeerView | undefined;
  /** Sets an entry, or deletes it if `undefined`. Changes are written asynchronously. */
  set(key: ViewKey, entry: PersistedPeerView | undefined): void;
}

/** Identifies one peer's targets for one host and address family. */
export interface ViewKey {
  readonly zone: string;
  readonly geoTag: string;
  readonly host: string;
  readonly family: AddressFamily;
}

type ObjectClient = Pick<KubeClient, "get" | "list" | "create" | "update" | "delete">;

const shards = 16;
const labels = { "app.kubernetes.io/managed-by": "meridian", "app.kubernetes.io/component": "peer-views" };
const contentKey = "views.json";
/** A full budget of dual-stack hosts with sealed reports from eight peers takes about half of the total. */
const loadedShare = 0.6;
/** What a JSON value takes in memory, besides its text. */
const valueBytes = 50;

type FamilyViews = Readonly<Partial<Record<AddressFamily, PersistedPeerView>>>;

interface StoreOptions {
  readonly client: ObjectClient;
  readonly namespace: string;
  /** The total memory budget. Default: no limit. */
  readonly totalBytes?: number | undefined;
}

interface Shard {
  readonly zone: string;
  readonly geoTag: string;
  readonly hosts: Map<string, FamilyViews>;
  /** Whether the last write omitted hosts. */
  isFull?: boolean;
}

/**
 * Persists peer views in ConfigMaps, 16 shards per zone and peer, so that 10,000 hosts fit and each write is small.
 * Only hosts with a split-brain threshold are stored. Shards are written on change, never periodically.
 */
export class ConfigMapPeerViewStore implements PeerViewStore {
  readonly #runtime: Pick<Runtime, "clock" | "log">;
  readonly #client: ObjectClient;
  readonly #namespace: string;
  readonly #loadedBytesMax: number;
  readonly #shards = new Map<string, Shard>();
  readonly #writer: RetryingWriter;

  constructor(runtime: Pick<Runtime, "clock" | "log">, options: StoreOptions) {
    this.#loadedBytesMax = loadedShare * (options.totalBytes ?? Infinity);
    this.#runtime = runtime;
    this.#client = options.client;
    this.#namespace = options.namespace;
    this.#writer = new RetryingWriter(runtime.clock, {
      firstRetryMs: 500,
      retryMsMax: 15_000,
      write: (name, signal) => this.#store(name, signal),
      onFailure: (configMap, error) =>
        runtime.log.warn("failed to persist peer state; retrying", { configMap, error }),
    });
  }

  /** Loads the persisted state. Call it before the first `get`. An invalid ConfigMap is logged and skipped. */
  async load(signal: AbortSignal): Promise<void> {
    const { type, ...selection } = this.selection;
    this.loadFrom((await this.#client.list<ConfigMap>(type, { ...selection, signal })).items);
  }

  get selection(): StoredState<ConfigMap>["selection"] {
    const labelSelector = Object.entries(labels)
      .map(([key, value]) => `${key}=${value}`)
      .join(",");
    return { type: configMapType, namespace: this.#namespace, labelSelector };
  }

  loadFrom(objects: readonly ConfigMap[]): void {
    const { log } = this.#runtime;
    let freeBytes = this.#loadedBytesMax;
    for (const { metadata, data } of objects) {
      const [configMap, text] = [metadata.name ?? "", data?.[contentKey] ?? ""];
      const shard = decodeShard(text);
      if (shard === undefined) {
        log.warn("ignoring invalid persisted peer state", { configMap });
        continue;
      }
      this.#shards.set(configMap, shard);
      const bytes = text.length + valueBytes * jsonValues(Buffer.from(text));
      if (bytes <= freeBytes) {
        freeBytes -= bytes;
        continue;
      }
      log.warn(
        "discarding a peer's persisted targets, which exceed their share of the memory budget; they return when the peer answers",
        { configMap },
      );
      // Nothing would update or delete targets that are not loaded, and they would be outdated at a later start.
      shard.hosts.clear();
      this.#writer.enqueue(configMap);
    }
  }

  get(key: ViewKey): PersistedPeerView | undefined {
    return this.#shards.get(shardName(key))?.hosts.get(key.host)?.[key.family];
  }

  set(key: ViewKey, entry: PersistedPeerView | undefined): void {
    const name = shardName(key);
    const before = this.#shards.get(name)?.hosts.get(key.host);
    if (sameEntry(before?.[key.family], entry)) return;
    const shard = this.#shards.get(name) ?? { zone: key.zone, geoTag: key.geoTag, hosts: new Map() };
    this.#shards.set(name, shard);
    const families = omitUndefined({ ...before, [key.family]: entry });
    if (Object.keys(families).length === 0) shard.hosts.delete(key.host);
    else shard.hosts.set(key.host, families);
    this.#writer.enqueue(name);
  }

  /** Deletes the entries of every host for which `isKept` returns false. */
  retain(isKept: (host: string) => boolean): void {
    for (const [name, shard] of this.#shards) {
      for (const host of shard.hosts.keys())
        if (!isKept(host) && shard.hosts.delete(host)) this.#writer.enqueue(name);
    }
  }

  /** Deletes the entries of clusters that are no longer peers of their zone. */
  retainPeers(peersOf: (zone: string) => readonly string[]): void {
    for (const [name, { zone, geoTag, hosts }] of this.#shards) {
      if (peersOf(zone).includes(geoTag)) continue;
      hosts.clear();
      this.#writer.enqueue(name);
    }
  }

  /** Writes changed shards one at a time until the signal aborts. Failed writes are retried with backoff. */
  run(signal: AbortSignal): Promise<void> {
    return this.#writer.run(signal);
  }

  async #store(name: string, signal: AbortSignal): Promise<void> {
    const shard = this.#shards.get(name);
    if (shard === undefined) return;
    if (shard.hosts.size === 0 && (await this.#delete(name, signal))) {
      // Drop the shard only now, so that a failed delete is retried. Entries added meanwhile are written next.
      if (shard.hosts.size === 0) this.#shards.delete(name);
      return;
    }
    const desired: ConfigMap = {
      apiVersion: "v1",
      kind: "ConfigMap",
      metadata: { namespace: this.#namespace, name, labels },
      data: { [contentKey]: this.#encode(name, shard) },
    };
    await createOrUpdate(this.#client, configMapType, {
      desired,
      mutate: (current) => ({ ...current, data: { ...current.data, ...desired.data } }),
      signal,
    });
  }

  #encode(name: string, shard: Shard): string {
    const hosts = [...shard.hosts.keys()].sort().map((host) => [host, shard.hosts.get(host)!] as const);
    const { kept, omitted } = fitEntries(hosts, {
      bytesOf: (entry) => utf8Length(JSON.stringify(entry)),
      bytesMax: entriesBytesMax,
    });
    if (omitted.length > 0 && shard.isFull !== true)
      this.#runtime.log.warn(
        "a ConfigMap has reached 1 MiB, so a restart would lose a peer's targets for the largest hosts; give those hosts fewer addresses at the peer",
        { configMap: name, hosts: omitted.length, largest: omitted.at(-1)![0] },
      );
    shard.isFull = omitted.length > 0;
    const encoded: v.InferInput<typeof shardSchema> = {
      zone: shard.zone,
      geoTag: shard.geoTag,
      hosts: Object.fromEntries(shard.isFull ? kept : hosts),
    };
    return JSON.stringify(encoded);
  }

  /** @returns false if RBAC forbids it; the shard must then be written empty, or its targets would return after a restart */
  async #delete(name: string, signal: AbortSignal): Promise<boolean> {
    try {
      await this.#client.delete(configMapType, { namespace: this.#namespace, name }, { signal });
    } catch (error) {
      if (isForbidden(error)) return false;
      if (!isNotFound(error)) throw error;
    }
    return true;
  }
}

function sameEntry(a: PersistedPeerView | undefined, b: PersistedPeerView | undefined): boolean {
  if (a === undefined || b === undefined) return a === b;
  return (
    a.unreachableSince === b.unreachableSince &&
    a.reportText === b.reportText &&
    a.targets.join(" ") === b.targets.join(" ")
  );
}

function shardName({ zone, geoTag, host }: ViewKey): string {
  return `meridian-peer-${geoTag.toLowerCase()}-${zoneObjectName(zone)}-${textHash(host) % shards}`;
}

const entrySchema = objectOf<PersistedPeerView>({
  targets: strings,
  reportText: v.optional(v.string()),
  unreachableSince: unchecked<number>(),
});
const shardSchema = v.object({
  zone: v.string(),
  geoTag: unchecked<string>(),
  /** By host and address family. An empty host is never written, and would take 30 times its text in memory. */
  hosts: recordOf(
    v.pipe(
      recordOf(entrySchema),
      v.check((families) => Object.keys(families).length > 0),
    ),
  ),
});

function decodeShard(text: string): Shard | undefined {
  const shard = parseJson(text, shardSchema);
  return shard && { zone: shard.zone, geoTag: shard.geoTag, hosts: new Map(Object.entries(shard.hosts)) };
}
