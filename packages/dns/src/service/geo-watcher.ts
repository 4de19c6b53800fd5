import { isDeepStrictEqual } from "node:util";
import { parseChoice, type Runtime } from "@meridian/runtime";
import { isEmptyGeoMap } from "../geo/geo-map.ts";
import {
  compileGeo,
  geoMapTags,
  GeoSource,
  readGeoSettings,
  type AnswerPolicy,
  type Authority,
  type GeoProblem,
  type GeoSettings,
  type GeoSourceOptions,
  type GeoStatus,
} from "../index.ts";
import type { DnsSettings } from "./config/dns-settings.ts";
import { watchedFile } from "./node/watched-file.ts";
import { DnsServiceError } from "./service-error.ts";

const emptyStatus: GeoStatus = {
  problems: [],
  databaseType: undefined,
  databaseBuildEpochSeconds: undefined,
  mapEntries: 0,
};

/** Watches the GeoIP database and the geo map, and applies their changes to an `Authority`. */
export class GeoWatcher implements AsyncDisposable {
  readonly #runtime: Runtime;
  readonly #authority: Pick<Authority, "setGeo">;
  #settings: GeoSettings | undefined;
  #zones: DnsSettings["zones"] = [];
  #source: GeoSource | undefined;
  #stop = new AbortController();
  #running: Promise<void> = Promise.resolve();

  constructor(runtime: Runtime, authority: Pick<Authority, "setGeo">) {
    this.#runtime = runtime;
    this.#authority = authority;
  }

  get status(): GeoStatus {
    return this.#source?.status ?? emptyStatus;
  }

  /**
   * Switches to these settings, and resolves once their files have been checked. A missing or invalid file is logged
   * and does not affect the other sources.
   */
  async configure({ geo: settings, zones }: Pick<DnsSettings, "geo" | "zones">): Promise<void> {
    this.#zones = zones;
    if (this.#source !== undefined && isDeepStrictEqual(settings, this.#settings)) {
      this.#warnOfMistakes(this.#source, zones);
      return this.#source.wake();
    }
    const lastGood = this.#source?.lastGood;
    await this[Symbol.asyncDispose]();
    this.#settings = settings;
    if (settings === undefined) {
      if (lastGood !== undefined) this.#authority.setGeo(await compileGeo({ fields: [] }));
      return this.#warnOfMissingSource(zones);
    }
    const options = optionsOf(settings);
    const { log } = this.#runtime;
    const source: GeoSource = new GeoSource(this.#runtime, {
      ...options,
      lastGood,
      onState: (state) => {
        this.#authority.setGeo(state);
        this.#warnOfMistakes(source, this.#zones);
      },
      onProblems: (found) => {
        for (const { reason, message } of found)
          log.error("failed to load the GeoIP database or geo map", { reason, problem: message });
        if (found.length === 0) log.info("all geo sources are loaded");
      },
    });
    await source.refresh();
    this.#source = source;
    this.#stop = new AbortController();
    this.#running = source.run(this.#stop.signal);
  }

  /** Validates the geo files without applying them. */
  async check({ geo: settings, zones }: Pick<DnsSettings, "geo" | "zones">): Promise<readonly GeoProblem[]> {
    if (settings === undefined) {
      this.#warnOfMissingSource(zones);
      return [];
    }
    const source = new GeoSource(this.#runtime, {
      ...optionsOf(settings),
      onState: () => {},
      onProblems: () => {},
    });
    await source.refresh();
    this.#warnOfMistakes(source, zones);
    return source.status.problems;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#stop.abort();
    await this.#running;
    this.#source = undefined;
  }

  #warnOfMissingSource(zones: DnsSettings["zones"]): void {
    if (geoPolicies(zones).length > 0)
      this.#runtime.log.warn(
        '"by: geo" has no effect, because no client can be located; set geo.database or geo.map',
      );
  }

  /** An empty map, or a tag that no group has, is probably a mistake: the clients get the addresses of every group. */
  #warnOfMistakes({ lastGood: { map } }: GeoSource, zones: DnsSettings["zones"]): void {
    if (map !== undefined && isEmptyGeoMap(map)) this.#runtime.log.warn("the geo map has no entries");
    for (const { line, message } of map?.warnings ?? [])
      this.#runtime.log.warn("the geo map has an invalid code", { line, problem: message });
    const policies = geoPolicies(zones);
    // Without groups, tags are compared with those of the records' own addresses.
    if (map === undefined || policies.length === 0 || policies.some(({ groups }) => groups === undefined))
      return;
    const known = [...new Set(policies.flatMap(({ groups = [] }) => groups.map(({ tag }) => tag)))];
    const tags = geoMapTags(map).filter((tag) => parseChoice(tag, known) === undefined);
    if (tags.length > 0)
      this.#runtime.log.warn("the geo map has tags that match no group", { tags: tags.slice(0, 100), known });
  }
}

function geoPolicies(zones: DnsSettings["zones"]): readonly Extract<AnswerPolicy, { kind: "geo" }>[] {
  return zones
    .flatMap((zone) => (zone.kind === "file" ? zone.choices : []))
    .flatMap(({ set: { policy } }) => (policy?.kind === "geo" ? policy : []));
}

function optionsOf(settings: GeoSettings): Omit<GeoSourceOptions, "onState" | "onProblems"> {
  const { options, problems } = readGeoSettings(settings, watchedFile);
  if (options === undefined) throw new DnsServiceError("BadFile", problems.join("\n"));
  return options;
}
