import type { TsigKey } from "@meridian/dns";

/** The name of the TSIG key with which the clusters of a fleet authenticate each other. */
export const peerKeyName = "meridian-peers";

/** Finds the peer key. If several keys have that name, the last one wins, as in `TsigKeyring`. */
export function peerKey(keys: readonly TsigKey[]): TsigKey | undefined {
  return keys.findLast(({ name }) => name === peerKeyName);
}
