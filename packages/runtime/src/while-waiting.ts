/**
 * Waits for `work`, but rejects with the signal's reason if it aborts first. The work itself is not cancelled, and if
 * it fails after the abort, the error is ignored. The abort listener is removed when the work settles.
 */
export function whileWaiting<T>(work: Promise<T>, signal: AbortSignal | undefined): Promise<T> {
  if (signal === undefined) return work;
  return new Promise<T>((resolve, reject) => {
    const onAbort = (): void => reject(signal.reason as Error);
    if (signal.aborted) onAbort();
    else signal.addEventListener("abort", onAbort, { once: true });
    work.then(resolve, reject).finally(() => signal.removeEventListener("abort", onAbort));
  });
}
