import { eventually as poll, type Polling } from "@meridian/meridian/internal/testdata/eventually";

export { until } from "@meridian/meridian/internal/testdata/eventually";

/** Polls every 100 ms for up to 20 s by default, because most of these checks start a program such as dig. */
export function eventually<T>(
  what: string,
  check: () => Promise<T> | T,
  { withinMs = 20_000, everyMs = 100 }: Polling = {},
): Promise<T> {
  return poll(what, check, { withinMs, everyMs });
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
