/** Closes resources in reverse order. Unlike `AsyncDisposableStack`, it can be used again, and does not wrap failures. */
export class ClosingStack implements AsyncDisposable {
  #closers: (() => PromiseLike<void>)[] = [];

  use<T extends AsyncDisposable>(opened: T): T {
    this.defer(() => opened[Symbol.asyncDispose]());
    return opened;
  }

  defer(close: () => PromiseLike<void>): void {
    this.#closers.push(close);
  }

  /** Closes every resource once, even if some fail. @throws the first failure */
  async close(): Promise<void> {
    const closers = this.#closers.reverse();
    this.#closers = [];
    const failures: unknown[] = [];
    for (const close of closers) {
      try {
        await close();
      } catch (error) {
        failures.push(error);
      }
    }
    if (failures.length > 0) throw failures[0];
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }
}
