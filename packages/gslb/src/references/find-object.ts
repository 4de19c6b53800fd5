import type { KubeObject } from "@meridian/kube";
import type { ReferenceFailure } from "../decide/gslb-snapshot.ts";
import { kindName, type ObjectKind } from "../resources/object-kind.ts";
import type { CacheState, RecordedReads } from "./reference-source.ts";

/** What came of looking for something. */
export type Found<T> = { readonly is: "found"; readonly object: T } | NotFound;

/** Why it was not found. */
export type NotFound =
  /** The copy of its kind is not complete yet. */
  { readonly is: "pending" } | { readonly is: "missing"; readonly why: ReferenceFailure };

/**
 * Looks for an object by `namespace/name`.
 *
 * @param namedBy who names it, for the message: `spec.resourceRef`
 */
export function findObject<T extends KubeObject>(
  reads: RecordedReads,
  kind: ObjectKind<T>,
  { key, namedBy }: { readonly key: string; readonly namedBy: string },
): Found<T> {
  const object = reads.get(kind, key);
  if (object !== undefined) return { is: "found", object };
  const unread = unreadKind(reads, kind);
  if (unread !== undefined) return unread;
  const message = `${kind.kind} ${key} (referenced by ${namedBy}) does not exist; create it or correct the reference`;
  return { is: "missing", why: { reason: "NotFound", message, gone: true } };
}

/** Why nothing can be told of a kind's objects, or `undefined` where its copy is complete. */
export function unreadKind(reads: Pick<RecordedReads, "state">, kind: ObjectKind): NotFound | undefined {
  const state: CacheState = reads.state(kind);
  switch (state.is) {
    case "complete":
      return undefined;
    case "waiting":
      return { is: "pending" };
    case "absent": {
      const message = `kind ${kind.kind} is not available: the CustomResourceDefinition ${kindName(kind)} is not installed; install it or correct the reference`;
      return { is: "missing", why: { reason: "KindNotServed", message, gone: true } };
    }
    case "unreadable": {
      const message = `failed to list ${kind.group === "" ? kind.plural : kindName(kind)}: ${state.message}`;
      return { is: "missing", why: { reason: "KindUnreadable", message, gone: false } };
    }
  }
}
