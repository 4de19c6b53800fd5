import { unmapIpv4 } from "@meridian/runtime/internal";
import { type Cidr, cidrContains, formatIpAddress, parseCidr, parseIpAddress } from "../../../ip-address.ts";
import { type CelLibrary, quoteExcerpt } from "./library.ts";

class IP {
  readonly address: Uint8Array;
  constructor(address: Uint8Array) {
    this.address = address;
  }
}

class CIDR implements Cidr {
  readonly address: Uint8Array;
  readonly prefixLength: number;
  constructor({ address, prefixLength }: Cidr) {
    this.address = address;
    this.prefixLength = prefixLength;
  }
}

const unspecified = ["0.0.0.0/32", "::/128"];
const loopback = ["127.0.0.0/8", "::1/128"];
const linkLocal = ["169.254.0.0/16", "fe80::/10"];
const notGlobal = [
  ...unspecified,
  ...loopback,
  ...linkLocal,
  "255.255.255.255/32",
  "224.0.0.0/4",
  "ff00::/8",
];

/** Kubernetes' IP and CIDR libraries. They reject IPv4-mapped IPv6 addresses. */
export const addressLibrary: CelLibrary = {
  types: { IP, CIDR },
  functions: {
    "isIP(string): bool": (text: string) => isPlain(parseIpAddress(text)),
    "ip(string): IP": ipOf,
    "__ip_isCanonical(string): bool": (text: string) => formatIpAddress(ipOf(text).address) === text,
    "string(IP): string": ({ address }: IP) => formatIpAddress(address),
    "IP.family(): int": ({ address }: IP) => (address.length === 4 ? 4n : 6n),
    "IP.isUnspecified(): bool": (ip: IP) => inAny(ip, unspecified),
    "IP.isLoopback(): bool": (ip: IP) => inAny(ip, loopback),
    "IP.isLinkLocalUnicast(): bool": (ip: IP) => inAny(ip, linkLocal),
    "IP.isLinkLocalMulticast(): bool": (ip: IP) => inAny(ip, ["224.0.0.0/24", "ff02::/16"]),
    "IP.isGlobalUnicast(): bool": (ip: IP) => !inAny(ip, notGlobal),
    "isCIDR(string): bool": (text: string) => isPlain(parseCidr(text)?.address),
    "cidr(string): CIDR": cidrOf,
    "string(CIDR): string": ({ address, prefixLength }: CIDR) =>
      `${formatIpAddress(address)}/${prefixLength}`,
    "CIDR.ip(): IP": ({ address }: CIDR) => new IP(address),
    "CIDR.prefixLength(): int": ({ prefixLength }: CIDR) => BigInt(prefixLength),
    "CIDR.masked(): CIDR": ({ address, prefixLength }: CIDR) => {
      const bitsOf = (at: number): number => Math.min(8, Math.max(0, prefixLength - at * 8));
      return new CIDR({ address: address.map((byte, at) => byte & (0xff00 >> bitsOf(at))), prefixLength });
    },
    "CIDR.containsIP(IP): bool": (cidr: CIDR, ip: IP) => cidrContains(cidr, ip.address),
    "CIDR.containsIP(string): bool": (cidr: CIDR, text: string) => cidrContains(cidr, ipOf(text).address),
    "CIDR.containsCIDR(CIDR): bool": containsCidr,
    "CIDR.containsCIDR(string): bool": (cidr: CIDR, text: string) => containsCidr(cidr, cidrOf(text)),
  },
};

function isPlain(address: Uint8Array | undefined): address is Uint8Array {
  return address !== undefined && unmapIpv4(address) === address;
}

function ipOf(text: string): IP {
  const address = parseIpAddress(text);
  if (isPlain(address)) return new IP(address);
  throw new Error(`IP Address ${quoteExcerpt(text)} parse error during conversion from string`);
}

function cidrOf(text: string): CIDR {
  const cidr = parseCidr(text);
  if (cidr !== undefined && isPlain(cidr.address)) return new CIDR(cidr);
  throw new Error(`network address parse error during conversion from string: ${quoteExcerpt(text)}`);
}

function containsCidr(outer: Cidr, inner: Cidr): boolean {
  return inner.prefixLength >= outer.prefixLength && cidrContains(outer, inner.address);
}

function inAny({ address }: IP, networks: readonly string[]): boolean {
  return networks.some((network) => cidrContains(cidrOf(network), address));
}
