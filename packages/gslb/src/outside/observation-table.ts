import { getOrInsert } from "@meridian/runtime/internal";
import type { Observation } from "../decide/health/health-check-state.ts";
import type { Steps } from "../tasks/steps.ts";
import type { ObservedAddress, ObserverReport } from "./observer-report.ts";

/** The reports of each observer's processes, by the observer's name. */
export type ZoneReports = ReadonlyMap<string, readonly ObserverReport[]>;

interface HostEntry {
  /** By observer, cluster and address. */
  readonly seen: Map<string, ObservedAddress>;
  /** By cluster and address. */
  readonly reportedFailing: Set<string>;
}

/** If replicas differ, the first of these counts. One that reaches an address shows that it is reachable. */
const precedence: readonly Observation["state"][] = ["passing", "failing", "unknown", "notAllowed"];

/** Indexes the reports of one zone by host. */
export class ObservationTable {
  /** The observers of each cluster, sorted, by its lowercase geo tag. */
  readonly #observers = new Map<string, Set<string>>();
  readonly #hosts = new Map<string, HostEntry>();

  static *build(reports: ZoneReports): Steps<ObservationTable> {
    const table = new ObservationTable();
    for (const observer of [...reports.keys()].sort())
      for (const report of reports.get(observer)!) yield* table.#add(observer, report);
    return table;
  }

  of(geoTag: string, host: string, address: string): readonly Observation[] {
    const cluster = geoTag.toLowerCase();
    return [...(this.#observers.get(cluster) ?? [])].map((observer) => {
      const { state = "unknown", cause } =
        this.#hosts.get(host)?.seen.get(`${observer} ${cluster} ${address}`) ?? {};
      return { observer, state, ...(cause && { cause }) };
    });
  }

  isReportedFailing(geoTag: string, host: string, address: string): boolean {
    return this.#hosts.get(host)?.reportedFailing.has(`${geoTag.toLowerCase()} ${address}`) === true;
  }

  /** Changes whenever the results for a host may. */
  fingerprint(host: string): string {
    const { seen = [], reportedFailing = [] } = this.#hosts.get(host) ?? {};
    const observers = [...this.#observers].map(([cluster, names]) => [cluster, ...names]);
    return JSON.stringify([observers, [...seen], [...reportedFailing]]);
  }

  *#add(observer: string, { candidates, observed }: ObserverReport): Steps {
    const entryOf = (host: string): HostEntry =>
      getOrInsert(this.#hosts, host, () => ({ seen: new Map(), reportedFailing: new Set() }));
    for (const { host, failing } of candidates)
      for (const address of failing)
        entryOf(host).reportedFailing.add(`${observer.toLowerCase()} ${address}`);
    for (const { geoTag, addresses } of observed) {
      if (geoTag === observer.toLowerCase()) continue;
      getOrInsert(this.#observers, geoTag, () => new Set<string>()).add(observer);
      for (const each of addresses) {
        const { seen } = entryOf(each.host);
        const id = `${observer} ${geoTag} ${each.address}`;
        const other = seen.get(id);
        if (other === undefined || precedence.indexOf(each.state) < precedence.indexOf(other.state))
          seen.set(id, each);
        yield;
      }
    }
  }
}
