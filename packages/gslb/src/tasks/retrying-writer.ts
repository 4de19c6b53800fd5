import { Wakeup, type Clock } from "@meridian/runtime";

export interface RetryingWriterOptions {
  /** Writes the current state of the object with this name. */
  readonly write: (name: string, signal: AbortSignal) => Promise<void>;
  /** Called when a write has failed and will be retried. */
  readonly onFailure: (name: string, error: unknown) => void;
  /** The delay after one failure. It doubles with each further one, up to `retryMsMax`. */
  readonly firstRetryMs: number;
  readonly retryMsMax: number;
}

/**
 * Writes changed objects one at a time, and retries with exponential backoff. Unlike in a `Controller`, the backoff
 * covers all objects and a change does not cut it short, so frequent changes add no load to a failing API server.
 */
export class RetryingWriter {
  readonly #clock: Pick<Clock, "sleep">;
  readonly #options: RetryingWriterOptions;
  readonly #dirty = new Set<string>();
  readonly #changed = new Wakeup();
  #failures = 0;

  constructor(clock: Pick<Clock, "sleep">, options: RetryingWriterOptions) {
    this.#clock = clock;
    this.#options = options;
  }

  /** Whether the last write failed. */
  get isFailing(): boolean {
    return this.#failures > 0;
  }

  enqueue(name: string): void {
    this.#dirty.add(name);
    this.#changed.wake();
  }

  async run(signal: AbortSignal): Promise<void> {
    while (!signal.aborted) {
      const [name] = this.#dirty;
      await (name === undefined ? this.#changed.wait(signal) : this.#write(name, signal));
    }
  }

  async #write(name: string, signal: AbortSignal): Promise<void> {
    const { write, onFailure, firstRetryMs, retryMsMax } = this.#options;
    this.#dirty.delete(name);
    try {
      await write(name, signal);
      this.#failures = 0;
    } catch (error) {
      if (signal.aborted) return;
      const delayMs = Math.min(retryMsMax, firstRetryMs * 2 ** this.#failures++);
      this.#dirty.add(name);
      onFailure(name, error);
      await this.#clock.sleep(delayMs, signal).catch(() => {});
    }
  }
}
