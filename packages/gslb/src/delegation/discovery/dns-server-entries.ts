import { familyOf, isAddressUnconfirmed, type AddressFamily } from "../../names/address-family.ts";
import { canonicalName } from "../../names/dns-name.ts";
import type { DnsServerEntry } from "../../resources/zone-delegation.ts";

export type ServerLookup =
  /** The lookup succeeded. `addresses` is empty if the name has no address records. */
  | {
      readonly name: string;
      readonly addresses: readonly string[];
      /** The lookup failed for this family, so its previous addresses are kept. */
      readonly unknownFamily?: AddressFamily;
    }
  /** The lookup failed, so the previous addresses are kept. */
  | { readonly name: string; readonly failed: true };

/**
 * The entries of `status.dnsServers`, sorted by name and then by address as text. A failed lookup keeps the cluster's
 * previous entries, per address family, so an unreachable parent never makes a cluster disappear.
 */
export function dnsServerEntries(
  lookups: readonly ServerLookup[],
  before: readonly DnsServerEntry[],
): readonly DnsServerEntry[] {
  const entries = lookups.flatMap((lookup) => {
    const had = before.filter((entry) => canonicalName(entry.name) === canonicalName(lookup.name));
    if ("failed" in lookup) return had;
    const { name, addresses, unknownFamily } = lookup;
    const kept = had.filter(({ address }) => isAddressUnconfirmed(address, unknownFamily, addresses));
    return [...addresses.map((address) => ({ name, address })), ...kept];
  });
  return entries.sort((a, b) => compare(a.name, b.name) || compare(a.address, b.address));
}

/** Keeps the first addresses in sorted order, so that all replicas keep the same. Each family gets half, if it has that many. */
export function firstAddresses(addresses: readonly string[], max: number): readonly string[] {
  const [v4, v6] = [true, false].map((isV4) =>
    addresses.filter((address) => (familyOf(address) === "A") === isV4).sort(),
  ) as [string[], string[]];
  const kept = v6.slice(0, Math.max(Math.floor(max / 2), max - v4.length));
  return [...v4.slice(0, max - kept.length), ...kept];
}

/** Whether two lists have the same entries, ignoring order but not duplicates. */
export function sameEntries(a: readonly DnsServerEntry[], b: readonly DnsServerEntry[]): boolean {
  const texts = (entries: readonly DnsServerEntry[]): string =>
    entries
      .map(({ name, address }) => `${name} ${address}`)
      .sort()
      .join("\n");
  return a.length === b.length && texts(a) === texts(b);
}

export function addressesOf(name: string, entries: readonly DnsServerEntry[]): readonly string[] {
  return entries
    .filter((entry) => canonicalName(entry.name) === canonicalName(name))
    .map(({ address }) => address);
}

function compare(a: string, b: string): number {
  return a < b ? -1 : a > b ? 1 : 0;
}
