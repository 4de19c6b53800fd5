import type { Clock } from "@meridian/runtime";

const intervalMs = 1000;
/** The shorter interval for authenticated NOTIFYs, which come from trusted clusters. */
const authenticatedIntervalMs = 100;

/**
 * Runs the action at once for the first NOTIFY of a burst, then at most once per interval. NOTIFYs are coalesced but
 * never dropped, so a flood costs one check per second, or ten if it is authenticated.
 */
export class NotifyThrottle {
  readonly #clock: Clock;
  readonly #action: () => void;
  #lastMs = Number.NEGATIVE_INFINITY;
  #due: { readonly atMs: number; readonly cancel: () => void } | undefined;
  #isClosed = false;

  constructor(clock: Clock, action: () => void) {
    this.#clock = clock;
    this.#action = action;
  }

  trigger({ isAuthenticated = false }: { readonly isAuthenticated?: boolean } = {}): void {
    const atMs = this.#lastMs + (isAuthenticated ? authenticatedIntervalMs : intervalMs);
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

  #fire(): void {
    this.#due = undefined;
    this.#lastMs = this.#clock.monotonicMs();
    this.#action();
  }
}
