import { deepEqual } from "@meridian/kube";
import type { GslbStatus } from "../resources/gslb.ts";
import type { Steps } from "../tasks/steps.ts";

const entriesPerStep = 500;

/** Like `deepEqual`, in steps, because several fields have an entry per host. */
export function* isSameStatus(
  a: GslbStatus | undefined,
  b: GslbStatus | undefined,
  fields: readonly (keyof GslbStatus)[] = Object.keys({ ...a, ...b }) as (keyof GslbStatus)[],
): Steps<boolean> {
  for (const field of fields) {
    if (!(yield* isSameField(a?.[field], b?.[field]))) return false;
    yield;
  }
  return true;
}

function* isSameField(a: unknown, b: unknown): Steps<boolean> {
  if (a === b || !isContainer(a) || !isContainer(b) || Array.isArray(a) !== Array.isArray(b))
    return deepEqual(a, b);
  const keys = Object.keys(a);
  if (keys.length <= entriesPerStep) return deepEqual(a, b);
  for (const [at, key] of keys.entries()) {
    if (at % entriesPerStep === 0) yield;
    if (!deepEqual(a[key], b[key])) return false;
  }
  return Object.keys(b).every((key) => Object.hasOwn(a, key) || b[key] === undefined);
}

function isContainer(value: unknown): value is Readonly<Record<string, unknown>> {
  return typeof value === "object" && value !== null;
}
