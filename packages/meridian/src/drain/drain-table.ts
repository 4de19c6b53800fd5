import { isSameTag } from "@meridian/gslb/decide";
import { textTable } from "../cli/text-table.ts";
import { drainsElsewhere, isActive, storedDrains, type DrainFleet } from "./drain-store.ts";
import { hostsText, untilText } from "./drain-text.ts";

/** Lists the active drains below an empty line. Returns no lines if there are none. */
export function drainTable(fleet: DrainFleet, now: number): readonly string[] {
  const rows = [...storedDrains(fleet), ...drainsElsewhere(fleet)]
    .filter(
      (drain) => isActive(drain, now) && fleet.geoTags?.some((tag) => isSameTag(tag, drain.spec.cluster)),
    )
    .map(({ spec: { cluster, hosts, until, reason = "" }, place }) => [
      // Scripts select a server by the first column, so it must not be a bare geo tag.
      `drain/${cluster}`,
      hostsText(hosts),
      until === undefined ? "no expiry" : untilText(until),
      place,
      reason,
    ]);
  return rows.length === 0
    ? []
    : ["", ...textTable([["DRAIN", "HOSTS", "UNTIL", "STORED AS", "REASON"], ...rows], "")];
}
