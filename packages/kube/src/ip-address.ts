import { ipFromText, sharesPrefix } from "@meridian/runtime/internal";

export { ipFromText as parseIpAddress, ipToText as formatIpAddress } from "@meridian/runtime/internal";

/** An IP address with a prefix length. */
export interface Cidr {
  readonly address: Uint8Array;
  readonly prefixLength: number;
}

/** Parses a CIDR such as `10.0.0.0/8`, or returns `undefined` if it is invalid. Host bits may be set. */
export function parseCidr(text: string): Cidr | undefined {
  const parts = text.split("/");
  if (parts.length !== 2) return undefined;
  const address = ipFromText(parts[0] ?? "");
  const length = parts[1] ?? "";
  if (address === undefined || !/^(?:0|[1-9]\d{0,2})$/.test(length)) return undefined;
  const prefixLength = Number(length);
  return prefixLength <= address.length * 8 ? { address, prefixLength } : undefined;
}

/** True if the network contains the address. Always false if the address families differ. */
export function cidrContains({ address, prefixLength }: Cidr, other: Uint8Array): boolean {
  return address.length === other.length && sharesPrefix(address, other, prefixLength);
}

export function isIpv4(text: string): boolean {
  return ipFromText(text)?.length === 4;
}

export function isIpv6(text: string): boolean {
  return ipFromText(text)?.length === 16;
}

export function isCidr(text: string): boolean {
  return parseCidr(text) !== undefined;
}
