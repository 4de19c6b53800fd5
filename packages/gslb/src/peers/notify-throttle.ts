import { isNewerSerial } from "@meridian/dns";
import type { Clock } from "@meridian/runtime";

const intervalMs = 1000;
/** The shorter interval for authenticated NOTIFYs, which come from trusted clusters. */
const authenticatedIntervalMs = 100;
/** For an authenticated NOTIFY with a new serial, which may be a failover. Repeating it gains nothing. */
const newSerialIntervalMs = 20;

export interface ThrottledNotify {
  readonly isAuthenticated?: boolean;
  readonly serial?: number | undefined;
}

/**
 * Runs the action at once for the first NOTIFY of a burst, then at most once per interval. NOTIFYs are coalesced but
 * never dropped, so a flood costs one check per second, or ten if it is authenticated. A peer that keeps changing causes up to 50.
 */
export class NotifyThrottle {
  readonly #clock: Clock;
  readonly #action: () => void;
  #lastMs = Number.NEGATIVE_INFINITY;
  #due: { readonly atMs: number; readonly cancel: () => void } | undefined;
  #newestSerial: number | undefined;
  #isClosed = false;

  constructor(clock: Clock, action: () => void) {
    this.#clock = clock;
    this.#action = action;
  }

  trigger({ isAuthenticated = false, serial }: ThrottledNotify = {}): void {
    let delayMs = isAuthenticated ? authenticatedIntervalMs : intervalMs;
    if (isAuthenticated && serial !== undefined && this.#isNew(serial)) {
      this.#newestSerial = serial;
      delayMs = newSerialIntervalMs;
    }
    const atMs = this.#lastMs + delayMs;
    if (this.#isClosed || (this.#due !== undefined && this.#due.atMs <= atMs)) return;
    this.#due?.cancel();
    const wait = atMs - this.#clock.monotonicMs();
    if (wait <= 0) this.#fire();
    else this.#due = { atMs, cancel: this.#clock.after(wait, () => this.#fire()) };
  }

  close(): void {
    this.#isClosed = true;
    this.#due?.cancel();
  }

  #isNew(serial: number): boolean {
    return this.#newestSerial === undefined || isNewerSerial(serial, this.#newestSerial);
  }

  #fire(): void {
    this.#due = undefined;
    this.#lastMs = this.#clock.monotonicMs();
    this.#action();
  }
}
