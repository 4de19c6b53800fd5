import { isAlreadyExists, isConflict, isNotFound, leaseType, type Lease } from "@meridian/kube";
import type { Clock, Logger, Random } from "@meridian/runtime";
import { absentIfNotFound } from "../client/absent-if-not-found.ts";
import type { RequestOptions } from "../client/requests.ts";
import { ControllerError } from "../controller-error.ts";
import { electionTimes, retryJitter } from "./election-options.ts";
import type { ElectionTimes, LeaderElectionOptions } from "./election-options.ts";
import { RenewableTerm, sinceMs, type LeaderTerm } from "./leader-term.ts";
import { annotated, nextStep, emptyLeaseView, released, viewAfter } from "./lease-record.ts";
import type { Candidate, LeaseView, Moment } from "./lease-record.ts";

/** The parts of the runtime that leader election uses. */
export interface LeaderElectionRuntime {
  readonly clock: Clock;
  readonly random: Pick<Random, "float" | "uuid">;
  readonly log: Logger;
}

/** The state of the election, as observed by this candidate. */
export interface LeaderStatus {
  readonly leading: boolean;
  /** The last observed holder, or `undefined` if the Lease is unheld or has not been read yet. */
  readonly holder: string | undefined;
  /** The Lease's `leaseTransitions`. */
  readonly transitions: number;
  /** How long the leader's work has kept running since the Lease was lost. If this grows, restart the process. */
  readonly overdueMs: number;
  /** The number of renewals whose optimistic update failed. */
  readonly slowPaths: number;
}

/**
 * Elects a leader with a Lease (coordination.k8s.io/v1). It is compatible with client-go candidates.
 *
 * `run` acquires the Lease, calls `lead(term)`, renews the Lease until `lead` ends, and releases it. If no renewal
 * succeeds within the renew deadline, `term.signal` aborts and `run` rejects.
 *
 * By default, the leader steps down 10 s after *sending* its last successful renewal, and other candidates take over 15
 * s after *observing* the last change. Each uses its own clock, so terms cannot overlap unless one clock runs 1.5 times
 * as fast as another. Deleting the Lease does not notify the leader, so there can then be two leaders for 2 s.
 */
export class LeaderElector {
  /** The unique holder identity: the candidate's name and a random suffix. */
  readonly identity: string;
  readonly #clock: Clock;
  readonly #random: Pick<Random, "float">;
  readonly #log: Logger;
  readonly #options: LeaderElectionOptions;
  readonly #times: ElectionTimes;
  readonly #candidate: Candidate;
  #view: LeaseView = emptyLeaseView;
  #readAtMs = -Infinity;
  #changedAtMs = -Infinity;
  /** When the last successful renewal was sent. */
  #renewed: Moment | undefined;
  #term: RenewableTerm | undefined;
  #lostAtMs: number | undefined;
  /** True while the outcome of the last write is unknown. */
  #writeUnconfirmed = false;
  #slowPaths = 0;
  #running = false;

  /** @throws ControllerError `InvalidElection` */
  constructor(runtime: LeaderElectionRuntime, options: LeaderElectionOptions) {
    this.#times = electionTimes(options);
    this.identity = `${options.candidate}_${runtime.random.uuid()}`;
    this.#clock = runtime.clock;
    this.#random = runtime.random;
    const { namespace, name } = options;
    this.#log = runtime.log.child({ lease: `${namespace}/${name}`, identity: this.identity });
    this.#options = options;
    const { leaseDurationMs } = this.#times;
    this.#candidate = { namespace, name, identity: this.identity, leaseDurationMs };
  }

  /** The lease's name. */
  get name(): string {
    return this.#options.name;
  }

  /**
   * When this candidate last saw the Lease change, as by a renewal, in monotonic milliseconds. The first read, and the first
   * after an outage, do not count, because the change may be much older.
   */
  get leaseChangedAtMs(): number {
    return this.#changedAtMs;
  }

  /** The Lease's annotations, as last read or written. */
  get annotations(): Readonly<Record<string, string>> {
    return this.#view.lease?.metadata.annotations ?? {};
  }

  get status(): LeaderStatus {
    const holder = this.#view.record?.holderIdentity ?? "";
    return {
      leading: this.#term?.leading ?? false,
      holder: holder === "" ? undefined : holder,
      transitions: this.#view.record?.leaseTransitions ?? 0,
      overdueMs: this.#lostAtMs === undefined ? 0 : this.#clock.monotonicMs() - this.#lostAtMs,
      slowPaths: this.#slowPaths,
    };
  }

