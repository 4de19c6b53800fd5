import { groupBy } from "../text/group-by.ts";

/**
 * The order in which to query all hosts of a peer after a change. Half of the hosts are picked round robin by namespace, so
 * that a large namespace does not delay a small one. The others keep their order, so that many small ones cannot starve it.
 */
export function pollOrder(
  hosts: readonly string[],
  namespaceOf: (host: string) => string,
): readonly string[] {
  const byNamespace = roundRobin(groupBy(hosts, namespaceOf));
  const ordered = new Set<string>();
  hosts.forEach((host, at) => ordered.add(host).add(byNamespace[at]!));
  return [...ordered];
}

function roundRobin(lists: readonly (readonly string[])[]): readonly string[] {
  const items: string[] = [];
  for (let round = 0, left = lists; left.length > 0; round++) {
    for (const list of left) items.push(list[round]!);
    left = left.filter(({ length }) => length > round + 1);
  }
  return items;
}
