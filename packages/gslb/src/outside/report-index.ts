import type { Steps } from "../tasks/steps.ts";
import type { ObservedAddress, ObserverReport } from "./observer-report.ts";

/** What one report says about one host. */
export interface HostVerdicts {
  /** The reporting cluster's own addresses that it has found to be failing. */
  readonly failing: string[];
  readonly observed: [
    geoTag: string,
    address: string,
    state: ObservedAddress["state"],
    cause?: NonNullable<ObservedAddress["cause"]>,
  ][];
}

/**
 * The verdicts of one report, by host. Every replica reports on every other cluster, so their number grows with the
 * square of the fleet. They are kept as text, which hosts with equal verdicts share.
 */
export interface ReportIndex {
  /** The lowercase geo tags of the clusters that the report covers. */
  readonly clusters: readonly string[];
  /** `HostVerdicts` as JSON. */
  readonly hosts: ReadonlyMap<string, string>;
  /** Its estimated memory. */
  readonly bytes: number;
}

/** A map entry and the headers of its strings. */
const entryBytes = 80;

export function* indexReport(report: Pick<ObserverReport, "candidates" | "observed">): Steps<ReportIndex> {
  const byHost = new Map<string, HostVerdicts>();
  const verdictsOf = (host: string): HostVerdicts =>
    byHost.getOrInsertComputed(host, () => ({ failing: [], observed: [] }));
  for (const { host, failing } of report.candidates)
    for (const address of failing) verdictsOf(host).failing.push(address);
  for (const { geoTag, addresses } of report.observed)
    for (const { host, address, state, cause } of addresses) {
      verdictsOf(host).observed.push(
        cause === undefined ? [geoTag, address, state] : [geoTag, address, state, cause],
      );
      yield;
    }
  return { clusters: report.observed.map(({ geoTag }) => geoTag), ...(yield* encode(byHost)) };
}

function* encode(byHost: ReadonlyMap<string, HostVerdicts>): Steps<Omit<ReportIndex, "clusters">> {
  const hosts = new Map<string, string>();
  const distinct = new Map<string, string>();
  let bytes = 0;
  for (const [host, verdicts] of byHost) {
    const text = JSON.stringify(verdicts);
    bytes += entryBytes + host.length + (distinct.has(text) ? 0 : text.length);
    hosts.set(
      host,
      distinct.getOrInsertComputed(text, () => text),
    );
    yield;
  }
  return { hosts, bytes };
}
