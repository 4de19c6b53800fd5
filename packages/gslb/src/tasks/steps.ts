import { deepEqual } from "@meridian/kube";
import type { Steps } from "@meridian/runtime/internal";

export { finish, type Steps } from "@meridian/runtime/internal";

/** A Gslb with more hosts is resolved and planned in slices, so that other Gslbs are reconciled meanwhile. */
export const unslicedHostsMax = 100;

/** Like `deepEqual`, with one step per item. */
export function* areSameLists<T>(a: readonly T[] | undefined, b: readonly T[] | undefined): Steps<boolean> {
  if (a === undefined || b === undefined || a.length !== b.length) return a === b;
  for (const [index, item] of a.entries()) {
    if (!deepEqual(item, b[index])) return false;
    yield;
  }
  return true;
}
