import { messageOf, type Clock } from "@meridian/runtime";
import { DnsError, dnsErrorText } from "../dns-error.ts";
import { compileGeo } from "./compile-geo.ts";
import { isEmptyGeoMap, parseGeoMap, type GeoMap } from "./geo-map.ts";
import type { GeoNetwork } from "./geo-network.ts";
import type { GeoState } from "./geo-state.ts";
import { MmdbFile } from "./mmdb-file.ts";

/** A file that may be created, changed or deleted at any time. */
export interface WatchedFile {
  readonly path: string;
  /**
   * Returns a token that changes whenever the content may have changed, or `undefined` if the file does not exist.
   * Rejects if the file cannot be checked.
   */
  stamp(): Promise<string | undefined>;
  /**
   * `isText` asks for the size limit of input files, which a GeoIP database may exceed. `heldBytes` is the size of the
   * previous version, which stays in memory while this one loads.
   */
  read(options?: { readonly isText: boolean; readonly heldBytes?: number }): Promise<Uint8Array>;
  /** Called while a database is compiled. @throws DnsError `TooLarge` unless this much more memory is free */
  readonly checkMemory?: (nextBytes: number) => void;
  /** Called after a database has been compiled or refused, with about the size of the garbage that this has left. */
  readonly release?: (bytes: number) => void;
}

/** The input files and callbacks of a {@link GeoSource}. */
export interface GeoSourceOptions {
  /** See `GeoInputs.fields`. */
  readonly fields: readonly string[];
  /** A MaxMind DB. */
  readonly database?: WatchedFile | undefined;
  /** A file that `parseGeoMap` can read. */
  readonly map?: WatchedFile | undefined;
  /** See `GeoInputs.trusted`. */
  readonly trusted?: readonly GeoNetwork[] | undefined;
  /** Interval between checks for file changes. Default 10,000. */
  readonly pollMs?: number | undefined;
  /**
   * The `lastGood` of the source that this one replaces. Its database and map are used until the corresponding file, if
   * configured, has loaded.
   */
  readonly lastGood?: LastGoodGeo | undefined;
  /** Called with each new state, which can be passed to `Authority`. */
  readonly onState: (state: GeoState) => void;
  /** Called whenever the list of problems changes, including when it becomes empty. Use it to alert an operator. */
  readonly onProblems: (problems: readonly GeoProblem[]) => void;
}

/** The database and map that a source is using, to hand over to its replacement. */
export interface LastGoodGeo {
  readonly database: MmdbFile | undefined;
  readonly map: GeoMap | undefined;
}

/** A problem with the database or map. The last valid version stays in use; without one, all targets are selected. */
export interface GeoProblem {
  readonly reason: "DatabaseMissing" | "DatabaseUnusable" | "MapMissing" | "MapUnusable";
  /** A single line that names the file, the problem and the fallback in use. */
  readonly message: string;
  /** Set if the file counts as missing because it cannot be read. */
  readonly isUnreadable?: boolean;
}

/** The data that a source is using, and its current problems. */
export interface GeoStatus {
  readonly problems: readonly GeoProblem[];
  readonly databaseType: string | undefined;
  /** Build time of the database in use, in seconds since the epoch. Monitor it to detect a stale database. */
  readonly databaseBuildEpochSeconds: number | undefined;
  /** Number of networks, countries and continents in the map in use. */
  readonly mapEntries: number;
}

/**
 * Keeps a `GeoState` up to date with a MaxMind database and a map. It reloads them when they change and swaps the state
 * atomically. If a file is missing, corrupt or incomplete, it reports a `GeoProblem` and keeps the last valid version.
 *
 * A database is compiled in slices that do not block the thread. It stays in memory, because a change of the map needs
 * it again. IPv4 addresses embedded in IPv6 (mapped, NAT64, 6to4) are located as IPv4.
 *
 * The ECS scope of a response is the widest prefix around the client that has a single location, so scopes never
 * overlap in a resolver's cache. Because a scope covers one name, a query with a client subnet gets only the alias if
 * its target has a geo policy; the resolver then queries the target. Subnets from resolvers outside `trusted` are
 * echoed but not used.
 */
export class GeoSource {
  readonly #clock: Pick<Clock, "sleep">;
  readonly #options: GeoSourceOptions;
  readonly #databaseFile: ChangingFile | undefined;
  readonly #mapFile: ChangingFile | undefined;
  #database: MmdbFile | undefined;
  #map: GeoMap | undefined;
  #unusableDatabase: string | undefined;
  #unusableMap: string | undefined;
  /** Forces a state to be published even if no file loads, so that `trusted` and changed options take effect. */
  #mustPublish: boolean;
  #sleepAbort = new AbortController();
  #reported = "[]";

