/** The room for entries in a ConfigMap, whose data is limited to 1 MiB. */
export const entriesBytesMax: number = 2 ** 20 - 1_024;

interface FitOptions<T> {
  readonly bytesOf: (entry: T) => number;
  readonly bytesMax: number;
  /** If set, namespaces get equal shares of a full ConfigMap. */
  readonly namespaceOf?: (entry: T) => string;
}

/** Chooses the entries to store in a shared ConfigMap. Each namespace's smallest go first, so that a large one cannot displace others. */
export function fitEntries<T>(
  entries: readonly T[],
  { bytesOf, bytesMax, namespaceOf = () => "" }: FitOptions<T>,
): { readonly kept: readonly T[]; readonly omitted: readonly T[] } {
  const sized = entries.map((entry) => ({ entry, bytes: bytesOf(entry) })).sort((a, b) => a.bytes - b.bytes);
  const bytesByNamespace = new Map<string, number>();
  const ranked = sized.map(({ entry, bytes }) => {
    const namespace = namespaceOf(entry);
    const rank = (bytesByNamespace.get(namespace) ?? 0) + bytes;
    bytesByNamespace.set(namespace, rank);
    return { entry, bytes, rank };
  });
  const kept: T[] = [];
  const omitted: T[] = [];
  let total = 0;
  for (const { entry, bytes } of ranked.sort((a, b) => a.rank - b.rank)) {
    if (total + bytes > bytesMax) omitted.push(entry);
    else {
      kept.push(entry);
      total += bytes;
    }
  }
  return { kept, omitted };
}
