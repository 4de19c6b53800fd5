import type { Clock } from "@meridian/runtime";

/** The expiry time is in shared memory, so that workers see the lease expire even if the renewing thread hangs. */
const octets = 8;

/**
 * A lease that the publisher of `ReservedNames` renews periodically. After it expires, every thread answers SERVFAIL
 * for those names, because the data may be stale. Other names are unaffected. The lease does not expire until it has
 * been renewed once.
 */
export class PublicationLease {
  readonly memory: SharedArrayBuffer;
  readonly #until: Float64Array;
  readonly #clock: Pick<Clock, "monotonicMs">;

  constructor(clock: Pick<Clock, "monotonicMs">, memory?: SharedArrayBuffer) {
    this.#clock = clock;
    this.memory = memory ?? new SharedArrayBuffer(octets);
    this.#until = new Float64Array(this.memory);
    if (memory === undefined) this.#until[0] = Number.POSITIVE_INFINITY;
  }

  /** Sets the lease to expire `ms` milliseconds from now. */
  renew(ms: number): void {
    this.#until[0] = this.#clock.monotonicMs() + ms;
  }

  get isOver(): boolean {
    return this.#clock.monotonicMs() >= this.#until[0]!;
  }
}
