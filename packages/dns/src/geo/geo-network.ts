import { ipv4FromText, ipv6FromText } from "@meridian/runtime";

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
  const octets = address.includes(":") ? ipv6FromText(address) : ipv4FromText(address);
  if (octets === undefined || more.length > 0)
    return `${text} is not a valid network; use CIDR notation, such as 192.0.2.0/24 or 2001:db8::/32`;
  const octetCount = octets.length === 4 ? 4 : 16;
  const prefix = length === undefined ? 8 * octetCount : /^\d{1,3}$/.test(length) ? Number(length) : Infinity;
  if (prefix > 8 * octetCount)
    return `${text} has an invalid prefix length; it must be 0 to ${8 * octetCount}`;
  const isSpare = (bit: number): boolean => ((octets[bit >>> 3]! >>> (7 - (bit & 7))) & 1) !== 0;
  for (let bit = prefix; bit < 8 * octetCount; bit++)
    if (isSpare(bit)) return `${text} has host bits set; clear them or lengthen the prefix`;
  return { octets, octetCount, prefix };
}

/** Whether an address is in the network. `address.octets` may be longer than the address. */
export function isInNetwork(
  { octets, octetCount, prefix }: GeoNetwork,
  address: Pick<GeoNetwork, "octets" | "octetCount">,
): boolean {
  if (address.octetCount !== octetCount) return false;
  const whole = prefix >>> 3;
  for (let index = 0; index < whole; index++) if (octets[index] !== address.octets[index]) return false;
  const spare = 8 - (prefix & 7);
  return spare === 8 || octets[whole]! >>> spare === address.octets[whole]! >>> spare;
}
