import type { Endpoint } from "@meridian/runtime";

/**
 * The endpoints at which to query a peer: every address on the first edge server's port, then on the other edge
 * servers' ports, with 53 last. As in k8gb, a fleet on a non-standard port therefore needs no extra setting.
 *
 * All addresses are tried before the next port, because a peer listens on the same port at every address.
 */
export function peerServers(addresses: readonly string[], edgePorts: readonly number[]): readonly Endpoint[] {
  const first = edgePorts[0] ?? 53;
  const ports = new Set([first, ...edgePorts.filter((port) => port !== 53), 53]);
  return [...ports].flatMap((port) => addresses.map((address) => ({ address, port })));
}
