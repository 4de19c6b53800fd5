import { parseSeconds, type AnnotationReader } from "../policy/annotation-reader.ts";
import { isOfDeletedGslb } from "../protocol/published-host.ts";
import { graceOf } from "../resources/deleted-gslb.ts";
import { deletionGraceAnnotation } from "../resources/gslb-annotations.ts";
import type { GslbSnapshot } from "./gslb-snapshot.ts";

export const deletionGraceSecondsMax: number = 7 * 86_400;

export function readDeletionGrace(reader: AnnotationReader): number | undefined {
  return reader.read(deletionGraceAnnotation, "a duration from 0 to 168h, for example 30m", (text) =>
    parseSeconds(text, { min: 0, max: deletionGraceSecondsMax }),
  );
}

/**
 * For a deleted Gslb, a peer that serves the host from a Gslb that exists. The deleted one then stands by, so that deleting a
 * Gslb in one cluster still moves its traffic.
 */
export function peerWithLiveGslb(
  host: string,
  { gslb, views }: Pick<GslbSnapshot, "gslb" | "views">,
): string | undefined {
  if (graceOf(gslb) === undefined) return undefined;
  return views(host).find(
    ({ state, policyText }) => state === "fresh" && policyText !== undefined && !isOfDeletedGslb(policyText),
  )?.geoTag;
}
