import { objectKey } from "@meridian/kube";

const objectsMax = 5;
/** No host is refused because of these. */
const kindsWithoutHosts = ["Addresses", "Peer"];

/** A refused host is not tracked, so the objects that may have it are named instead. `undefined` if there are none. */
export function overBudgetHint(
  objects: readonly Readonly<Record<"kind" | "namespace" | "name", string>>[] = [],
): string | undefined {
  const names = objects
    .filter(({ kind }) => !kindsWithoutHosts.includes(kind))
    .map((object) => `${object.kind} ${objectKey(object)}`);
  if (names.length === 0) return undefined;
  // The published list is limited, so the number of the others is unknown.
  const shown = names.slice(0, objectsMax).join(", ") + (names.length > objectsMax ? " and others" : "");
  return `it may belong to an object that exceeds the memory budget: ${shown} (shrink it, or raise the limit that "meridian status" names)`;
}
