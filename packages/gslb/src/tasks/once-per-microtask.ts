/** Drops calls that repeat a key before the next microtask, as when one read brings many events about the same Service. */
export function oncePerMicrotask(handle: (key: string) => void): (key: string) => void {
  const handled = new Set<string>();
  return (key) => {
    if (handled.has(key)) return;
    if (handled.size === 0) queueMicrotask(() => handled.clear());
    handled.add(key);
    handle(key);
  };
}
