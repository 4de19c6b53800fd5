import { setTimeout as sleep } from "node:timers/promises";

/** Retries `check` until it does not throw, and returns its result. */
export async function eventually<T>(
  what: string,
  check: () => Promise<T> | T,
  timeoutMs = 60_000,
): Promise<T> {
  const endMs = performance.now() + timeoutMs;
  for (;;) {
    try {
      return await check();
    } catch (error) {
      if (performance.now() > endMs) throw new Error(`timed out waiting for: ${what}`, { cause: error });
      await sleep(25);
    }
  }
}
