import type { KubeObject } from "@meridian/kube";
import type { ReferenceFailure } from "../decide/gslb-snapshot.ts";
import { kindName, type ObjectKind } from "../resources/object-kind.ts";
import type { CacheState, RecordedReads } from "./reference-source.ts";

export type Found<T> = { readonly is: "found"; readonly object: T } | NotFound;

export type NotFound =
  /** The informer cache for the kind has not synced yet. */
  | { readonly is: "pending" }
  | {
      readonly is: "missing";
      readonly why: ReferenceFailure;
      /** Set if the object exists, and the cache budget omits it. */
      readonly isIgnored?: true;
    };

/**
 * Looks up an object by `namespace/name`.
 *
 * @param namedBy what refers to the object, for the error message, such as `spec.resourceRef`
 */
export function findObject<T extends KubeObject>(
  reads: RecordedReads,
  kind: ObjectKind<T>,
  { key, namedBy }: { readonly key: string; readonly namedBy: string },
): Found<T> {
  const object = reads.get(kind, key);
  if (object !== undefined) return { is: "found", object };
  const omitted = omittedObject(reads, kind, key);
  if (omitted !== undefined) return { is: "missing", why: omitted, isIgnored: true };
  const unavailable = unavailableKind(reads, kind);
  if (unavailable !== undefined) return unavailable;
  const message = `${kind.kind} ${key} (referenced by ${namedBy}) does not exist; create it or correct the reference`;
  return { is: "missing", why: { reason: "NotFound", message, gone: true } };
}

/** The failure for an object that the cache budget omits. It still exists, so its last known hosts are kept. */
export function omittedObject(
  reads: RecordedReads,
  kind: ObjectKind,
  key: string,
): ReferenceFailure | undefined {
  const message = reads.omission(kind, key);
  return message === undefined ? undefined : { reason: "KindUnreadable", message, gone: false };
}

/** Why objects of a kind cannot be read, or `undefined` if its informer cache has synced. */
export function unavailableKind(reads: Pick<RecordedReads, "state">, kind: ObjectKind): NotFound | undefined {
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
