/** What is missing while a peer's view is too large to transfer. */
export const oversizedPeerEffect =
  "known hosts are queried one by one and still fail over, but hosts that only this peer has are not discovered, and its policies and ACME challenges are not read";

/** @param failures why the transfers failed. The cluster state has only this text. */
export function oversizedPeerRemedy(...failures: readonly string[]): string {
  const remedies = failures.map((failure) =>
    failure.includes("fixed limit")
      ? "shrink that record set at the peer"
      : "raise the operator's memory limit or MERIDIAN_BUDGET_PEER_MIB, or remove hosts from the peer",
  );
  return [...new Set(remedies)].join("; ");
}

/** Names the peers whose hosts are not discovered. `undefined` if there are none. */
export function oversizedPeerHint(geoTags: readonly string[]): string | undefined {
  if (geoTags.length === 0) return undefined;
  return `it may belong to a peer whose zone is too large to transfer (PeerTooLarge): ${geoTags.join(", ")}`;
}
