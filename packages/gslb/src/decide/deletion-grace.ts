import { isSameTag } from "../names/geo-tag.ts";
import { parseSeconds, type AnnotationReader } from "../policy/annotation-reader.ts";
import { isEligible } from "../policy/only-clusters.ts";
import type { Safeguards } from "../policy/strategy-type.ts";
import { isOfDeletedGslb } from "../protocol/published-host.ts";
import { graceOf } from "../resources/deleted-gslb.ts";
import { deletionGraceAnnotation } from "../resources/gslb-annotations.ts";
import type { GslbSnapshot } from "./gslb-snapshot.ts";
import { withPrivateTargets } from "./traffic/private-targets.ts";
import { activeDrains, steadyTraffic } from "./traffic/traffic-state.ts";

export const deletionGraceSecondsMax: number = 7 * 86_400;

export function readDeletionGrace(reader: AnnotationReader): number | undefined {
  return reader.read(deletionGraceAnnotation, "a duration from 0 to 168h, for example 30m", (text) =>
    parseSeconds(text, { min: 0, max: deletionGraceSecondsMax }),
  );
}

/**
 * For a deleted Gslb, a healthy and undrained peer that serves the host from a Gslb that exists. This cluster then withdraws
 * its addresses, so that deleting a Gslb in one cluster still moves its traffic.
 */
export function peerWithLiveGslb(
  { host, zone }: { readonly host: string; readonly zone: string },
  safeguards: Safeguards,
  { gslb, views, fleet, cipher, now }: Pick<GslbSnapshot, "gslb" | "views" | "fleet" | "cipher" | "now">,
): string | undefined {
  if (graceOf(gslb) === undefined) return undefined;
  const drains = activeDrains(fleet?.(zone) ?? steadyTraffic, host, now);
  return withPrivateTargets(host, views(host), safeguards.hasInternalAnswers === true ? cipher : undefined)
    .filter(
      ({ geoTag }) =>
        isEligible(safeguards, geoTag) && !drains.some((drain) => isSameTag(drain.geoTag, geoTag)),
    )
    .find(
      ({ state, policyText }) =>
        state === "fresh" && policyText !== undefined && !isOfDeletedGslb(policyText),
    )?.geoTag;
}
