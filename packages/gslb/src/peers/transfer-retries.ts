import type { TransferKeepAlive } from "@meridian/dns";
import type { Clock } from "@meridian/runtime";
import { maxAttempts } from "./hedged-transfer.ts";
import type { TransferredView, ViewChange } from "./transferred-view.ts";

export type TransferResult =
  | { readonly change: ViewChange | undefined; readonly isBehind: boolean }
  /** `undefined` if the transfer arrived but could not be applied. */
  | { readonly failure: string | undefined; readonly isTooLarge?: true };

export interface ConnectionOptions {
  /** The delay for `hedgedTransfer`. Without hedging, a reused connection to a replica that has frozen would cost a timeout. */
  readonly hedgeMs: number;
  readonly keepAlive: TransferKeepAlive;
}

/** The time that a server gets to start a transfer, besides the round trips. */
const transferStartMs = 100;
/** How long a connection stays open after a transfer. That includes applying it, which can take over 3 s. */
const keepAliveMs = 4_000;
/** How long to wait for the connected replica to publish a newer serial: about as long as a full transfer would take. */
const catchUp = { msPerHost: 0.2, msMax: 500, retryMs: 25 };

/**
 * Repeats a direct transfer that finds no change, because it has reached a replica that lacks the reported serial.
 *
 * Shortly after a change, the same replica gets time to catch up, because another may not have served the view's serial and would
 * send the whole zone. After that, each attempt opens a connection, which the load balancer may send to a current replica.
 */
export class TransferRetries {
  readonly #clock: Clock;
  readonly #backoffMs: number;
  readonly #view: () => TransferredView;
  #lastQueryMs = Infinity;
  #hedgeMs = transferStartMs;
  /** When a transfer last changed the view, in monotonic milliseconds. */
  #changedAtMs = -Infinity;
  /** Only one connection is tried until then, because the last `maxAttempts` all reached an outdated replica. */
  #backoffUntilMs = -Infinity;

  constructor(clock: Clock, backoffMs: number, view: () => TransferredView) {
    this.#clock = clock;
    this.#backoffMs = backoffMs;
    this.#view = view;
  }

  /**
   * Takes the duration of a signed SOA query. The thread that answers it also serves transfers, so a busy peer gets more time for
   * a transfer's two round trips. The faster of two queries counts, because one may have been retransmitted.
   */
  recordQuery(queryMs: number): void {
    this.#hedgeMs = transferStartMs + 2 * Math.min(queryMs, this.#lastQueryMs);
    this.#lastQueryMs = queryMs;
  }

  /** Calls `transfer` until it fails, the view's serial changes, or no attempt is left. Returns the last result. */
  async run(
    transfer: (connection: ConnectionOptions) => Promise<TransferResult>,
    signal: AbortSignal,
  ): Promise<TransferResult> {
    const clock = this.#clock;
    const { serial, records } = this.#view();
    const startMs = clock.monotonicMs();
    const hasRecentChange = startMs < this.#changedAtMs + keepAliveMs;
    const waitMs = hasRecentChange ? Math.min(catchUp.msMax, catchUp.msPerHost * records.size) : 0;
    let connections = 0;
    let result: TransferResult;
    do {
      const isWaiting = clock.monotonicMs() + catchUp.retryMs <= startMs + waitMs;
      result = await transfer({
        hedgeMs: isWaiting ? Math.max(this.#hedgeMs, waitMs) : this.#hedgeMs,
        keepAlive: { idleMs: keepAliveMs, isKeptIfCurrent: isWaiting, signal },
      });
      if ("failure" in result) break;
      if (result.change !== undefined) this.#changedAtMs = clock.monotonicMs();
      if (this.#view().serial !== serial) break;
      if (isWaiting) await clock.sleep(catchUp.retryMs, signal);
      else if (!this.#mayReconnect(++connections)) break;
      // A relayed transfer or the removal of the key can change the serial during the sleep.
    } while (this.#view().serial === serial);
    return result;
  }

  /** Each connection takes a NAT port, and some load balancers always choose the same replica. */
  #mayReconnect(connections: number): boolean {
    const nowMs = this.#clock.monotonicMs();
    if (connections === maxAttempts) this.#backoffUntilMs = nowMs + this.#backoffMs;
    return nowMs >= this.#backoffUntilMs;
  }
}
