import { WorkSlices, type TsigKey } from "@meridian/dns";
import type { Endpoint, Logger } from "@meridian/runtime";
import type { HealthChecks } from "../checks/health-checks.ts";
import type { Steps } from "../tasks/steps.ts";
import type { TaskScope } from "../tasks/task-scope.ts";
import { ObservationTable, type ZoneReports } from "./observation-table.ts";
import type { ObserverBudget } from "./observer-budget.ts";
import { ObserverLink } from "./observer-link.ts";
import type { Candidate, ObservedCluster, ObserverReport } from "./observer-report.ts";
import { PeerProbes } from "./peer-probes.ts";
import { indexReport, type ReportIndex } from "./report-index.ts";
import { ReportReader, type ReportReaderOptions } from "./report-reader.ts";

/** A peer or witness. */
export interface Counterpart {
  readonly name: string;
  readonly isWitness: boolean;
  /** Empty unless it can be queried directly, with the key. */
  readonly servers: readonly Endpoint[];
  /** Whether it has announced a restart, through which its reports still count. */
  readonly isRestarting: boolean;
}

export interface ZoneObserverOptions extends ReportReaderOptions {
  /** This cluster's geo tag. */
  readonly self: string;
  readonly isWitness: boolean;
  readonly process: string;
  readonly log: Logger;
  readonly checks: HealthChecks;
  readonly budgets?: Readonly<Record<"outside-probes" | "outside-reports", ObserverBudget>> | undefined;
  readonly tasks: TaskScope;
  /** Called for each candidate's host whose observations may have changed. */
  readonly onChange: (host: string) => void;
}

/** `idle` applies while no cluster has candidates. */
export const pollIntervalsMs = { active: 500, idle: 2_000 } as const;

/** Exchanges candidates and observations with the peers and witnesses of one zone. */
export class ZoneObserver {
  readonly #zone: string;
  readonly #options: ZoneObserverOptions;
  readonly #links = new Map<string, { readonly link: ObserverLink; readonly tasks: TaskScope }>();
  /** The failures that were last logged, by counterpart. */
  readonly #logged = new Map<string, string | undefined>();
  #report: ObserverReport;
  #ownIndex: { readonly report: ObserverReport; readonly index: ReportIndex } | undefined;
  #table = new ObservationTable();
  /** The hosts for which `#table` was compared with the previous one. */
  #comparedHosts: ReadonlySet<string> = new Set();
  #tableBuild: Steps | undefined;
  /** What `#report` and `#table` were built from. */
  #reportInputs: readonly unknown[] = [];
  #tableInputs: readonly unknown[] = [];

  constructor(zone: string, options: ZoneObserverOptions) {
    this.#zone = zone;
    this.#options = options;
    this.#report = { ...this.#identity, candidates: [], observed: [] };
  }

  /** This process's report. It is the same object while it is unchanged, and so is `table`. */
  get report(): ObserverReport {
    return this.#report;
  }

  get table(): ObservationTable {
    return this.#table;
  }

  /** Why a counterpart has been unusable for some time, if it has. */
  failureOf(name: string): string | undefined {
    return this.#links.get(name)?.link.lastingFailure;
  }