  constructor(runtime: { readonly clock: Pick<Clock, "sleep"> }, { lastGood, ...options }: GeoSourceOptions) {
    this.#clock = runtime.clock;
    this.#options = options;
    this.#databaseFile = options.database && new ChangingFile(options.database);
    this.#mapFile = options.map && new ChangingFile(options.map);
    this.#database = options.database && lastGood?.database;
    this.#map = options.map && lastGood?.map;
    this.#mustPublish = options.trusted !== undefined || lastGood !== undefined;
  }

  get lastGood(): LastGoodGeo {
    return { database: this.#database, map: this.#map };
  }

  get status(): GeoStatus {
    const map = this.#map;
    return {
      problems: this.#problems(),
      databaseType: this.#database?.databaseType,
      databaseBuildEpochSeconds: this.#database?.buildEpochSeconds,
      mapEntries: map === undefined ? 0 : map.networks.length + map.countries.size + map.continents.size,
    };
  }

  /** Polls the files until the signal aborts. */
  async run(signal: AbortSignal): Promise<void> {
    // Avoid `AbortSignal.any`, which would leak memory on `signal` in every iteration.
    signal.addEventListener("abort", () => this.wake(), { once: true });
    while (!signal.aborted) {
      this.#sleepAbort = new AbortController();
      await this.refresh();
      await this.#clock.sleep(this.#options.pollMs ?? 10_000, this.#sleepAbort.signal).catch(() => {});
    }
  }

  /** Makes `run` check the files immediately, or again after a check that is in progress. */
  wake(): void {
    this.#sleepAbort.abort();
  }

  /** Checks the files and reloads those that changed. Rejects only if a callback throws. */
  async refresh(): Promise<void> {
    const mapBytes = await this.#mapFile?.changed({ isText: true });
    const heldBytes = this.#database?.byteLength ?? 0;
    const databaseBytes = await this.#databaseFile?.changed({ isText: false, heldBytes });
    const previousMap = this.#map;
    const hasNewMap = mapBytes !== undefined && this.#loadMap(mapBytes);
    const hasNewDatabase = databaseBytes !== undefined && (await this.#loadDatabase(databaseBytes));
    const isPublishDue = this.#mustPublish && !this.#databaseFile?.isSkipped && !this.#mapFile?.isSkipped;
    const mustRecompile = (hasNewMap || isPublishDue) && !hasNewDatabase;
    if (mustRecompile) await this.#compileWithLastGood(previousMap);
    const garbageBytes = databaseBytes?.length ?? (mustRecompile ? heldBytes : 0);
    if (garbageBytes > 0) this.#options.database?.release?.(garbageBytes);
    const problems = this.#problems();
    const reported = JSON.stringify(problems);
    if (reported !== this.#reported) this.#options.onProblems(problems);
    this.#reported = reported;
  }

  #loadMap(bytes: Uint8Array): boolean {
    const { map, problems = [] } = parseGeoMap(bytes);
    // A failed export leaves an empty file, or only its first lines.
    const isEmptied =
      map !== undefined && isEmptyGeoMap(map) && !new TextDecoder().decode(bytes).includes("{}");
    if (isEmptied && this.#map !== undefined && !isEmptyGeoMap(this.#map)) {
      this.#unusableMap = "it is empty (write {} to remove every entry)";
      return false;
    }
    const lines = problems
      .slice(0, 5)
      .map(({ line, message }) => (line === 0 ? message : `line ${line}: ${message}`));
    this.#unusableMap = map === undefined ? lines.join("; ") : undefined;
    if (map !== undefined) this.#map = map;
    return map !== undefined;
  }

  async #loadDatabase(bytes: Uint8Array): Promise<boolean> {
    try {
      await this.#compile(new MmdbFile(bytes));
      this.#unusableDatabase = undefined;
      return true;
    } catch (error) {
      if (isOutOfMemory(error)) this.#databaseFile?.fail(error);
      else this.#unusableDatabase = dnsErrorText(error);
      return false;
    }
  }

  /** @param previousMap the map of the current state, which stays in use if there is no room for another */
  async #compileWithLastGood(previousMap: GeoMap | undefined): Promise<void> {
    try {
      await this.#compile(this.#database);
    } catch (error) {
      if (isOutOfMemory(error)) {
        (this.#map === previousMap ? this.#databaseFile : this.#mapFile)?.fail(error);
        this.#map = previousMap;
        return;
      }
      // An inherited database may be corrupt in fields that the previous source did not read.
      this.#unusableDatabase = dnsErrorText(error);
      await this.#compile(undefined);
    }
  }

  /** @throws DnsError `BadGeoData` or `TooLarge`, in which case the current database stays in use */
  async #compile(database: MmdbFile | undefined): Promise<void> {
    const { fields, trusted, onState } = this.#options;
    const checkMemory = database && this.#options.database?.checkMemory;
    const state = await compileGeo({ fields, database, map: this.#map, trusted }, (nextBytes = 0) => {
      checkMemory?.(nextBytes);
      return this.#clock.sleep(0);
    });
    this.#database = database;
    this.#mustPublish = false;
    onState(state);
  }

