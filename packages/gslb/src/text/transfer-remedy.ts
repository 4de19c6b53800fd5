export const stalledTransferText = "transfers do not return serial";

/** @param failures why the transfers failed. The cluster state has only this text. */
export function transferRemedy(...failures: readonly string[]): string {
  const remedies = failures.map((failure) =>
    failure.includes(stalledTransferText)
      ? "check that TCP and UDP reach the same DNS servers at the peer, and restart any outdated replica"
      : "expose the peer's DNS port over TCP",
  );
  return [...new Set(remedies)].join("; ");
}
