import { whileWaiting, type Runtime } from "@meridian/runtime";

/** Waits for something, but no longer than this. Rejects with the signal's reason. */
export async function waitAtMost(
  { clock }: Pick<Runtime, "clock">,
  { ms, signal }: { readonly ms: number; readonly signal: AbortSignal },
  awaited: Promise<unknown>,
): Promise<void> {
  await whileWaiting(Promise.race([awaited, clock.sleep(ms, signal).catch(() => {})]), signal);
}
