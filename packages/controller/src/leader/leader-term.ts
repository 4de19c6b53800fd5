import type { Clock } from "@meridian/runtime";
import { ControllerError } from "../controller-error.ts";
import type { Moment } from "./lease-record.ts";

/**
 * One period of leadership. Once it ends, it never resumes.
 *
 * `leading` checks the clocks on every read. `signal` relies on timers, so it can abort late after the process was
 * paused. Check `leading` or call `throwIfLost` immediately before an action that only one process may take. A request
 * sent before a pause can still arrive after it; only a `resourceVersion` precondition protects against that.
 */
export interface LeaderTerm {
  /** Aborts when the term ends, with the shutdown reason or a ControllerError `LeadershipLost`. */
  readonly signal: AbortSignal;
  /** True while no other candidate can have acquired the Lease. */
  readonly leading: boolean;
  /** @throws ControllerError `LeadershipLost`, or the shutdown reason */
  throwIfLost(): void;
}

/** Interval between expiry checks while leading. */
const checkMs = 1_000;

interface TermOptions {
  readonly lease: string;
  readonly renewDeadlineMs: number;
  readonly renewed: Moment;
  /** Called at most once, even if the term was already stopped and its work is still shutting down. */
  readonly onLost: (lost: ControllerError) => void;
}

/** The elector's side of a term, which expires `renewDeadlineMs` after the last renewal. */
export class RenewableTerm implements LeaderTerm {
  readonly #clock: Pick<Clock, "monotonicMs" | "now" | "after">;
  readonly #options: TermOptions;
  readonly #ending = new AbortController();
  #renewed: Moment;
  #lost: ControllerError | undefined;
  #cancelCheck: () => void = () => {};

  /** `renewed` is when the request that acquired the Lease was sent. */
  constructor(clock: Pick<Clock, "monotonicMs" | "now" | "after">, options: TermOptions) {
    this.#clock = clock;
    this.#options = options;
    this.#renewed = options.renewed;
    this.#check();
  }

  get signal(): AbortSignal {
    return this.#ending.signal;
  }

  get leading(): boolean {
    return this.#isHeld() && !this.#ending.signal.aborted;
  }

  throwIfLost(): void {
    this.#isHeld();
    this.#ending.signal.throwIfAborted();
  }

  /** Set once the Lease is lost. Stopping a term does not set it. */
  get lost(): ControllerError | undefined {
    this.#isHeld();
    return this.#lost;
  }

  /** Time until the renew deadline. */
  get remainingMs(): number {
    return this.#options.renewDeadlineMs - sinceMs(this.#clock, this.#renewed);
  }

  renew(renewed: Moment): void {
    this.#renewed = renewed;
  }

  /** Ends the term because the Lease was lost. */
  lose(why: string): void {
    if (this.#lost !== undefined) return;
    this.#lost = new ControllerError("LeadershipLost", `lost leader lease ${this.#options.lease}: ${why}`);
    this.#ending.abort(this.#lost);
    this.close();
    this.#options.onLost(this.#lost);
  }

  /** Ends the term while the Lease is still held, so that the work can finish before another leader starts. */
  stop(reason: unknown): void {
    this.#ending.abort(reason);
  }

  /** Cancels the expiry timer. */
  close(): void {
    this.#cancelCheck();
  }

  #isHeld(): boolean {
    if (this.#lost !== undefined) return false;
    if (this.remainingMs > 0) return true;
    this.lose(`not renewed within ${this.#options.renewDeadlineMs} ms`);
    return false;
  }

  #check(): void {
    if (!this.#isHeld()) return;
    this.#cancelCheck = this.#clock.after(Math.min(checkMs, this.remainingMs), () => this.#check());
  }
}

/**
 * Elapsed time by whichever clock reports more: the monotonic clock stops while the machine is suspended, and the wall
 * clock can be set back. A large forward jump of the wall clock looks like a suspend and ends the term.
 */
export function sinceMs(clock: Pick<Clock, "monotonicMs" | "now">, moment: Moment): number {
  return Math.max(clock.monotonicMs() - moment.monotonicMs, clock.now() - moment.wallMs);
}
