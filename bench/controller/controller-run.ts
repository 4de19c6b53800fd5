import type { Sample } from "../report/sample.ts";
import type { SampleJournal } from "../report/sample-journal.ts";
import type { BenchClient } from "./bench-clients.ts";
import type { BenchServer } from "./bench-server.ts";
import type { ControllerSectionName } from "./section-names.ts";

export interface ControllerSettings {
  /** Object counts. All but the first are only used for the initial sync. */
  readonly sizes: readonly number[];
  readonly rounds: number;
  /** Rounds for the sizes after the first, which take longer and vary less. */
  readonly largeRounds: number;
  readonly liveSeconds: number;
  readonly updatesPerSecond: number;
  /** How long to wait for a client to detect a half-open connection. */
  readonly halfOpenMs: number;
  readonly reconcileKeys: number;
}

/** The state shared by all sections. */
export class ControllerRun {
  readonly settings: ControllerSettings;
  readonly journal: SampleJournal;
  readonly clients: readonly BenchClient[];
  readonly servers: readonly BenchServer[];
  readonly #remarks: { readonly text: string; readonly section: ControllerSectionName | undefined }[] = [];
  /** Remarks that invalidate the run. */
  readonly failures: string[] = [];
  /** Writes the results so far. */
  readonly save: (section: ControllerSectionName) => Promise<void>;

  constructor(given: Pick<ControllerRun, "settings" | "journal" | "clients" | "servers" | "save">) {
    this.settings = given.settings;
    this.journal = given.journal;
    this.clients = given.clients;
    this.servers = given.servers;
    this.save = given.save;
  }

  /** The size for sections that measure only one. */
  get mainSize(): number {
    return this.settings.sizes[0] ?? 0;
  }

  /** The clients that can run against this server. */
  clientsOf(server: BenchServer): readonly BenchClient[] {
    return this.clients.filter(
      ({ needsKubeApiserver }) => !needsKubeApiserver || server.name === "kube-apiserver",
    );
  }

  /** The skips and failures to report for a section, including those that concern the whole run. */
  remarksOf(name: ControllerSectionName): readonly string[] {
    return this.#remarks.flatMap(({ text, section }) =>
      section === undefined || section === name ? [text] : [],
    );
  }

  remark(text: string, section?: ControllerSectionName): void {
    console.error(`! ${text}`);
    this.#remarks.push({ text, section });
  }

  /** Adds a remark that invalidates the run. */
  fail(text: string, section?: ControllerSectionName): void {
    this.remark(text, section);
    this.failures.push(text);
  }

  /** Saves a sample immediately, so that an interrupted run loses nothing. */
  async record(sample: Sample<ControllerSectionName>): Promise<void> {
    await this.journal.add(sample);
    await this.save(sample.section);
    const values = Object.entries(sample.values).map(
      ([key, value]) => `${key} ${Math.round(value * 10) / 10}`,
    );
    console.error(
      `${sample.section} ${sample.case}, round ${sample.round + 1}: ${sample.server}: ${values.join(", ")}`,
    );
  }
}

/** `20,000 objects in kube-apiserver` */
export function caseText(server: BenchServer, objects: number): string {
  return `${objects.toLocaleString("en-US")} objects in ${server.name}`;
}
