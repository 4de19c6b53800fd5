/** The room for entries in a ConfigMap, whose data is limited to 1 MiB. */
export const entriesBytesMax: number = 2 ** 20 - 1_024;

/** Chooses the entries to store in a shared ConfigMap. The smallest go first, so that a large one cannot displace others. */
export function fitEntries<T>(
  entries: readonly T[],
  bytesOf: (entry: T) => number,
  bytesMax: number,
): { readonly kept: readonly T[]; readonly omitted: readonly T[] } {
  const sized = entries.map((entry) => ({ entry, bytes: bytesOf(entry) }));
  const kept: T[] = [];
  const omitted: T[] = [];
  let total = 0;
  for (const { entry, bytes } of sized.sort((a, b) => a.bytes - b.bytes)) {
    total += bytes;
    if (total <= bytesMax) kept.push(entry);
    else omitted.push(entry);
  }
  return { kept, omitted };
}
