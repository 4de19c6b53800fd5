import { whileWaiting, type Runtime } from "@meridian/runtime";

/** Waits for a promise, or resolves after `ms`. Rejects with the signal's reason if it aborts. */
export async function waitAtMost(
  { clock }: Pick<Runtime, "clock">,
  { ms, signal }: { readonly ms: number; readonly signal: AbortSignal },
  awaited: Promise<unknown>,
): Promise<void> {
  await whileWaiting(Promise.race([awaited, clock.sleep(ms, signal).catch(() => {})]), signal);
}
