import { hasHostBits, ipFromText, sharesPrefix } from "@meridian/runtime/internal";

/** An IPv4 or IPv6 network prefix, used for geo maps and access control. */
export interface GeoNetwork {
  /** The address in network byte order, with the host bits zero. */
  readonly octets: Uint8Array;
  readonly octetCount: 4 | 16;
  readonly prefix: number;
}

/** Parses `192.0.2.0/24`, `2001:db8::/32` or a single address. Returns an error message if the text is invalid. */
export function networkFromText(text: string): GeoNetwork | string {
  const [address = "", length, ...more] = text.split("/");
  const octets = ipFromText(address);
  if (octets === undefined || more.length > 0)
    return `${text} is not a valid network; use CIDR notation, such as 192.0.2.0/24 or 2001:db8::/32`;
  const octetCount = octets.length === 4 ? 4 : 16;
  const prefix = length === undefined ? 8 * octetCount : /^\d{1,3}$/.test(length) ? Number(length) : Infinity;
  if (prefix > 8 * octetCount)
    return `${text} has an invalid prefix length; it must be 0 to ${8 * octetCount}`;
  if (hasHostBits(octets, prefix)) return `${text} has host bits set; clear them or lengthen the prefix`;
  return { octets, octetCount, prefix };
}

/** Whether an address is in the network. `address.octets` may be longer than the address. */
export function isInNetwork(
  { octets, octetCount, prefix }: GeoNetwork,
  address: Pick<GeoNetwork, "octets" | "octetCount">,
): boolean {
  return address.octetCount === octetCount && sharesPrefix(octets, address.octets, prefix);
}