  /**
   * Waits until this candidate is the leader, then calls `lead` once. Put all leader-only work in `lead`, and stop it
   * when `term.signal` aborts. The Lease is still renewed during a graceful shutdown. Resolves when `lead` has returned
   * and the Lease has been released.
   *
   * `run` can be called again afterwards, but most programs exit and let the kubelet restart them.
   *
   * @throws ControllerError `LeadershipLost` (after `lead` has ended) or `AlreadyRunning`; any error from `lead`
   */
  async run(signal: AbortSignal, lead: (term: LeaderTerm) => Promise<void>): Promise<void> {
    if (this.#running) {
      throw new ControllerError(
        "AlreadyRunning",
        `leader election for lease ${this.#options.name} is already running`,
      );
    }
    this.#running = true;
    try {
      const renewed = await this.#campaign(signal);
      if (renewed !== undefined) await this.#lead(renewed, { signal, lead });
    } finally {
      this.#term = undefined;
      this.#lostAtMs = undefined;
      await this.#release();
      this.#running = false;
    }
  }

  /** Retries until the Lease is acquired. Resolves with `undefined` if the signal aborts first. */
  async #campaign(signal: AbortSignal): Promise<Moment | undefined> {
    const { retryPeriodMs, renewDeadlineMs } = this.#times;
    let failures = 0;
    let holder: string | undefined;
    while (!signal.aborted) {
      try {
        await this.#tryAcquireOrRenew({ signal, deadlineMs: renewDeadlineMs / 2 });
        failures = 0;
      } catch (error) {
        if (signal.aborted) break;
        // Losing the race to another candidate is routine. Otherwise, warn only once per outage.
        failures = isAlreadyExists(error) || isConflict(error) ? 0 : failures + 1;
        const fields = { error, attempt: failures };
        if (failures === 1) this.#log.warn("failed to acquire lease", fields);
        else this.#log.debug("failed to acquire lease", fields);
      }
      const renewed = this.#renewed;
      // A response that arrives after the renew deadline does not start a term. The next attempt renews the Lease.
      if (renewed !== undefined && sinceMs(this.#clock, renewed) < renewDeadlineMs) return renewed;
      if (this.status.holder !== holder) {
        holder = this.status.holder;
        this.#log.info("lease is held by another candidate", { holder });
      }
      await this.#sleep(retryPeriodMs * (1 + retryJitter * this.#random.float()), signal);
    }
    return undefined;
  }

  async #lead(
    renewed: Moment,
    { signal, lead }: { signal: AbortSignal; lead: (term: LeaderTerm) => Promise<void> },
  ): Promise<void> {
    const { namespace, name } = this.#options;
    const { renewDeadlineMs } = this.#times;
    const term = new RenewableTerm(this.#clock, {
      lease: `${namespace}/${name}`,
      renewDeadlineMs,
      renewed,
      onLost: (lost) => this.#noteLost(lost),
    });
    this.#term = term;
    const onStop = (): void => term.stop(signal.reason);
    if (signal.aborted) onStop();
    else signal.addEventListener("abort", onStop, { once: true });

    this.#log.info("acquired lease");
    this.#recordEvent("became leader");
    const workEnded = new AbortController();
    const renewing = this.#renewWhileLeading(term, workEnded.signal);
    const work = async (): Promise<void> => (term.signal.aborted ? undefined : lead(term));
    const [outcome] = await Promise.allSettled([work()]);
    workEnded.abort();
    await renewing;
    term.close();
    signal.removeEventListener("abort", onStop);

