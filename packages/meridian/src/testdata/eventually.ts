import assert from "node:assert/strict";
import { setTimeout as sleep } from "node:timers/promises";

export interface Polling {
  /** The timeout. Default: 60 s. */
  readonly withinMs?: number | undefined;
  /** The interval. Default: 25 ms. */
  readonly everyMs?: number | undefined;
}

/** Polls `check` until it returns without throwing, and returns its value. */
export async function eventually<T>(
  what: string,
  check: () => Promise<T> | T,
  { withinMs = 60_000, everyMs = 25 }: Polling = {},
): Promise<T> {
  const deadline = performance.now() + withinMs;
  for (;;) {
    try {
      return await check();
    } catch (error) {
      if (performance.now() > deadline) {
        // The benchmarks print only the message, so it repeats the first line of the cause.
        const [last] = String(error).split("\n");
        throw new Error(`${what}: not within ${withinMs} ms (${last})`, { cause: error });
      }
    }
    await sleep(everyMs);
  }
}

/** Polls `read` until it returns a truthy value, and returns that. */
export function until<T>(
  what: string,
  read: () => Promise<T> | T,
  polling?: Polling,
): Promise<NonNullable<T>> {
  return eventually(what, async () => (await read()) || assert.fail("not yet"), polling);
}
