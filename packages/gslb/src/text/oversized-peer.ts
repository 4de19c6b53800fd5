/** What is missing while a peer's view is too large to transfer. */
export const oversizedPeerEffect =
  "known hosts are queried one by one and still fail over, but new hosts that only this peer has are not discovered, its policies are not compared, and its ACME challenges are not read";

/** Names the peers whose hosts are not discovered. `undefined` if there are none. */
export function oversizedPeerHint(geoTags: readonly string[]): string | undefined {
  if (geoTags.length === 0) return undefined;
  return `it may belong to a peer whose zone is too large to transfer (PeerTooLarge): ${geoTags.join(", ")}`;
}
