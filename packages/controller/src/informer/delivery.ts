import type { RawObject } from "./raw-object.ts";

/** A change to one cached object. */
export interface Change<T> {
  readonly key: string;
  /** `undefined` for an add. */
  readonly before: RawObject<T> | undefined;
  /** `undefined` for a delete. */
  readonly after: RawObject<T> | undefined;
  /** The final state of a deleted object, if the delete event was observed. */
  readonly final?: RawObject<T> | undefined;
}

/** The undelivered notification for one object and handler. Later changes are merged into it. */
export interface Pending<T> {
  /** The state that the handler last saw. */
  readonly before: RawObject<T> | undefined;
  /** The current state. */
  readonly after: RawObject<T> | undefined;
  readonly final: RawObject<T> | undefined;
  readonly initial: boolean;
  readonly resync: boolean;
}

export type Call<T> =
  | { readonly event: "add"; readonly object: RawObject<T>; readonly initial: boolean }
  | {
      readonly event: "update";
      readonly old: RawObject<T>;
      readonly object: RawObject<T>;
      readonly resync: boolean;
    }
  | { readonly event: "delete"; readonly object: RawObject<T>; readonly missed: boolean };

/** Merges a change into a pending notification, keeping the state that the handler last saw. */
export function mergeChange<T>(pending: Pending<T> | undefined, change: Omit<Change<T>, "key">): Pending<T> {
  return {
    before: pending === undefined ? change.before : pending.before,
    after: change.after,
    // Keep the first deletion, which is of the object that the handler saw. Later ones are of recreated objects.
    final: pending?.final ?? change.final,
    initial: pending?.initial ?? false,
    resync: false,
  };
}

/**
 * Returns the handler calls for a pending notification. A changed UID means that the object was recreated, which gives
 * a delete and an add even if the deletion was not observed.
 */
export function callsOf<T>(pending: Pending<T>): readonly Call<T>[] {
  const { before, after, final, initial, resync } = pending;
  if (before === undefined) return after === undefined ? [] : [{ event: "add", object: after, initial }];
  if (after === undefined) return [gone(before, final)];
  if (before === after) return resync ? [{ event: "update", old: before, object: after, resync }] : [];
  if (!before.hasUidOf(after)) return [gone(before, final), { event: "add", object: after, initial: false }];
  return [{ event: "update", old: before, object: after, resync }];
}

/** The delete call for the object that the handler saw. Ignores a `final` state that belongs to a recreated object. */
function gone<T>(before: RawObject<T>, final: RawObject<T> | undefined): Call<T> {
  return final !== undefined && before.hasUidOf(final)
    ? { event: "delete", object: final, missed: false }
    : { event: "delete", object: before, missed: true };
}

/** The state that a handler has seen after a call. */
export function knownAfter<T>(call: Call<T>): RawObject<T> | undefined {
  return call.event === "delete" ? undefined : call.object;
}
