import { objectKey } from "@meridian/kube";
import type { OverBudgetObject } from "../resources/budget-reading.ts";

const objectsMax = 5;
/** No host of a served zone is refused because of these. */
const kindsWithoutHosts = ["Addresses", "Peer", "ZoneDelegation"];

/** A refused host is not tracked, so the objects that may have it are named instead. `undefined` if there are none. */
export function overBudgetHint(objects: readonly OverBudgetObject[] = []): string | undefined {
  const names = objects
    .filter(({ kind, limit }) => limit !== "map" && !kindsWithoutHosts.includes(kind))
    // The caches report one object per namespace, which stands for all that they ignore there.
    .map((object) =>
      object.limit === "cache"
        ? `an ignored object in namespace ${object.namespace}`
        : `${object.kind} ${objectKey(object)}`,
    );
  if (names.length === 0) return undefined;
  return `it may belong to an object that exceeds the memory budget: ${anyOf(names)} (shrink it, or raise the limit that "meridian status" names)`;
}

/** For a host outside the served zones. `undefined` if no ZoneDelegation is refused. */
export function refusedZoneHint(objects: readonly OverBudgetObject[] = []): string | undefined {
  const names = objects.filter(({ limit }) => limit === "zones").map(({ name }) => name);
  if (names.length === 0) return undefined;
  return `it may belong to a ZoneDelegation that exceeds the memory budget: ${anyOf(names)} (see "meridian status" for the remedy)`;
}

/** The published list is limited, so the number of the others is unknown. */
function anyOf(names: readonly string[]): string {
  return names.slice(0, objectsMax).join(" or ") + (names.length > objectsMax ? " or others" : "");
}
