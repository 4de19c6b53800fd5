import { createHash } from "node:crypto";
import { WorkSlices, type RecordSet } from "@meridian/dns";
import type { Clock } from "@meridian/runtime";
import type { Steps } from "../tasks/steps.ts";
import { parseReportRecords, type Candidate, type ObserverReport } from "./observer-report.ts";
import { indexReport, type ReportIndex } from "./report-index.ts";

/** The part of a report that is always kept. */
export interface ReportSummary extends Pick<ObserverReport, "process"> {
  readonly geoTag: ObserverReport["geoTag"];
  readonly reaches: ObserverReport["reaches"];
  /** The verdicts on this cluster, and the reporting cluster's own failures. */
  readonly index: ReportIndex;
  /** Equal for reports that ask for the same probes. */
  readonly probesDigest: string;
  /** The estimated memory of those probes. It does not depend on health, so a failure never stops them. */
  readonly probesBytes: number;
}

export interface DecodedReport extends ReportSummary {
  readonly candidates: readonly Candidate[];
  /** The verdicts on third clusters. They only tell sooner that no address would remain after a withdrawal. */
  readonly others: ReportIndex;
}

/** `undefined` if the report is invalid. */
export type DecodeReport = (sets: readonly RecordSet[]) => Promise<DecodedReport | undefined>;

/** The check of one address for one host, with its candidate and its verdict. */
const checkBytes = 1_200;
/** A periodic probe, which equal checks of one address share. */
const probeBytes = 1_500;
/** A report with more records, from a few hundred addresses on, waits for the other large ones. */
const smallReportRecords = 2;

/** Decodes large reports one at a time, because each briefly takes megabytes, and an outage changes them all at once. */
export function reportDecoder(clock: Clock, self: string): DecodeReport {
  let queue: Promise<unknown> = Promise.resolve();
  return (sets) => {
    const run = (): ReturnType<DecodeReport> =>
      new WorkSlices(clock).finish(decode(sets, self.toLowerCase()));
    if (sets.filter(({ type }) => type === "TXT").length <= smallReportRecords) return run();
    const decoded = queue.then(run);
    queue = decoded.then(ignore, ignore);
    return decoded;
  };
}

function ignore(): void {}

function* decode(sets: readonly RecordSet[], self: string): Steps<DecodedReport | undefined> {
  const report = yield* parseReportRecords(sets);
  if (report === undefined) return undefined;
  const { process, geoTag, reaches, candidates } = report;
  const index = yield* indexReport({
    candidates,
    observed: report.observed.filter((each) => each.geoTag === self),
  });
  const others = yield* indexReport({
    candidates: [],
    observed: report.observed.filter((each) => each.geoTag !== self && each.geoTag !== geoTag),
  });
  return { process, geoTag, reaches, candidates, index, others, ...(yield* summarizeProbes(candidates)) };
}

function* summarizeProbes(
  candidates: readonly Candidate[],
): Steps<Pick<ReportSummary, "probesDigest" | "probesBytes">> {
  const digest = createHash("sha256");
  const probes = new Set<string>();
  let probesBytes = 0;
  for (const { host, namespace, check, addresses } of candidates) {
    const checkText = JSON.stringify(check);
    digest.update(JSON.stringify([host, namespace, addresses]) + checkText);
    probesBytes += 2 * checkText.length + addresses.length * (checkBytes + 4 * host.length);
    for (const address of addresses) {
      const probe = `${address} ${checkText}`;
      if (!probes.has(probe)) probesBytes += probeBytes + probe.length;
      probes.add(probe);
    }
    yield;
  }
  return { probesDigest: digest.digest("base64"), probesBytes };
}
