import { groupBy, roundRobin } from "../text/group-by.ts";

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
