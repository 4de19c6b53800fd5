import path from "node:path";
import { writeBenchZone } from "./bench-zone.ts";
import type { CorePlacement } from "./core-placement.ts";
import { writeQueryFile } from "./query-file.ts";
import type { QueryMix } from "./query-file.ts";
import { RunningServer } from "./running-server.ts";
import type { StartOptions } from "./running-server.ts";
import type { Sample } from "../report/sample.ts";
import type { SectionName } from "./section-names.ts";
import type { SampleJournal } from "../report/sample-journal.ts";
import type { ServerDriver } from "./server-driver.ts";

export interface BenchSettings {
  /** Zone sizes, in hosts. */
  readonly sizes: readonly number[];
  readonly rounds: number;
  /** Duration of each load. */
  readonly seconds: number;
  /** Duration of the warm-up load before the first round, which fills caches and triggers JIT compilation. */
  readonly warmSeconds: number;
  readonly startWithinMs: number;
  /** Lines per query file. */
  readonly queries: number;
}

/** The state shared by all sections: settings, the sample journal, generated files and failures. */
export class BenchRun {
  readonly settings: BenchSettings;
  readonly placement: CorePlacement;
  readonly journal: SampleJournal;
  /** Writes the results so far. */
  readonly save: (section: SectionName) => Promise<void>;
  /** A temporary folder for this run. */
  readonly folder: string;
  readonly drivers: readonly ServerDriver[];
  /** Skipped servers, wrong answers and lost datagrams, to be listed in the report. */
  readonly remarks: string[] = [];
  /** The remarks that invalidate the run. */
  readonly failures: string[] = [];
  /**
   * Server and zone size combinations that failed to start. They are not retried, because an attempt may take minutes.
   */
  readonly #broken = new Set<string>();
  readonly #files = new Map<string, Promise<string>>();

  constructor(given: Pick<BenchRun, "settings" | "placement" | "journal" | "save" | "folder" | "drivers">) {
    this.settings = given.settings;
    this.placement = given.placement;
    this.journal = given.journal;
    this.save = given.save;
    this.folder = given.folder;
    this.drivers = given.drivers;
  }

  /** The size for sections that measure only one. */
  get mainSize(): number {
    return this.settings.sizes.includes(10_000) ? 10_000 : this.settings.sizes.at(-1)!;
  }

  remark(text: string): void {
    console.error(`! ${text}`);
    this.remarks.push(text);
  }

  fail(text: string): void {
    this.remark(text);
    this.failures.push(text);
  }

  /** Saves a sample immediately, so that an interrupted run loses nothing. */
  async record(sample: Sample<SectionName>): Promise<void> {
    await this.journal.add(sample);
    await this.save(sample.section);
  }

  zoneFile(hosts: number): Promise<string> {
    return this.#cachedFile(`zone-${hosts}`, (file) => writeBenchZone(file, hosts));
  }

  queryFile(mix: QueryMix, hosts: number): Promise<string> {
    const { queries } = this.settings;
    return this.#cachedFile(`queries-${mix}-${hosts}`, (file) =>
      writeQueryFile(file, { mix, hosts, queries, seed: hosts }),
    );
  }

  /** Starts a server. If that fails, records the failure and returns `undefined`. */
  async start(
    driver: ServerDriver,
    options: { readonly hosts: number } & Partial<Omit<StartOptions, "zoneFile">>,
  ): Promise<RunningServer | undefined> {
    const zoneFile = await this.zoneFile(options.hosts);
    const attempt = `${driver.name} ${options.hosts}`;
    if (this.#broken.has(attempt)) return undefined;
    try {
      return await RunningServer.start(driver, {
        folder: path.join(this.folder, `servers-${options.workers ?? 1}`),
        placement: this.placement,
        cores: "0",
        workers: 1,
        cookies: false,
        updates: false,
        startWithinMs: this.settings.startWithinMs,
        ...options,
        zoneFile,
      });
    } catch (error) {
      this.#broken.add(attempt);
      this.fail(error instanceof Error ? error.message : String(error));
      return undefined;
    }
  }

  #cachedFile(name: string, write: (file: string) => Promise<void>): Promise<string> {
    const file = path.join(this.folder, name);
    const made = this.#files.get(name) ?? write(file).then(() => file);
    this.#files.set(name, made);
    return made;
  }
}
