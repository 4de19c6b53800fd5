import { deepEqual } from "@meridian/kube";
import type { GslbStatus } from "../resources/gslb.ts";
import type { Steps } from "../tasks/steps.ts";

/** Like `deepEqual`, with a step for each field, because several of them have an entry per host. */
export function* isSameStatus(
  a: GslbStatus | undefined,
  b: GslbStatus | undefined,
  fields: readonly (keyof GslbStatus)[] = Object.keys({ ...a, ...b }) as (keyof GslbStatus)[],
): Steps<boolean> {
  for (const field of fields) {
    if (!deepEqual(a?.[field], b?.[field])) return false;
    yield;
  }
  return true;
}
