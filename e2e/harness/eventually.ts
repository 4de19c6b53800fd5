/** Polls `check` until it returns without throwing, and returns its value. Defaults: every 100 ms, for up to 20 s. */
export async function eventually<T>(
  what: string,
  check: () => Promise<T> | T,
  options: { readonly withinMs?: number | undefined; readonly everyMs?: number } = {},
): Promise<T> {
  const deadline = performance.now() + (options.withinMs ?? 20_000);
  for (;;) {
    try {
      return await check();
    } catch (error) {
      if (performance.now() > deadline) {
        // The benchmarks print only the message, so it repeats the first line of the cause.
        const [last] = String(error).split("\n");
        throw new Error(`${what}: not within ${options.withinMs ?? 20_000} ms (${last})`, { cause: error });
      }
    }
    await new Promise((resolve) => setTimeout(resolve, options.everyMs ?? 100));
  }
}

/** Polls `check` for `forMs` and fails as soon as it throws. Use it to assert that something does not change. */
export async function throughout(
  what: string,
  check: () => Promise<void> | void,
  options: { readonly forMs: number; readonly everyMs?: number },
): Promise<void> {
  const deadline = performance.now() + options.forMs;
  do {
    try {
      await check();
    } catch (error) {
      throw new Error(`${what}: broken ${Math.round(deadline - performance.now())} ms before the end`, {
        cause: error,
      });
    }
    await new Promise((resolve) => setTimeout(resolve, options.everyMs ?? 100));
  } while (performance.now() < deadline);
}