    const { lost } = term;
    this.#recordEvent("stopped leading");
    if (lost !== undefined) throw lost;
    // Rejecting with the abort reason is a normal shutdown.
    if (outcome.status === "rejected" && !(signal.aborted && outcome.reason === signal.reason))
      throw outcome.reason;
  }

  /** Renews the Lease until the work ends or the term is lost. */
  async #renewWhileLeading(term: RenewableTerm, workEnded: AbortSignal): Promise<void> {
    const { retryPeriodMs, renewDeadlineMs } = this.#times;
    while (!workEnded.aborted && term.lost === undefined) {
      // Retry faster as the deadline nears, in case the API server recovers just before it.
      const fasterRetryMs = Math.max(retryPeriodMs / 4, term.remainingMs / 2);
      await this.#sleep(Math.min(retryPeriodMs, fasterRetryMs), workEnded);
      if (workEnded.aborted || term.lost !== undefined) return;
      const deadlineMs = Math.min(renewDeadlineMs / 2, Math.max(1, term.remainingMs));
      try {
        await this.#tryAcquireOrRenew({ signal: workEnded, deadlineMs });
        const { holderIdentity } = this.#view.record ?? {};
        if (holderIdentity !== this.identity) term.lose(`the current holder is ${holderIdentity ?? "unset"}`);
        else if (this.#renewed !== undefined) term.renew(this.#renewed);
      } catch (error) {
        if (!workEnded.aborted)
          this.#log.debug("failed to renew lease", { error, remainingMs: term.remainingMs });
      }
    }
  }

  /** Acquires or renews the Lease if possible. Otherwise only observes its holder. */
  async #tryAcquireOrRenew(request: RequestOptions): Promise<void> {
    // Fast path: the holder already has the latest version and can skip the read.
    if (this.#view.lease !== undefined && this.#view.record?.holderIdentity === this.identity) {
      try {
        return await this.#write(request);
      } catch (error) {
        if (request.signal?.aborted === true) throw error;
        this.#slowPaths++;
        // A read would fail in the same way, so leave it to the next attempt.
        if (!isConflict(error) && !isNotFound(error)) throw error;
      }
    }
    await this.#read(request);
    await this.#write(request);
  }

  async #read(request: RequestOptions): Promise<void> {
    const { client, namespace, name } = this.#options;
    this.#observe(await absentIfNotFound(client.get<Lease>(leaseType, { namespace, name }, request)));
  }

  async #write(request: RequestOptions): Promise<void> {
    // Take the time before sending: other candidates may observe the write at any point after that.
    const sent = this.#moment();
    const step = nextStep(this.#view, this.#candidate, sent);
    if (step.do === "wait") return;
    const { client, annotations } = this.#options;
    const lease = annotations === undefined ? step.lease : annotated(step.lease, annotations());
    this.#writeUnconfirmed = true;
    this.#observe(
      step.do === "create"
        ? await client.create<Lease>(leaseType, lease, request)
        : await client.update<Lease>(leaseType, lease, request),
    );
    this.#writeUnconfirmed = false;
    if (this.#view.record?.holderIdentity === this.identity) this.#renewed = sent;
  }

  /** Releases the Lease so that others need not wait for it to expire. Failures are only logged. */
  async #release(): Promise<void> {
    const never = new AbortController().signal;
    const request = { signal: never, deadlineMs: this.#times.renewDeadlineMs / 2 };
    try {
      if (this.#writeUnconfirmed) await this.#read(request);
      for (let attempt = 1; attempt <= 2; attempt++) {
        const lease = released(this.#view, this.#candidate, this.#moment());
        if (lease === undefined) return;
        try {
          this.#observe(await this.#options.client.update<Lease>(leaseType, lease, request));
          this.#log.info("released lease");
          return;
        } catch (error) {
          // On a conflict, either a late renewal was applied or another candidate holds the Lease.
          if (!isConflict(error) || attempt === 2) throw error;
          await this.#read(request);
        }
      }
    } catch (error) {
      this.#log.info("failed to release lease", { error });
    } finally {
      this.#renewed = undefined;
      this.#writeUnconfirmed = false;
    }
  }

  #observe(lease: Lease | undefined): void {
    const nowMs = this.#clock.monotonicMs();
    const { unchangedSinceMs } = this.#view;
    this.#view = viewAfter(this.#view, lease, nowMs);
    const hasMissedRead = nowMs - this.#readAtMs > this.#times.retryPeriodMs * (2 + retryJitter);
    if (this.#view.unchangedSinceMs !== unchangedSinceMs && !hasMissedRead) this.#changedAtMs = nowMs;
    this.#readAtMs = nowMs;
  }

  #noteLost(lost: ControllerError): void {
    this.#lostAtMs = this.#clock.monotonicMs();
    this.#log.error("leadership lost", { error: lost });
  }

  #recordEvent(what: string): void {
    const { lease } = this.#view;
    if (lease === undefined) return;
    const message = `${this.identity} ${what}`;
    this.#options.events?.record(lease, { type: "Normal", reason: "LeaderElection", message });
  }

  #moment(): Moment {
    return { monotonicMs: this.#clock.monotonicMs(), wallMs: this.#clock.now() };
  }

  async #sleep(ms: number, signal: AbortSignal): Promise<void> {
    await this.#clock.sleep(ms, signal).catch(() => {});
  }
}
