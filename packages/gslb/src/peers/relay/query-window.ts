import type { Clock } from "@meridian/runtime";

const sizeMin = 8;
/** A relay refuses more. */
const sizeMax = 128;
/** A response counts as queued if it takes this much longer than the fastest one. */
const queueMsMax = 100;

/**
 * Limits the queries in flight through one relay. The limit grows while responses are prompt, and shrinks while they queue.
 * Otherwise a relay that is short of CPU would send its reports late too, and the peer would be declared dead.
 */
export class QueryWindow {
  readonly #clock: Pick<Clock, "monotonicMs">;
  readonly #waiting: (() => void)[] = [];
  #size = sizeMin;
  #inFlight = 0;
  #fastestMs = Infinity;

  constructor(clock: Pick<Clock, "monotonicMs">) {
    this.#clock = clock;
  }

  /** Runs `query` once there is room. The wait needs no signal, because the queries in flight end with the same one. */
  async run<T>(query: () => Promise<T>, isAnswered: (result: T) => boolean): Promise<T> {
    await new Promise<void>((resolve) => {
      this.#waiting.push(resolve);
      this.#startWaiting();
    });
    const sentAtMs = this.#clock.monotonicMs();
    try {
      const result = await query();
      this.#resize(isAnswered(result) ? this.#clock.monotonicMs() - sentAtMs : undefined);
      return result;
    } finally {
      this.#inFlight -= 1;
      this.#startWaiting();
    }
  }

  #resize(responseMs: number | undefined): void {
    this.#fastestMs = Math.min(this.#fastestMs, responseMs ?? Infinity);
    const isPrompt = responseMs !== undefined && responseMs <= this.#fastestMs + queueMsMax;
    // A window that is not full shrinks too, because nothing shows that the relay could handle it (RFC 7661).
    const step = isPrompt && this.#waiting.length > 0 ? 0.5 : -0.5;
    this.#size = Math.min(sizeMax, Math.max(sizeMin, this.#size + step));
  }

  #startWaiting(): void {
    while (this.#waiting.length > 0 && this.#inFlight < Math.floor(this.#size)) {
      this.#inFlight += 1;
      this.#waiting.shift()!();
    }
  }
}
