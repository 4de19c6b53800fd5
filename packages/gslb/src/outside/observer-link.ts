import { WorkSlices } from "@meridian/dns";
import type { Clock } from "@meridian/runtime";
import { areSameLists, type Steps } from "../tasks/steps.ts";
import type { ReportSummary } from "./decode-report.ts";
import type { Candidate, ObservedAddress } from "./observer-report.ts";
import type { PeerProbes } from "./peer-probes.ts";
import { reportLifetimeMs, type ReportReader, type ReportRequest } from "./report-reader.ts";

/** The exchange with one peer or witness about one zone. */
export class ObserverLink {
  readonly reader: ReportReader;
  /** This process's verdicts on the peer's addresses. Absent while it is not one of the peer's observers. */
  observed: readonly ObservedAddress[] | undefined;
  /** Why the last poll failed. */
  failure: string | undefined;
  readonly #clock: Clock;
  /** Absent for a witness, or if checks are off. */
  readonly #probes: PeerProbes | undefined;
  #probeUpdate: Steps | undefined;
  /** Whether the peer's candidates fitted the budget at the last poll. */
  #mayProbe = false;
  #isPolling = false;
  #polledAtMs = -Infinity;
  #succeededAtMs: number;
  /** When the counterpart last reached this process, as far as its reports say. */
  #reachedAtMs: number;
  /** After a failed or delayed poll, when the probes that the same fault may have hit will have ended. */
  #distrustUntilMs: number | undefined;

  constructor(clock: Clock, reader: ReportReader, probes: PeerProbes | undefined) {
    this.#clock = clock;
    this.reader = reader;
    this.#probes = probes;
    this.#succeededAtMs = this.#reachedAtMs = clock.monotonicMs();
  }

  /** Whether no poll has succeeded for as long as a report counts. */
  get isLost(): boolean {
    return this.#clock.monotonicMs() - this.#succeededAtMs > reportLifetimeMs;
  }

  /** Why the link has been unusable for as long as a report counts, if it has. */
  get lastingFailure(): string | undefined {
    if (this.isLost) return this.failure;
    return this.#succeededAtMs - this.#reachedAtMs > reportLifetimeMs
      ? "it does not reach this cluster at the address in its --peers"
      : undefined;
  }

  isDue(intervalMs: number): boolean {
    return !this.#isPolling && this.#clock.monotonicMs() - this.#polledAtMs >= intervalMs;
  }

  /**
   * Reads the report. A verdict is published only after a poll that began after it has succeeded. That shows that this
   * process could still reach something outside its cluster, so broken egress never yields a failing verdict.
   */
  async poll(request: ReportRequest, self: string): Promise<void> {
    this.#isPolling = true;
    this.#polledAtMs = this.#clock.monotonicMs();
    try {
      const verdicts = this.#probes && (await new WorkSlices(this.#clock).finish(this.#probes.verdicts()));
      const report = await this.reader.read(request, this.#mayProbe);
      request.signal.throwIfAborted();
      if (typeof report === "string") return void (this.failure = report);
      const nowMs = this.#clock.monotonicMs();
      if (this.failure !== undefined || this.reader.wasDelayed)
        this.#distrustUntilMs = nowMs + (this.#probes?.timeoutMs ?? 0);
      this.failure = undefined;
      this.#succeededAtMs = nowMs;
      if (report.reaches?.includes(self.toLowerCase()) !== false) this.#reachedAtMs = nowMs;
      const candidates = this.#admit(report);
      if (candidates === undefined) return;
      this.#probeUpdate = this.#updateProbes(candidates, verdicts);
      await new WorkSlices(this.#clock).finish(this.#probeUpdate);
    } finally {
      this.#isPolling = false;
    }
  }

  /** Stops observing the peer if its probes do not fit. @returns the candidates, if they are known and may be probed */
  #admit(report: ReportSummary): readonly Candidate[] | undefined {
    this.#mayProbe = this.#probes?.reserve(report.probesBytes) === true;
    if (!this.#mayProbe) this.stopObserving();
    return this.reader.candidatesOf(report);
  }

  /** @param verdicts those from before the poll */
  *#updateProbes(candidates: readonly Candidate[], verdicts: ObserverLink["observed"]): Steps {
    if (this.#probes === undefined) return;
    if (this.#distrustUntilMs !== undefined) {
      if (this.#succeededAtMs >= this.#distrustUntilMs) this.#distrustUntilMs = undefined;
      yield* this.#probes.forgetNewFailuresInSteps(this.observed ?? []);
    } else if (!(yield* areSameLists(verdicts, this.observed))) this.observed = verdicts;
    yield* this.#probes.setInSteps(candidates);
  }

  /** Keeps both sides' verdicts through the peer's announced restart, and for their usual lifetime afterwards. */
  renew(): void {
    this.#succeededAtMs = this.#reachedAtMs = this.#clock.monotonicMs();
    this.reader.renew();
  }

  expire(): void {
    this.reader.expire();
    if (!this.isLost) return;
    this.stopObserving();
    this.#probes?.reserve(0);
  }

  stopObserving(): void {
    this.observed = undefined;
    this.#probeUpdate?.return();
    this.#probes?.stop();
    this.reader.dropCandidates();
  }
}
