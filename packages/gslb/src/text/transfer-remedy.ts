import { fixedLimitText, noRelayedTransferText, stalledTransferText } from "./stored-messages.ts";

/** @param failures why the transfers failed. The cluster state has only this text. */
type Remedy = (...failures: readonly string[]) => string;

export const transferRemedy: Remedy = remedyByText("expose the peer's DNS port over TCP", {
  [stalledTransferText]:
    "check that TCP and UDP reach the same DNS servers at the peer, and restart any outdated replica",
  [noRelayedTransferText]: "raise the relay's memory limit, or expose its DNS port over TCP",
});

export const oversizedPeerRemedy: Remedy = remedyByText(
  "raise the operator's memory limit or MERIDIAN_BUDGET_PEER_MIB, or remove hosts from the peer",
  { [fixedLimitText]: "shrink that record set at the peer" },
);

function remedyByText(otherwise: string, remedies: Readonly<Record<string, string>>): Remedy {
  const remedyFor = (failure: string): string =>
    Object.entries(remedies).find(([text]) => failure.includes(text))?.[1] ?? otherwise;
  return (...failures) => [...new Set(failures.map(remedyFor))].join("; ");
}
