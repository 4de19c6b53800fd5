import { addressFamilies } from "../../names/address-family.ts";
import { addressLimitRemedy } from "../../resources/address-limit.ts";
import { truncatedList } from "../../text/phrases.ts";
import { fewerAddressesText } from "../../text/stored-messages.ts";
import { recordsMax } from "../answer-limit.ts";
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

/** Describes the hosts whose answer or `localtargets-` records are truncated to fit a record set, if there are any. */
export function truncatedAnswersMessage(hosts: readonly HostPlan[]): string | undefined {
  const names = hosts.filter(exceedsRecordSet).map(({ host }) => host);
  if (names.length === 0) return undefined;
  return `only some addresses of the largest clusters are served for ${truncatedList(names, 5)}, because a record set holds at most ${recordsMax.A} A or ${recordsMax.AAAA} AAAA records; ${fewerAddressesText}`;
}

function exceedsRecordSet({ decision, exposed, published }: HostPlan): boolean {
  return (
    [decision, decision?.audiences?.internal].some((each) => each?.isTruncated) ||
    addressFamilies.some(
      (family) =>
        published[family].length === recordsMax[family] && exposed[family].length > recordsMax[family],
    )
  );
}
