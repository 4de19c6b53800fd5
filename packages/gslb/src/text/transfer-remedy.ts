import { fixedLimitText, stalledTransferText } from "./stored-messages.ts";

/** @param failures why the transfers failed. The cluster state has only this text. */
type Remedy = (...failures: readonly string[]) => string;

export const transferRemedy: Remedy = remedyByText(stalledTransferText, {
  ifFound: "check that TCP and UDP reach the same DNS servers at the peer, and restart any outdated replica",
  otherwise: "expose the peer's DNS port over TCP",
});

export const oversizedPeerRemedy: Remedy = remedyByText(fixedLimitText, {
  ifFound: "shrink that record set at the peer",
  otherwise: "raise the operator's memory limit or MERIDIAN_BUDGET_PEER_MIB, or remove hosts from the peer",
});

function remedyByText(
  text: string,
  { ifFound, otherwise }: { readonly ifFound: string; readonly otherwise: string },
): Remedy {
  return (...failures) =>
    [...new Set(failures.map((failure) => (failure.includes(text) ? ifFound : otherwise)))].join("; ");
}