  #problems(): readonly GeoProblem[] {
    const fallback = (hasValue: boolean): string =>
      hasValue
        ? "the last valid version stays in use, but a restart would lose it"
        : "answers include all targets until it is loaded";
    const problems: GeoProblem[] = [];
    const add = (file: ChangingFile | undefined, of: FileState): void => {
      if (file?.isMissing === true)
        problems.push({
          reason: of.missing,
          message: `${of.what} ${file.path} ${file.cause}; ${fallback(of.hasValue)}`,
          ...(file.cause !== notFound && { isUnreadable: true }),
        });
      else if (file !== undefined && of.cause !== undefined)
        problems.push({
          reason: of.unusable,
          message: `${of.what} ${file.path} cannot be used: ${of.cause}; ${fallback(of.hasValue)}`,
        });
    };
    add(this.#databaseFile, {
      what: "the geo database",
      missing: "DatabaseMissing",
      unusable: "DatabaseUnusable",
      cause: this.#unusableDatabase,
      hasValue: this.#database !== undefined,
    });
    add(this.#mapFile, {
      what: "the geo map",
      missing: "MapMissing",
      unusable: "MapUnusable",
      cause: this.#unusableMap,
      hasValue: this.#map !== undefined,
    });
    return problems;
  }
}

const notFound = "was not found";
/** Each attempt to load a file that does not fit costs a full garbage collection. */
const pollsBetweenAttempts = 30;

function isOutOfMemory(error: unknown): boolean {
  return error instanceof DnsError && error.code === "TooLarge";
}

interface FileState {
  readonly what: string;
  readonly missing: GeoProblem["reason"];
  readonly unusable: GeoProblem["reason"];
  readonly cause: string | undefined;
  readonly hasValue: boolean;
}

/** Reads a file when it has changed, unless it is being written. */
class ChangingFile {
  isMissing = false;
  /** Why the file is missing, worded to follow its path in a message. */
  cause = "";
  /** Whether the last poll was skipped, because memory was short at an earlier one. */
  isSkipped = false;
  readonly #file: WatchedFile;
  #read: string | undefined;
  #lastStamp: string | undefined;
  #pollsToSkip = 0;

  constructor(file: WatchedFile) {
    this.#file = file;
  }

  get path(): string {
    return this.#file.path;
  }

  /** Returns the content if it has changed since the last call. */
  async changed(options: Parameters<WatchedFile["read"]>[0]): Promise<Uint8Array | undefined> {
    this.isSkipped = this.#pollsToSkip-- > 0;
    try {
      const before = await this.#file.stamp();
      if (this.isSkipped && before === this.#lastStamp) return undefined;
      [this.#lastStamp, this.#pollsToSkip, this.isSkipped] = [before, 0, false];
      this.isMissing = before === undefined;
      this.cause = notFound;
      if (before === undefined || before === this.#read) return undefined;
      const bytes = await this.#file.read(options);
      // The file changed while it was read, so the content may be inconsistent. Retry at the next poll.
      if ((await this.#file.stamp()) !== before) return undefined;
      this.#read = before;
      return bytes;
    } catch (error) {
      this.fail(error);
      return undefined;
    }
  }

  /** Reports the file as unreadable. If memory was short, it is read again later, even if it has not changed. */
  fail(error: unknown): void {
    this.isMissing = true;
    this.cause = `cannot be ${isOutOfMemory(error) ? "loaded" : "read"} (${messageOf(error)})`;
    if (isOutOfMemory(error)) [this.#read, this.#pollsToSkip] = [undefined, pollsBetweenAttempts];
  }
}
