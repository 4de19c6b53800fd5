import type { Clock } from "@meridian/runtime";

/** One timer per key. Unlike `Controller.enqueueAfter`, a due key does not wait for a worker. */
export class KeyTimers {
  readonly #clock: Pick<Clock, "after">;
  readonly #onDue: (key: string) => void;
  readonly #cancels = new Map<string, () => void>();
  readonly #due: string[] = [];
  #isStopped = false;

  /** @param onDue called without a pause for all keys that are due together, so that their work can be batched */
  constructor(clock: Pick<Clock, "after">, onDue: (key: string) => void) {
    this.#clock = clock;
    this.#onDue = onDue;
  }

  /** Replaces a key's timer. `undefined` cancels it. */
  set(key: string, ms: number | undefined): void {
    this.#cancels.get(key)?.();
    if (ms === undefined || this.#isStopped) this.#cancels.delete(key);
    else
      this.#cancels.set(
        key,
        this.#clock.after(Math.max(1, ms), () => this.#expire(key)),
      );
  }

  stop(): void {
    this.#isStopped = true;
    this.#due.length = 0;
    for (const key of this.#cancels.keys()) this.set(key, undefined);
  }

  #expire(key: string): void {
    this.#cancels.delete(key);
    if (this.#due.push(key) > 1) return;
    this.#clock.after(0, () => {
      for (const due of this.#due.splice(0)) this.#onDue(due);
    });
  }
}
