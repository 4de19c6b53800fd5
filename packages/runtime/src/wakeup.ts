/** Lets one loop wait for work. A wake-up before the wait is not lost, and several count as one. */
export class Wakeup {
  #isPending = false;
  #resolve: (() => void) | undefined;

  wake(): void {
    this.#isPending = true;
    this.#resolve?.();
  }

  /**
   * Resolves at the next wake-up, or at once if there was one since the last wait. Also resolves when the signal
   * aborts.
   */
  async wait(signal?: AbortSignal): Promise<void> {
    if (!this.#isPending && signal?.aborted !== true) {
      let onAbort = (): void => {};
      await new Promise<void>((resolve) => {
        this.#resolve = onAbort = resolve;
        signal?.addEventListener("abort", onAbort);
      });
      // A long-lived signal must not collect listeners.
      signal?.removeEventListener("abort", onAbort);
    }
    this.#isPending = false;
    this.#resolve = undefined;
  }
}
