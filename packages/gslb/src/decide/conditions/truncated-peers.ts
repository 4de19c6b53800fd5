import { addressLimitRemedy } from "../../resources/address-limit.ts";
import type { HostPlan } from "../host-plan.ts";

/** Describes the hosts that lack some of a peer's addresses because of the memory budget, if there are any. */
export function truncatedPeersMessage(hosts: readonly HostPlan[]): string | undefined {
  const [first, ...others] = hosts.filter(({ views }) =>
    views.some((view) => view.truncatedFrom !== undefined),
  );
  if (first === undefined) return undefined;
  const { geoTag, family, targets, truncatedFrom } = first.views.find(
    (view) => view.truncatedFrom !== undefined,
  )!;
  const othersText = others.length === 0 ? "" : ` (${others.length + 1} hosts are affected)`;
  return `only ${targets.length} of the ${truncatedFrom} ${family} records of ${geoTag} are kept for ${first.host}${othersText}, because the peers' addresses exceed the memory budget; ${addressLimitRemedy}`;
}
