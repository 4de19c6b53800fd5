/** Validation of IP addresses, networks and host names. */
import {
  cidrContains,
  formatIpAddress,
  parseCidr,
  parseIpAddress,
  validateDns1123Subdomain,
} from "@meridian/kube";
import { hasHostBits } from "@meridian/runtime/internal";
import { validateIp } from "./checks.ts";
import type { Field } from "./field.ts";

export type IpFamily = "IPv4" | "IPv6";

/** The family of an address or CIDR, which is assumed to be valid. */
export function familyOf(text: string): IpFamily {
  return text.includes(":") ? "IPv6" : "IPv4";
}

export function validateCanonicalIp(text: string): string[] {
  const address = parseIpAddress(text);
  if (address === undefined) return validateIp(text);
  return formatIpAddress(address) === text
    ? []
    : [`must be in canonical form ("${formatIpAddress(address)}")`];
}

export function validateCidr(text: string): string[] {
  const cidr = parseCidr(text);
  if (cidr === undefined) return ["must be a valid CIDR value, (e.g. 10.9.8.0/24 or 2001:db8::/64)"];
  return hasHostBits(cidr.address, cidr.prefixLength)
    ? ["must not have bits set beyond the prefix length"]
    : [];
}

const unroutable: readonly (readonly [description: string, networks: readonly string[]])[] = [
  ["unspecified", ["0.0.0.0/32", "::/128"]],
  ["in the loopback range", ["127.0.0.0/8", "::1/128"]],
  ["in the link-local range", ["169.254.0.0/16", "fe80::/10"]],
  ["in the link-local multicast range", ["224.0.0.0/24", "ff02::/16"]],
];

const unroutableNetworks = unroutable.map(([description, networks]) => ({
  message: `may not be ${description} (${networks.join(", ")})`,
  cidrs: networks.flatMap((network) => parseCidr(network) ?? []),
}));

/** Validates an address that a Service may send traffic to. */
export function validateEndpointIp(text: string): string[] {
  const address = parseIpAddress(text);
  if (address === undefined) return validateIp(text);
  return unroutableNetworks
    .filter(({ cidrs }) => cidrs.some((cidr) => cidrContains(cidr, address)))
    .map(({ message }) => message);
}

export function validateHostName(text: string): string[] {
  return parseIpAddress(text) === undefined
    ? validateDns1123Subdomain(text)
    : ["must be a DNS name, not an IP address"];
}

/** Checks a list of addresses or CIDRs that holds one per IP family. */
export function checkOnePerFamily(list: Field, rule: (text: string) => string[]): void {
  const { items } = list;
  for (const item of items) item.matches(rule);
  if (items.some(({ text }) => rule(text).length > 0)) return;
  if (new Set(items.map(({ text }) => familyOf(text))).size < items.length) {
    list.invalid("may specify no more than one IP for each IP family");
  }
}

/** Checks `status.loadBalancer` of a Service or an Ingress. */
export function checkLoadBalancerStatus(status: Field): void {
  for (const ingress of status.at("ingress").items) {
    ingress.at("ip").ifPresent?.matches(validateIp);
    ingress.at("hostname").ifPresent?.matches(validateHostName);
    const mode = ingress.at("ipMode");
    if (ingress.at("ip").isEmpty) mode.ifPresent?.forbidden("may not be specified when `ip` is not set");
    else mode.oneOf(["Proxy", "VIP"]);
  }
}
