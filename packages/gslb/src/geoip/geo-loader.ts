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
import type { GeoAvailability } from "../decide/geo-availability.ts";

/** What geography is fed from, and who is told. */
export interface GeoLoaderOptions {
  readonly config: GeoConfig;
  readonly client: CollectionClient;
  /** Where the ConfigMap is. */
  readonly namespace: string;
  readonly authority: Pick<Authority, "setGeo">;
  readonly openFile?: ((path: string) => WatchedFile) | undefined;
  /** What the feeder before this one went by. */
  readonly lastGood?: LastGoodGeo | undefined;
}

/** The key of the ConfigMap under which the map stands. */
const mapKey = "geo.yaml";
/** How long the first look waits for the ConfigMap. */
const copyWaitMs = 5000;

interface GeoLoaderEvents {
  /** The database or the map was loaded, replaced or lost. */
  change: [];
}

/**
 * Tells the DNS server where clients and targets are: from a database, and a map in a file or a ConfigMap. Whatever is
 * missing or broken is told, and costs only what it would have told.
 */
export class GeoLoader extends EventEmitter<GeoLoaderEvents> {
  /** Resolves when everything was looked at once. */
  readonly opened: Promise<void>;
  readonly #runtime: Pick<Runtime, "clock" | "log">;
  readonly #options: GeoLoaderOptions;
  readonly #source: GeoSource;
  readonly #configMaps: Informer<ConfigMap> | undefined;
  readonly #forbidden = new Wakeup();
  readonly #selector = new GeoSelector();
  #knowledge: GeoAvailability | undefined;
  #open = (): void => {};

  constructor(
    runtime: Pick<Runtime, "clock" | "log" | "random">,
    { lastGood, ...options }: GeoLoaderOptions,
  ) {
    super();
    this.#runtime = runtime;
    this.#options = options;
    this.opened = new Promise((resolve) => (this.#open = resolve));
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
    this.#source = new GeoSource(runtime, {
      fields: config.fields,
      lastGood,
      map: config.mapPath === undefined ? this.#configMapFile() : open(config.mapPath),
      ...(config.databasePath === undefined ? {} : { database: open(config.databasePath) }),
      ...(config.trusted === undefined ? {} : { trusted: config.trusted }),
      onState: (state) => {
        authority.setGeo(state);
        this.#selector.update(state);
        const { map } = this.#source.lastGood;
        const tags = map === undefined ? [] : geoMapTags(map).filter((tag) => /[\s;]/.test(tag));
        if (tags.length > 0)
          runtime.log.warn("the geo map has tags that look like lists; use commas", { tags });
        if (this.#knowledge !== undefined) this.#note({ hasNewData: true });
      },
      onProblems: (problems) => {
        for (const { reason, message } of problems)
          runtime.log.error("failed to load the GeoIP database or geo map", { reason, problem: message });
        if (problems.length === 0) runtime.log.info("all geo sources are loaded");
        if (this.#knowledge !== undefined) this.#note();
      },
    });
    const wake = (): void => this.#source.wake();
    this.#configMaps?.addHandler({ onAdd: wake, onUpdate: wake, onDelete: wake });
  }

  /** Absent until everything was looked at once. */
  get knowledge(): GeoAvailability | undefined {
    return this.#knowledge;
  }

  /** Whether the database or the map gives an address a location. */
  isLocated(address: string): boolean {
    const network = networkFromText(address);
    return typeof network !== "string" && this.#selector.isLocated({ ...network, at: 0 });
  }

  /** For metrics and people. */
  get status(): GeoStatus {
    return this.#source.status;
  }

  /** For the feeder after this one. */
  get lastGood(): LastGoodGeo {
    return this.#source.lastGood;
  }

  /** Follows the sources until the signal aborts. */
  async run(signal: AbortSignal): Promise<void> {
    const copying = this.#configMaps?.run(signal);
    // Where the API server forbids or is silent, the other sources count without it.
    const waiting = this.#runtime.clock.sleep(copyWaitMs, signal).catch(() => {});
    await Promise.race([this.#configMaps?.synced, this.#forbidden.wait(signal), waiting]);
    await this.#source.refresh();
    this.#note();
    this.#open();
    await Promise.all([copying, this.#source.run(signal)]);
  }

  #note({ hasNewData = false } = {}): void {
    const { databaseType, mapEntries, problems } = this.#source.status;
    const [first] = problems;
    const message = problems.map((problem) => problem.message).join("; ");
    const knowledge: GeoAvailability = {
      isEmpty: databaseType === undefined && mapEntries === 0,
      ...(first === undefined ? {} : { problem: { reason: first.reason, message } }),
    };
    if (!hasNewData && deepEqual(knowledge, this.#knowledge)) return;
    this.#knowledge = knowledge;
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
        // One that is not there says nothing: nobody need have it.
        const text = map === undefined ? "" : map.data?.[mapKey];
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
