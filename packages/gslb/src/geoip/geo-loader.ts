import { EventEmitter } from "node:events";
import { Informer, type CollectionClient } from "@meridian/controller";
import {
  geoMapTags,
  GeoSelector,
  GeoSource,
  networkFromText,
  type Authority,
  type GeoStatus,
  type LastGoodGeo,
  type WatchedFile,
} from "@meridian/dns";
import { configMapType, deepEqual, isForbidden, type ConfigMap } from "@meridian/kube";
import { Wakeup, type Runtime } from "@meridian/runtime";
import type { GeoConfig } from "../config/geo-config.ts";
import type { GeoAvailability } from "../decide/gslb-snapshot.ts";

export interface GeoLoaderOptions {
  readonly config: GeoConfig;
  readonly client: CollectionClient;
  readonly namespace: string;
  readonly authority: Pick<Authority, "setGeo">;
  readonly openFile?: ((path: string) => WatchedFile) | undefined;
  /** The previous loader's data, used while the sources fail to load. */
  readonly lastGood?: LastGoodGeo | undefined;
}

const mapKey = "geo.yaml";
/** How long the initial load waits for the ConfigMap informer to sync. */
const syncTimeoutMs = 5000;

interface GeoLoaderEvents {
  /** The database or the map was loaded, replaced or lost. */
  change: [];
}

/**
 * Loads the locations of clients and targets into the DNS server, from a GeoIP database and from a geo map in a file or
 * ConfigMap. A missing or invalid source is reported and does not affect the other.
 */
export class GeoLoader extends EventEmitter<GeoLoaderEvents> {
  /** Resolves after the first attempt to load every source. */
  readonly opened: Promise<void>;
  readonly #runtime: Pick<Runtime, "clock" | "log">;
  readonly #options: GeoLoaderOptions;
  readonly #source: GeoSource;
  readonly #configMaps: Informer<ConfigMap> | undefined;
  readonly #forbidden = new Wakeup();
  readonly #selector = new GeoSelector();
  #availability: GeoAvailability | undefined;
  readonly #opened = Promise.withResolvers<void>();

  constructor(
    runtime: Pick<Runtime, "clock" | "log" | "random">,
    { lastGood, ...options }: GeoLoaderOptions,
  ) {
    super();
    this.#runtime = runtime;
    this.#options = options;
    this.opened = this.#opened.promise;
    const { config, client, namespace, authority } = options;
    if (config.mapPath === undefined)
      this.#configMaps = new Informer<ConfigMap>(runtime, {
        client,
        type: configMapType,
        namespace,
        fieldSelector: `metadata.name=${config.configMapName}`,
        onFailure: (error) => {
          if (isForbidden(error)) this.#forbidden.wake();
        },
      });
    const open = options.openFile ?? unreadableFile;
    let loaded = lastGood?.database;
    let hasLoggedProblem = false;
    this.#source = new GeoSource(runtime, {
      fields: config.fields,
      lastGood,
      map: config.mapPath === undefined ? this.#configMapFile() : open(config.mapPath),
      database: config.databasePath === undefined ? undefined : open(config.databasePath),
      trusted: config.trusted,
      onState: (state) => {
        authority.setGeo(state);
        this.#selector.update(state);
        const { map, database } = this.#source.lastGood;
        if (database !== undefined && database !== loaded)
          runtime.log.info("loaded the GeoIP database", {
            path: config.databasePath,
            type: database.databaseType,
            buildEpochSeconds: database.buildEpochSeconds,
          });
        loaded = database;
        const tags = map === undefined ? [] : geoMapTags(map).filter((tag) => /[\s;]/.test(tag));
        if (tags.length > 0)
          runtime.log.warn("the geo map has tags that look like lists; use commas", {
            tags: tags.slice(0, 100),
          });
        for (const { line, message } of map?.warnings ?? [])
          runtime.log.warn("the geo map has an invalid code", { line, problem: message });
        if (this.#availability !== undefined) this.#updateAvailability({ hasNewData: true });
      },
      onProblems: (problems) => {
        // The optional ConfigMap may not even exist, and the informer already logs why it cannot be listed.
        const isUnlisted = this.#configMaps?.hasSynced === false;
        const logged = problems.filter(({ reason }) => !isUnlisted || reason !== "MapMissing");
        for (const { reason, message } of logged)
          runtime.log.error("failed to load the GeoIP database or geo map", { reason, problem: message });
        if (problems.length === 0 && hasLoggedProblem) runtime.log.info("all geo sources are loaded");
        hasLoggedProblem = logged.length > 0;
        if (this.#availability !== undefined) this.#updateAvailability();
      },
    });
    const wake = (): void => this.#source.wake();
    this.#configMaps?.addHandler({ onAdd: wake, onUpdate: wake, onDelete: wake });
  }

  /** Which geo data is available. `undefined` until `opened` resolves. */
  get availability(): GeoAvailability | undefined {
    return this.#availability;
  }

  isLocated(address: string): boolean {
    const network = networkFromText(address);
    return typeof network !== "string" && this.#selector.isLocated({ ...network, at: 0 });
  }

  get status(): GeoStatus {
    return this.#source.status;
  }

  /** The last data that loaded, to pass to the next loader. */
  get lastGood(): LastGoodGeo {
    return this.#source.lastGood;
  }

  async run(signal: AbortSignal): Promise<void> {
    const informing = this.#configMaps?.run(signal);
    // If the API server denies the request or does not respond, load the other sources without the ConfigMap.
    const waiting = this.#runtime.clock.sleep(syncTimeoutMs, signal).catch(() => {});
    await Promise.race([this.#configMaps?.synced, this.#forbidden.wait(signal), waiting]);
    await this.#source.refresh();
    this.#updateAvailability();
    this.#opened.resolve();
    await Promise.all([informing, this.#source.run(signal)]);
  }

  #updateAvailability({ hasNewData = false } = {}): void {
    const { databaseType, mapEntries, problems } = this.#source.status;
    const [first] = problems;
    const message = problems.map((problem) => problem.message).join("; ");
    const availability: GeoAvailability = {
      isEmpty: databaseType === undefined && mapEntries === 0,
      ...(first === undefined ? {} : { problem: { reason: first.reason, message } }),
    };
    if (!hasNewData && deepEqual(availability, this.#availability)) return;
    this.#availability = availability;
    this.emit("change");
  }

  #configMapFile(): WatchedFile {
    const { namespace, config } = this.#options;
    const stored = (): ConfigMap | undefined =>
      this.#configMaps?.lister.get(`${namespace}/${config.configMapName}`);
    return {
      path: `in ConfigMap ${namespace}/${config.configMapName}`,
      stamp: async () => {
        if (this.#configMaps?.hasSynced === false)
          throw new Error(
            this.#configMaps.status.lastFailure?.message ?? "the API server has not responded yet",
          );
        return stored()?.metadata.resourceVersion ?? "absent";
      },
      read: async () => {
        const map = stored();
        // `kubectl create configmap --from-file` puts a file that is not UTF-8 into `binaryData`.
        const base64 = map?.binaryData?.[mapKey];
        if (base64 !== undefined) return Buffer.from(base64, "base64");
        // The ConfigMap is optional, so a missing one is an empty map.
        const text = map === undefined ? "{}" : map.data?.[mapKey];
        if (text === undefined) throw new Error(`key ${mapKey} not found`);
        return new TextEncoder().encode(text);
      },
    };
  }
}

function unreadableFile(path: string): WatchedFile {
  const fail = (): Promise<never> => Promise.reject(new Error("this process has no file access"));
  return { path, stamp: fail, read: fail };
}
