/** Groups items by key, in the order of first appearance. No group is empty. */
export function groupBy<T>(items: Iterable<T>, keyOf: (item: T) => string): [T, ...T[]][] {
  return [...Map.groupBy(items, (item) => keyOf(item)).values()] as [T, ...T[]][];
}

/** Takes one item from each group in turn. No group may be empty. */
export function roundRobin(lists: readonly (readonly string[])[]): readonly string[] {
  const items: string[] = [];
  for (let round = 0, left = lists; left.length > 0; round++) {
    for (const list of left) items.push(list[round]!);
    left = left.filter(({ length }) => length > round + 1);
  }
  return items;
}
