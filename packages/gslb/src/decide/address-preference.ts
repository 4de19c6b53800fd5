/* Which addresses a host keeps if a limit does not allow all of them. */

import { isPrivateAddress } from "../names/address-family.ts";
import type { Server } from "./gslb-snapshot.ts";

export type AddressTest = (address: string) => boolean;

/** An address is usable if it passes the Gslb's address filter, and its proxy is not down for any of the hosts. */
export function usabilityTest(
  servers: readonly Server[],
  passesFilter: AddressTest | undefined,
): AddressTest {
  // Most hosts share one object.
  const distinct = new Set(servers.map(({ downAddresses }) => downAddresses));
  const down = new Set([...distinct].flatMap((addresses = {}) => Object.keys(addresses)));
  return (address) => !down.has(address) && (passesFilter?.(address) ?? true);
}

/**
 * Puts the usable addresses first. Public and private ones alternate, because a host with internal answers needs both.
 * Otherwise the order is kept.
 */
export function inOrderOfPreference(addresses: readonly string[], isUsable: AddressTest): readonly string[] {
  const counts = { public: 0, private: 0 };
  const placeOf = (address: string): number => {
    if (!isUsable(address)) return 2 * addresses.length;
    return isPrivateAddress(address) ? 2 * counts.private++ + 1 : 2 * counts.public++;
  };
  return addresses
    .map((address) => ({ address, place: placeOf(address) }))
    .sort((a, b) => a.place - b.place)
    .map(({ address }) => address);
}
