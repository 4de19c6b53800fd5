/* Estimates of the peak memory that served records take, in bytes. They never depend on health, so a failover always fits. */

import type { Gslb, GslbServer, GslbStatus } from "./gslb.ts";

/** The cost of a host includes this many addresses. */
export const includedAddresses = 4;
/** Each Service of each host. */
export const serviceBytes = 512;
/** The index entries and the health of a distinct Service. The cost of a host includes one. */
const distinctServiceBytes = 1_500;
/** Each peer of each host. */
export const peerViewBytes = 3_072;

/** In a fleet of up to this many peers, the reserve in a host's estimate covers two thirds of each discovered one. */
const discountedPeersMax = 8;

/** How many peers the estimate of a host includes. The discount makes it less likely that a joining cluster displaces hosts. */
export function countedPeers(configured: number, all: number): number {
  const discounted = Math.max(0, Math.min(all, discountedPeersMax) - configured);
  return Math.max(configured, all) - (2 / 3) * discounted;
}

/** The most addresses that any host of a Gslb has. */
export interface AddressCounts {
  readonly all: number;
  readonly ipv6: number;
}

/** The addresses that a status lists. */
export function exposedCounts(status: GslbStatus | undefined): AddressCounts {
  const addresses = status?.loadBalancer?.exposedIps ?? [];
  return { all: addresses.length, ipv6: addresses.filter((address) => address.includes(":")).length };
}

/** A Gslb's plan, status and cached objects, and its hosts with their `localtargets-` names and each peer's targets. */
export function gslbBytes(
  servers: readonly GslbServer[],
  addresses: AddressCounts,
  peerCount: number,
): number {
  if (servers.length === 0) return 0;
  const further = (count: number): number => Math.max(0, count - includedAddresses);
  // The text of an IPv6 address is up to three times as long.
  const addressBytes = 400 * further(addresses.all) + 300 * further(addresses.ipv6);
  let bytes = 17_408 + servicesBytes(servers);
  for (const { host = "" } of servers)
    bytes += 13_000 + 3 * nameBytes(host) + addressBytes + Math.round(peerViewBytes * peerCount);
  return bytes;
}

/** The part of `gslbBytes` that depends on the Services of the hosts. */
export function servicesBytes(servers: readonly GslbServer[]): number {
  const backends = backendCount(servers);
  const furtherServices = backends > servers.length ? distinctServiceCount(servers) - servers.length : 0;
  return serviceBytes * backends + distinctServiceBytes * Math.max(0, furtherServices);
}

/** Counts a Service once for each host that uses it. */
export function backendCount(servers: readonly GslbServer[]): number {
  return servers.reduce((sum, { services = [] }) => sum + services.length, 0);
}

/** Builds no keys, because there can be 100,000 backends. */
function distinctServiceCount(servers: readonly GslbServer[]): number {
  const byNamespace = new Map<string, Set<string>>();
  for (const { services = [] } of servers)
    for (const { namespace = "", name = "" } of services)
      byNamespace.getOrInsertComputed(namespace, () => new Set<string>()).add(name);
  return [...byNamespace.values()].reduce((sum, { size }) => sum + size, 0);
}

/** `gslbBytes` for the hosts and addresses in a Gslb's status, without peers. */
export function servedBytes({ status }: Gslb): number {
  return gslbBytes(status?.servers ?? [], exposedCounts(status), 0);
}

/** Counts every ancestor of a name, because the indexes of hosts and ACME challenges can have an entry for each. */
export function nameBytes(name: string): number {
  return labelCount(name) * (34 + name.length);
}

/** In a rename, all names up to this length count the same. A tolerance in percent would add up over many edits. */
const ordinaryNameLength = 64;

/** Pads a name, so that its length alone does not make a renamed host cost more than the old one. */
export function paddedName(name: string): string {
  return name.padEnd(ordinaryNameLength);
}

/** Faster than `split`, which matters when thousands of hosts are counted in one step. */
export function labelCount(name: string): number {
  let count = 1;
  for (let dot = name.indexOf("."); dot >= 0; dot = name.indexOf(".", dot + 1)) count += 1;
  return count;
}
