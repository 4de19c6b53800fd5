const callbacksBySignal = new WeakMap<AbortSignal, Set<() => void>>();

/**
 * Calls `callback` when the signal aborts, unless the returned function was called before. All callbacks of a signal share one
 * listener, because Node searches the listeners to add or remove one, and hundreds of queries can have the same signal.
 */
export function onAbort(signal: AbortSignal, callback: () => void): () => void {
  const callbacks = callbacksBySignal.getOrInsertComputed(signal, () => new Set<() => void>());
  if (callbacks.size === 0) signal.addEventListener("abort", callAll);
  callbacks.add(callback);
  return () => {
    callbacks.delete(callback);
    if (callbacks.size === 0) signal.removeEventListener("abort", callAll);
  };
}

function callAll(this: AbortSignal): void {
  for (const callback of callbacksBySignal.get(this)!) callback();
}
