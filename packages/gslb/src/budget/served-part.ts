import { canonicalName } from "../names/dns-name.ts";
import { statusHosts } from "../names/status-hosts.ts";
import type { GslbServer, GslbStatus } from "../resources/gslb.ts";
import {
  exposedCounts,
  gslbBytes,
  includedAddresses,
  paddedName,
  type AddressCounts,
} from "../resources/record-cost.ts";
import { heldPerHost, type KnownAddresses } from "./address-limit.ts";

/** Hosts, and the number of addresses that each of them has. */
export interface GslbSize {
  readonly servers: readonly GslbServer[];
  readonly addresses: AddressCounts;
}

/** The part of a Gslb that its status shows to be served. It keeps its room in the budget. */
export interface ServedPart extends GslbSize {
  /** Hosts that are not in the status, and need room of their own. */
  readonly newHosts: readonly string[];
  /** Hosts that are not in the status, but take the room of hosts that were removed. They are in `servers`. */
  readonly renamedHosts: readonly string[];
  /** The most addresses that a host gets while the Gslb is over the budget. */
  readonly addressesMax: number;
}

export function servedPartOf(
  { servers, addresses }: GslbSize & { readonly addresses: KnownAddresses },
  status: GslbStatus | undefined,
): ServedPart {
  return { ...servedHosts(servers, status), ...servedAddresses(addresses, status) };
}

export function hostOf({ host = "" }: GslbServer): string {
  return canonicalName(host);
}

function servedHosts(
  servers: readonly GslbServer[],
  status: GslbStatus | undefined,
): Pick<ServedPart, "servers" | "newHosts" | "renamedHosts"> {
  const inStatus = statusHosts(status);
  const hosts = servers.map(hostOf);
  const added = hosts.filter((host) => !inStatus.has(host));
  if (added.length === 0 || isReplacementFor(servers, status?.servers ?? []))
    return { servers, newHosts: [], renamedHosts: added };
  return { servers: servers.filter((_, at) => inStatus.has(hosts[at]!)), newHosts: added, renamedHosts: [] };
}

/** Whether hosts fit the room of the served ones. If they counted as new, a refused object could take that room first. */
function isReplacementFor(servers: readonly GslbServer[], served: readonly GslbServer[]): boolean {
  const bytesOf = (each: readonly GslbServer[]): number => {
    const padded = each.map((server) => ({ ...server, host: paddedName(server.host ?? "") }));
    return gslbBytes(padded, { all: 0, ipv6: 0 }, 0);
  };
  return servers.length <= served.length && bytesOf(servers) <= bytesOf(served);
}

function servedAddresses(
  addresses: KnownAddresses,
  status: GslbStatus | undefined,
): Pick<ServedPart, "addresses" | "addressesMax"> {
  const addressesMax = Math.max(
    includedAddresses,
    heldPerHost(status?.loadBalancer?.exposedIps ?? [], addresses),
  );
  if (addresses.all <= addressesMax) return { addresses, addressesMax };
  // `withAddresses` prefers the addresses in the status and then IPv4, so refused IPv6 addresses must not count.
  const ipv6 = Math.min(addresses.ipv6, exposedCounts(status).ipv6);
  return { addresses: { all: addressesMax, ipv6 }, addressesMax };
}
