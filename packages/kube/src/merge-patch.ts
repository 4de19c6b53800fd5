import { deepEqual } from "./deep-equal.ts";
import { type Json, isJsonObject, ownField, setField } from "./json.ts";

/**
 * Applies a JSON merge patch (RFC 7396): objects are merged, `null` removes a field, and other values replace it. The
 * target is not modified, and unchanged parts are shared with the result.
 */
export function applyMergePatch(target: Json | undefined, patch: Json): Json {
  if (!isJsonObject(patch)) return patch;
  const result: Record<string, Json> = isJsonObject(target) ? { ...target } : {};
  for (const name of Object.keys(patch)) {
    const change = patch[name] ?? null;
    if (change === null) delete result[name];
    else setField(result, name, applyMergePatch(ownField(result, name), change));
  }
  return result;
}

/**
 * Returns the minimal merge patch from `from` to `to`, or `{}` if the objects are equal. A merge patch cannot set a
 * field to `null`, so applying it drops such fields.
 */
export function createMergePatch(from: Json, to: Json): Json {
  if (!isJsonObject(from) || !isJsonObject(to)) return to;
  const patch: Record<string, Json> = {};
  for (const name of Object.keys(from)) if (!Object.hasOwn(to, name)) setField(patch, name, null);
  for (const name of Object.keys(to)) {
    const next = to[name] ?? null;
    const old = ownField(from, name);
    if (old !== undefined && deepEqual(old, next)) continue;
    const both = old !== undefined && isJsonObject(old) && isJsonObject(next);
    setField(patch, name, both ? createMergePatch(old, next) : next);
  }
  return patch;
}
