import { deepEqual } from "@meridian/kube";
import type { Observation } from "../decide/health/health-check-state.ts";
import type { HostVerdicts, ReportIndex } from "./report-index.ts";

/** The reports of each observer's processes, by the observer's name. */
export type ZoneReports = ReadonlyMap<string, readonly ReportIndex[]>;

/** What all reports say about one host. */
interface HostEntry {
  /** The entry of each report, from which the rest was decoded. */
  readonly texts: readonly (string | undefined)[];
  /** By observer, cluster and address. */
  readonly seen: Map<string, Observation>;
  /** By cluster and address. */
  readonly reportedFailing: Set<string>;
  fingerprint?: string;
}

/** If replicas differ, the first of these counts. One that reaches an address shows that it is reachable. */
const precedence: readonly Observation["state"][] = ["passing", "failing", "unknown", "notAllowed"];

/** Combines the reports of one zone. */
export class ObservationTable {
  /** Sorted by observer. */
  readonly #reports: readonly { readonly observer: string; readonly index: ReportIndex }[];
  /** The observers of each cluster, sorted, by its lowercase geo tag. */
  readonly #observers = new Map<string, Set<string>>();
  /** Who reports on which clusters. */
  readonly #layout: string;
  /** A host is read several times in a row, and the next one usually has the same verdicts. */
  #lastEntry: HostEntry | undefined;

  constructor(reports: ZoneReports = new Map()) {
    this.#reports = [...reports.keys()]
      .sort()
      .flatMap((observer) => reports.get(observer)!.map((index) => ({ observer, index })));
    this.#layout = JSON.stringify(this.#reports.map(({ observer, index }) => [observer, index.clusters]));
    for (const { observer, index } of this.#reports)
      for (const geoTag of index.clusters)
        this.#observers.getOrInsertComputed(geoTag, () => new Set<string>()).add(observer);
  }

  of(geoTag: string, host: string, address: string): readonly Observation[] {
    const cluster = geoTag.toLowerCase();
    const { seen } = this.#entryOf(host);
    return [...(this.#observers.get(cluster) ?? [])].map(
      (observer) => seen.get(`${observer} ${cluster} ${address}`) ?? { observer, state: "unknown" },
    );
  }

  isReportedFailing(geoTag: string, host: string, address: string): boolean {
    return this.#entryOf(host).reportedFailing.has(`${geoTag.toLowerCase()} ${address}`);
  }

  /** Whether another table has the same results for a host. */
  agreesWith(other: ObservationTable, host: string): boolean {
    const hasSameReports =
      this.#layout === other.#layout && deepEqual(this.#textsOf(host), other.#textsOf(host));
    return hasSameReports || this.#fingerprint(host) === other.#fingerprint(host);
  }

  #textsOf(host: string): HostEntry["texts"] {
    return this.#reports.map(({ index }) => index.hosts.get(host));
  }

  #fingerprint(host: string): string {
    const entry = this.#entryOf(host);
    return (entry.fingerprint ??= JSON.stringify([
      [...this.#observers].map(([cluster, names]) => [cluster, ...names]),
      [...entry.seen],
      [...entry.reportedFailing],
    ]));
  }

  #entryOf(host: string): HostEntry {
    const texts = this.#textsOf(host);
    if (this.#lastEntry !== undefined && deepEqual(this.#lastEntry.texts, texts)) return this.#lastEntry;
    const entry: HostEntry = { texts, seen: new Map(), reportedFailing: new Set() };
    for (const [at, text] of texts.entries())
      if (text !== undefined)
        addVerdicts(entry, this.#reports[at]!.observer, JSON.parse(text) as HostVerdicts);
    return (this.#lastEntry = entry);
  }
}

function addVerdicts(
  { seen, reportedFailing }: HostEntry,
  observer: string,
  { failing, observed }: HostVerdicts,
): void {
  for (const address of failing) reportedFailing.add(`${observer.toLowerCase()} ${address}`);
  for (const [geoTag, address, state, cause] of observed) {
    const id = `${observer} ${geoTag} ${address}`;
    const other = seen.get(id);
    if (other === undefined || precedence.indexOf(state) < precedence.indexOf(other.state))
      seen.set(id, { observer, state, ...(cause && { cause }) });
  }
}
