import { addressLimitRemedy } from "../../resources/address-limit.ts";
import type { HostPlan } from "../host-plan.ts";
import type { PeerView } from "../peer-view.ts";

/** Describes the hosts that lack some of a peer's addresses because of the memory budget, if there are any. */
export function truncatedPeersMessage(hosts: readonly HostPlan[]): string | undefined {
  const [first, ...others] = hosts.filter(({ views }) => views.some(isTruncated));
  if (first === undefined) return undefined;
  const { geoTag, family, targets, truncatedFrom } = first.views.find(isTruncated)!;
  const kept =
    truncatedFrom === undefined
      ? "some of the private or last known addresses"
      : `${targets.length} of the ${truncatedFrom} ${family} records`;
  const othersText = others.length === 0 ? "" : ` (${others.length + 1} hosts are affected)`;
  return `only ${kept} of ${geoTag} are kept for ${first.host}${othersText}, because the peers' addresses exceed the memory budget; ${addressLimitRemedy}`;
}

function isTruncated({ truncatedFrom, reportTruncatedFrom }: PeerView): boolean {
  return truncatedFrom !== undefined || reportTruncatedFrom !== undefined;
}
