import { DnsError, type DnsClient, type TsigKey, type ZoneTransferClient } from "@meridian/dns";
import type { Clock, Endpoint } from "@meridian/runtime";
import { serialIn } from "../peers/soa-response.ts";
import { ChildAbort } from "../tasks/child-abort.ts";
import type { DecodedReport, DecodeReport, ReportSummary } from "./decode-report.ts";
import type { ObserverAccount } from "./observer-budget.ts";
import { reportOrigin, type Candidate } from "./observer-report.ts";
import type { ReportIndex } from "./report-index.ts";

export interface ReportReaderOptions {
  readonly clock: Clock;
  readonly dnsClient: Pick<DnsClient, "query">;
  readonly transfers: Pick<ZoneTransferClient, "fetchZone">;
  readonly deadlineMs: number;
  readonly decode: DecodeReport;
}

export interface ReportRequest {
  readonly servers: readonly Endpoint[];
  readonly key: TsigKey;
  readonly signal: AbortSignal;
  /** The lowercase geo tag of the cluster that should answer. Absent for a witness. */
  readonly geoTag: string | undefined;
}

/**
 * How long a report counts after it was last read. Queries reach a cluster's replicas at random, and a replica must not
 * drop out of the vote because it missed a few.
 */
export const reportLifetimeMs = 10_000;
const transferTimeoutMs = 5_000;
const jitterMs = 100;
/** Enough for a report of the largest size, even if it does not compress. */
const recordsMax = 3_000;
/** Replicas usually ask for the same probes, and for the previous and the new ones during a change. */
const candidateListsMax = 2;

interface KnownReport {
  readonly serial: number;
  readonly report: ReportSummary;
  /** Dropped while it does not fit the budget. Its size still counts, so that the refusal lasts. */
  others: ReportIndex | undefined;
  readonly othersBytes: number;
  readAtMs: number;
}

/** Reads the reports of one peer's replicas, or of one witness, for one zone. */
export class ReportReader {
  /** Whether the last query took much longer than the one before, as it does when packets are lost. */
  wasDelayed = false;
  #queryMs = Infinity;
  readonly #origin: string;
  readonly #options: ReportReaderOptions;
  /** By process. */
  readonly #known = new Map<string, KnownReport>();
  /** By `probesDigest`, oldest first. */
  readonly #candidates = new Map<string, readonly Candidate[]>();
  readonly #account: ObserverAccount | undefined;
  #keepsOthers = true;

  constructor(zone: string, options: ReportReaderOptions, account: ObserverAccount | undefined) {
    this.#account = account;
    this.#origin = reportOrigin(zone);
    this.#options = options;
  }

  /** The latest report of each process. */
  get reports(): readonly ReportSummary[] {
    return [...this.#known.values()].map(({ report }) => report);
  }

  get indexes(): readonly ReportIndex[] {
    return [...this.#known.values()].flatMap(({ report, others }) =>
      others === undefined ? [report.index] : [report.index, others],
    );
  }

  /** `undefined` if they are no longer kept. `read` can then transfer them again. */
  candidatesOf({ probesDigest }: ReportSummary): readonly Candidate[] | undefined {
    return this.#candidates.get(probesDigest);
  }

  dropCandidates(): void {
    this.#candidates.clear();
  }

  /** Restarts the lifetime of every report. */
  renew(): void {
    for (const known of this.#known.values()) known.readAtMs = this.#options.clock.monotonicMs();
  }

  /** Drops outdated reports, and what no longer fits the budget. */
  expire(): void {
    const nowMs = this.#options.clock.monotonicMs();
    for (const [process, { readAtMs }] of this.#known)
      if (nowMs - readAtMs > reportLifetimeMs) this.#known.delete(process);
    this.#applyBudget();
  }

  /** Queries the serial, and transfers the report if it is new. @returns the report, or why it cannot be read */
  async read(request: ReportRequest, needsCandidates: boolean): Promise<ReportSummary | string> {
    const { clock, dnsClient, deadlineMs } = this.#options;
    const { servers, key, signal } = request;
    const startMs = clock.monotonicMs();
    const verdict = await dnsClient.query({
      servers,
      key,
      signal,
      name: this.#origin,
      type: "SOA",
      deadlineMs,
    });
    const queryMs = clock.monotonicMs() - startMs;
    this.wasDelayed = queryMs > 2 * this.#queryMs + jitterMs;
    this.#queryMs = queryMs;
    if (verdict.state === "unreachable") return "it does not respond, or uses a different peer key";
    const serial = serialIn(verdict);
    if (verdict.state !== "answered" || serial === undefined)
      return "it uses a different peer key, or does not serve the zone";
    const known = [...this.#known.values()].find((each) => each.serial === serial);
    if (known === undefined || this.#isIncomplete(known, needsCandidates))
      return this.#transfer({ ...request, servers: [verdict.server] });
    known.readAtMs = clock.monotonicMs();
    return known.report;
  }

  async #transfer({ servers, key, signal, geoTag }: ReportRequest): Promise<ReportSummary | string> {
    const { clock, transfers, decode } = this.#options;
    using abort = new ChildAbort(signal);
    const cancel = clock.after(transferTimeoutMs, () => abort.end());
    const primaries = servers.map((server) => ({ ...server, key }));
    const result = await transfers
      .fetchZone({ zone: this.#origin, primaries, signal: abort.signal, startMeter })
      .catch(() => undefined)
      .finally(cancel);
    signal.throwIfAborted();
    if (result?.kind !== "whole") return "zone transfers over TCP fail";
    // Unknown fields are not validated, and can be nested deeply enough to overflow the stack.
    const report = await decode(result.sets).catch(() => undefined);
    signal.throwIfAborted();
    if (report === undefined) return "its report is invalid";
    if (report.geoTag !== geoTag)
      return `its address belongs to ${report.geoTag === undefined ? "a witness" : `the cluster ${report.geoTag}`}`;
    return this.#store(report, result.soa.serial);
  }

  /** Whether a part that was dropped is needed again. */
  #isIncomplete({ report, others }: KnownReport, needsCandidates: boolean): boolean {
    return (
      (this.#keepsOthers && others === undefined) ||
      (needsCandidates && this.candidatesOf(report) === undefined)
    );
  }

  #store({ candidates, others, ...report }: DecodedReport, serial: number): ReportSummary {
    const readAtMs = this.#options.clock.monotonicMs();
    this.#known.set(report.process, { serial, report, others, othersBytes: others.bytes, readAtMs });
    this.#applyBudget();
    if (!this.#candidates.has(report.probesDigest)) this.#candidates.set(report.probesDigest, candidates);
    if (this.#candidates.size > candidateListsMax)
      this.#candidates.delete(this.#candidates.keys().next().value!);
    return report;
  }

  #applyBudget(): void {
    const all = [...this.#known.values()];
    this.#keepsOthers =
      this.#account?.request(all.reduce((sum, { othersBytes }) => sum + othersBytes, 0)) ?? true;
    if (!this.#keepsOthers) for (const known of all) known.others = undefined;
  }
}

function startMeter(): (records: readonly unknown[]) => void {
  let count = 0;
  return (records) => {
    if ((count += records.length) > recordsMax)
      throw new DnsError("TooLarge", "the report has too many records");
  };
}
