import { networkInterfaces } from "node:os";

import { ipFromText, ipToText } from "../../ip-address.ts";
import type { Endpoint } from "../../endpoint.ts";

/** `AF_INET` and `AF_INET6` on Linux. */
export const addressFamily = { v4: 2, v6: 10 } as const;

/** Size and address offset of `struct sockaddr_in` and `struct sockaddr_in6`, by address length. */
export const socketAddress = {
  4: { bytes: 16, addressAt: 4 },
  16: { bytes: 28, addressAt: 8 },
} as const;

/** Encodes an endpoint as `struct sockaddr_in` or `struct sockaddr_in6`. Returns `undefined` for an invalid address. */
export function composeSocketAddress({ address, port }: Endpoint): Uint8Array | undefined {
  const [text = "", zone] = address.split("%");
  const bytes = ipFromText(text);
  if (bytes === undefined) return undefined;
  const isV4 = bytes.length === 4;
  const layout = socketAddress[isV4 ? 4 : 16];
  const composed = new Uint8Array(layout.bytes);
  composed[0] = isV4 ? addressFamily.v4 : addressFamily.v6;
  composed[2] = port >>> 8;
  composed[3] = port;
  composed.set(bytes, layout.addressAt);
  if (zone !== undefined && !isV4) new DataView(composed.buffer).setUint32(24, scopeOf(zone), true);
  return composed;
}

/** Decodes a socket address. The zone of a link-local address is dropped. */
export function parseSocketAddress(bytes: Uint8Array): Endpoint {
  const isV4 = bytes[0] === addressFamily.v4;
  const port = (bytes[2]! << 8) | bytes[3]!;
  const { addressAt } = socketAddress[isV4 ? 4 : 16];
  const address = bytes.subarray(addressAt, addressAt + (isV4 ? 4 : 16));
  return { address: ipToText(address), port };
}

/** Resolves a zone, given as an interface name or number, to a scope ID. */
function scopeOf(zone: string): number {
  if (/^\d+$/.test(zone)) return Number(zone);
  const addresses = networkInterfaces()[zone] ?? [];
  return addresses.find((info) => info.family === "IPv6")?.scopeid ?? 0;
}
