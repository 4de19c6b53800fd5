import type { Runtime } from "@meridian/runtime";

export interface PollOptions {
  readonly signal: AbortSignal;
  /** Default: no timeout. */
  readonly timeoutMs?: number;
  readonly intervalMs?: number;
}

/** Resolves when `isDone` returns true, or after the timeout. Rejects with the signal's reason if it aborts. */
export async function pollUntil(
  { clock }: Pick<Runtime, "clock">,
  { signal, timeoutMs = Infinity, intervalMs = 20 }: PollOptions,
  isDone: () => boolean,
): Promise<void> {
  for (let waitedMs = 0; waitedMs < timeoutMs && !isDone(); waitedMs += intervalMs)
    await clock.sleep(intervalMs, signal);
}
