/** Groups items by key, in the order of first appearance. `Map.groupBy` needs Node 21. */
export function groupBy<T>(items: Iterable<T>, keyOf: (item: T) => string): [T, ...T[]][] {
  const groups = new Map<string, [T, ...T[]]>();
  for (const item of items) {
    const key = keyOf(item);
    const group = groups.get(key);
    if (group === undefined) groups.set(key, [item]);
    else group.push(item);
  }
  return [...groups.values()];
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