  /** Starts the polls that are due, and drops what has expired. */
  poll(counterparts: readonly Counterpart[], key: TsigKey | undefined, onResult: () => void): void {
    for (const name of this.#links.keys())
      if (!counterparts.some((each) => each.name === name)) this.#close(name);
    const reports = [...this.#links.values()].flatMap(({ link }) => link.reader.reports);
    const isActive = this.#report.candidates.length > 0 || reports.some(({ probesBytes }) => probesBytes > 0);
    // Timers are not exact, and a poll that is slightly early must not wait for another tick.
    const intervalMs =
      (isActive ? pollIntervalsMs.active : pollIntervalsMs.idle) - pollIntervalsMs.active / 2;
    for (const counterpart of counterparts) {
      const { name, isWitness, servers, isRestarting } = counterpart;
      const geoTag = isWitness ? undefined : name.toLowerCase();
      const { link, tasks } = this.#links.getOrInsertComputed(name, () => this.#open(counterpart));
      if (isRestarting) link.renew();
      else link.expire();
      if (key === undefined) link.failure = "this cluster has no peer key";
      else if (servers.length === 0) link.failure = "it cannot be queried directly";
      else if (link.isDue(intervalMs))
        tasks.start("read an observer's report", (signal) =>
          link.poll({ servers, key, signal, geoTag }, this.#options.self).then(onResult),
        );
      // A cluster's trouble with a peer is logged by its peer session.
      if (isWitness || this.#options.isWitness) this.#logFailure(name);
    }
  }

  /** Rebuilds the report and the table if their inputs have changed. */
  update(candidates: readonly Candidate[]): void {
    const { isWitness, clock, tasks } = this.#options;
    const links = [...this.#links].map(([name, { link }]) => ({ name, link }));
    const reaches = isWitness
      ? links.flatMap(({ name, link }) => (link.isLost ? [] : name.toLowerCase()))
      : undefined;
    const reportInputs = [candidates, reaches?.join(), ...links.map(({ link }) => link.observed)];
    if (!areSame(reportInputs, this.#reportInputs)) {
      const observed = links.flatMap(({ name, link: { observed: addresses } }) =>
        addresses === undefined ? [] : [{ geoTag: name.toLowerCase(), addresses }],
      );
      this.#reportInputs = reportInputs;
      this.#report = {
        ...this.#identity,
        ...(reaches && { reaches }),
        candidates,
        observed: reachesNothing(observed) ? [] : observed,
      };
    }
    const reports = new Map(links.map(({ name, link }) => [name, link.reader.indexes]));
    const tableInputs = [this.#report, ...[...reports.values()].flat()];
    if (this.#tableBuild !== undefined || areSame(tableInputs, this.#tableInputs)) return;
    this.#tableInputs = tableInputs;
    const steps = (this.#tableBuild = this.#replaceTable(this.#report, reports));
    tasks.start("index observations", () => new WorkSlices(clock).finish(steps));
  }

  *#replaceTable(report: ObserverReport, others: ZoneReports): Steps {
    const { candidates } = report;
    try {
      if (this.#ownIndex?.report !== report) this.#ownIndex = { report, index: yield* indexReport(report) };
      const table = new ObservationTable(new Map([[this.#options.self, [this.#ownIndex.index]], ...others]));
      const changed: string[] = [];
      for (const { host } of candidates) {
        // A new candidate may have been planned with any earlier table.
        const isNew = !this.#comparedHosts.has(host);
        if (isNew || !table.agreesWith(this.#table, host)) changed.push(host);
        yield;
      }
      this.#table = table;
      this.#comparedHosts = new Set(candidates.map(({ host }) => host));
      for (const host of changed) this.#options.onChange(host);
    } finally {
      this.#tableBuild = undefined;
    }
    // Reports may have arrived meanwhile.
    this.update(this.#report.candidates);
  }

  close(): void {
    this.#tableBuild?.return();
    for (const name of this.#links.keys()) this.#close(name);
  }

  get #identity(): Pick<ObserverReport, "process" | "geoTag"> {
    const { self, isWitness, process } = this.#options;
    return isWitness ? { process } : { process, geoTag: self.toLowerCase() };
  }

  #logFailure(name: string): void {
    const problem = this.failureOf(name);
    if (problem === this.#logged.get(name)) return;
    this.#logged.set(name, problem);
    const { log, isWitness } = this.#options;
    const fields = { zone: this.#zone, peer: name };
    const subject = isWitness ? "a cluster" : "a witness";
    if (problem === undefined) log.info(`${subject} is usable again`, fields);
    else log.warn(`${subject} is unusable`, { ...fields, problem });
  }

  #open({ name, isWitness }: Counterpart): { readonly link: ObserverLink; readonly tasks: TaskScope } {
    const { clock, checks, budgets } = this.#options;
    const zone = this.#zone;
    const tasks = this.#options.tasks.child();
    const probeAccount = budgets?.["outside-probes"].open(zone, name, tasks.signal);
    const reportAccount = budgets?.["outside-reports"].open(zone, name, tasks.signal);
    const probes =
      isWitness || !checks.isEnabled
        ? undefined
        : new PeerProbes(checks, { geoTag: name, zone, account: probeAccount });
    return {
      link: new ObserverLink(clock, new ReportReader(zone, this.#options, reportAccount), probes),
      tasks,
    };
  }

  #close(name: string): void {
    const { link, tasks } = this.#links.get(name)!;
    tasks.abort(new Error("the observer was removed"));
    link.stopObserving();
    this.#links.delete(name);
    this.#logged.delete(name);
  }
}

/** No response from any address of several clusters points to this process's own egress, such as a policy that allows only DNS. */
function reachesNothing(observed: readonly ObservedCluster[]): boolean {
  const probed = observed
    .map(({ addresses }) => addresses.filter(({ state }) => state === "passing" || state === "failing"))
    .filter((addresses) => addresses.length > 0);
  return probed.length > 1 && probed.flat().every(({ cause }) => cause === "no response");
}

function areSame(a: readonly unknown[], b: readonly unknown[]): boolean {
  return a.length === b.length && a.every((each, index) => each === b[index]);
}
