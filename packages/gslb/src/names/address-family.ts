import { cidrContains, formatIpAddress, isIpv4, isIpv6, parseCidr, parseIpAddress } from "@meridian/kube";
import { unmapIpv4 } from "@meridian/runtime/internal";
import { objectOf, strings, type Schema } from "../resources/stored-json.ts";

/** An address record type. Each family is queried, published and answered separately. */
export type AddressFamily = "A" | "AAAA";

/** Both address families, IPv4 first. */
export const addressFamilies: readonly AddressFamily[] = ["A", "AAAA"];

/** Addresses by family, in the order in which they are published. */
export interface FamilyTargets {
  readonly A: readonly string[];
  readonly AAAA: readonly string[];
}

/** No address in either family. */
export const noTargets: FamilyTargets = { A: [], AAAA: [] };

/** Whether there is an address in either family. */
export function hasTargets(targets: FamilyTargets): boolean {
  return targets.A.length > 0 || targets.AAAA.length > 0;
}

export function withoutAddresses(targets: FamilyTargets, addresses: readonly string[]): FamilyTargets {
  if (addresses.length === 0) return targets;
  const removed = new Set(addresses);
  return filterTargets(targets, (address) => !removed.has(address));
}

export function filterTargets(
  { A, AAAA }: FamilyTargets,
  isKept: (address: string) => boolean,
): FamilyTargets {
  return { A: A.filter(isKept), AAAA: AAAA.filter(isKept) };
}

/** The addresses of both families, IPv4 first. */
export function addressesOf({ A, AAAA }: FamilyTargets): readonly string[] {
  return [...A, ...AAAA];
}

/** RFC 1918, shared address space (RFC 6598), unique local (RFC 4193), link-local and loopback addresses. */
const privateNetworks = [
  "10.0.0.0/8",
  "172.16.0.0/12",
  "192.168.0.0/16",
  "100.64.0.0/10",
  "fc00::/7",
  "169.254.0.0/16",
  "fe80::/10",
  "127.0.0.0/8",
  "::1/128",
].map((text) => parseCidr(text)!);

export function isPrivateAddress(address: string): boolean {
  const bytes = parseIpAddress(address);
  const unmapped = bytes && unmapIpv4(bytes);
  return unmapped !== undefined && privateNetworks.some((network) => cidrContains(network, unmapped));
}

export function publicTargets(targets: FamilyTargets): FamilyTargets {
  return filterTargets(targets, (address) => !isPrivateAddress(address));
}

/** The family of an IP address, or `undefined` if the text is not an IP address. */
export function familyOf(address: string): AddressFamily | undefined {
  if (isIpv4(address)) return "A";
  return isIpv6(address) ? "AAAA" : undefined;
}

/** Whether an address is unspecified, multicast or the broadcast address: no client can connect to it. */
export function isUnconnectable(address: string): boolean {
  // Most addresses need not be parsed.
  if (!/^(0|2[235]\d\.|:|ff)/i.test(address)) return false;
  if (isIpv4(address)) return /^(0\.0\.0\.0$|22[4-9]\.|23\d\.|255\.255\.255\.255$)/.test(address);
  return isIpv6(address) && /^(::$|ff[0-9a-f]{2}:)/.test(canonicalIpv6(address));
}

/** Whether a known address must be kept: the lookup of its family failed, and it is not in `reported`. */
export function isAddressUnconfirmed(
  address: string,
  unknownFamily: AddressFamily | undefined,
  reported: readonly string[],
): boolean {
  return unknownFamily !== undefined && familyOf(address) === unknownFamily && !reported.includes(address);
}

/**
 * Splits addresses by family, keeping their order and dropping duplicates. IPv6 addresses are put in canonical form.
 * Strings that are not IP addresses are returned in `refused`.
 */
export function splitFamilies(addresses: readonly string[]): {
  readonly targets: FamilyTargets;
  readonly refused: readonly string[];
} {
  const A = new Set<string>();
  const AAAA = new Set<string>();
  const refused: string[] = [];
  for (const address of addresses) {
    const bytes = parseIpAddress(address);
    if (bytes === undefined) refused.push(address);
    else if (bytes.length === 4) A.add(address);
    else AAAA.add(formatIpAddress(bytes));
  }
  return { targets: { A: [...A], AAAA: [...AAAA] }, refused };
}

/** The RFC 5952 form of an IPv6 address, so that every cluster spells it the same way. */
function canonicalIpv6(address: string): string {
  return formatIpAddress(parseIpAddress(address)!);
}

export const targetsSchema: Schema<FamilyTargets> = objectOf<FamilyTargets>({ A: strings, AAAA: strings });
