import type { Clock } from "@meridian/runtime";
import { onAbort } from "./shared-abort.ts";

/** Further items are dropped, so that a server that repeats its response cannot exhaust memory. */
const itemsMax = 64;

/** A bounded queue with a single consumer that waits with a timeout. */
export class Inbox<Item> {
  readonly #clock: Clock;
  readonly #items: Item[] = [];
  #wake: (() => void) | undefined;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  push(item: Item): void {
    if (this.#items.length >= itemsMax) return;
    this.#items.push(item);
    this.#wake?.();
  }

  /** Returns the next item, or `undefined` if none arrives within `ms`. Rejects with `signal.reason` when aborted. */
  async next(ms: number, signal?: AbortSignal): Promise<Item | undefined> {
    signal?.throwIfAborted();
    if (this.#items.length === 0 && ms > 0) {
      await new Promise<void>((resolve, reject) => {
        const finish = (settle: () => void): void => {
          cancel();
          unsubscribe?.();
          this.#wake = undefined;
          settle();
        };
        const cancel = this.#clock.after(ms, () => finish(resolve));
        const unsubscribe = signal && onAbort(signal, () => finish(() => reject(signal.reason)));
        this.#wake = () => finish(resolve);
      });
    }
    return this.#items.shift();
  }
}
