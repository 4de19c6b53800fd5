/** Limits concurrent transfers to one per key (client and zone) and `max` in total. The rest wait in FIFO order. */
export class TransferSlots {
  readonly #max: number;
  readonly #waitingMax: number;
  readonly #running = new Set<string>();
  #waiting: { readonly key: string; readonly start: () => void }[] = [];

  constructor(options: { readonly max: number; readonly waitingMax: number }) {
    this.#max = options.max;
    this.#waitingMax = options.waitingMax;
  }

  /**
   * Waits for a slot and returns an idempotent function that releases it. Returns `undefined` if the queue is full.
   * Rejects with `signal.reason` when aborted.
   */
  async acquire(key: string, signal: AbortSignal): Promise<(() => void) | undefined> {
    signal.throwIfAborted();
    if (!this.#mayStart(key)) {
      if (this.#waiting.length >= this.#waitingMax) return undefined;
      await new Promise<void>((resolve, reject) => {
        const entry = {
          key,
          start: (): void => {
            signal.removeEventListener("abort", onAbort);
            resolve();
          },
        };
        const onAbort = (): void => {
          this.#waiting = this.#waiting.filter((other) => other !== entry);
          reject(signal.reason);
        };
        signal.addEventListener("abort", onAbort, { once: true });
        this.#waiting.push(entry);
      });
    } else {
      this.#running.add(key);
    }
    let held = true;
    return () => {
      if (!held) return;
      held = false;
      this.#running.delete(key);
      this.#startNext();
    };
  }

  #mayStart(key: string): boolean {
    return this.#running.size < this.#max && !this.#running.has(key);
  }

  #startNext(): void {
    const index = this.#waiting.findIndex(({ key }) => this.#mayStart(key));
    if (index < 0) return;
    const [next] = this.#waiting.splice(index, 1);
    // Reserve the slot now, because the waiter resumes asynchronously.
    this.#running.add(next!.key);
    next!.start();
  }
}
