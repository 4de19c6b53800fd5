import { isJsonArray, isJsonObject, type Json, type JsonObject, ownField, setField } from "@meridian/kube";
import { type ApiObject, asJson, asObject } from "../definition.ts";

/**
 * A table of default values, applied in order. Each entry is one of:
 *
 * - a scalar or a list, which replaces a missing value, `null`, an empty string or an empty list;
 * - a nested table, which also creates the field if it is missing;
 * - a function that returns the field's new value.
 *
 * Values of the wrong type are left for validation to report.
 */
export interface Defaults {
  readonly [field: string]: string | number | boolean | readonly Json[] | Defaults | FieldDefault;
}

/** Returns a field's new value, or `undefined` to remove it. `parent` includes the defaults of earlier entries. */
export type FieldDefault = (value: Json | undefined, parent: JsonObject) => Json | undefined;

/** Builds `ResourceRules.defaults` from a table. */
export function defaulter(table: Defaults): (object: ApiObject) => ApiObject {
  return (object) => asObject(withDefaults(asJson(object), table));
}

/** Applies a table to an object. Returns the same reference if nothing changes. */
export function withDefaults(value: Json, table: Defaults): Json {
  if (!isJsonObject(value)) return value;
  let result = value;
  for (const field in table) {
    const current = ownField(result, field) ?? undefined;
    const next = defaulted(current, table[field], result);
    if (next === current) continue;
    // Copy only once, because a table can come from the request, as a container's limits do.
    if (result === value) result = { ...value };
    if (next !== undefined) setField(result, field, next);
    else result = Object.fromEntries(Object.entries(result).filter(([name]) => name !== field));
  }
  return result;
}

function defaulted(value: Json | undefined, entry: Defaults[string] | undefined, parent: JsonObject) {
  if (typeof entry === "function") return entry(value, parent);
  if (typeof entry === "object" && !Array.isArray(entry)) return withDefaults(value ?? {}, entry as Defaults);
  return isBlank(value) ? (entry as Json) : value;
}

function isBlank(value: Json | undefined): boolean {
  return value === undefined || value === "" || (isJsonArray(value) && value.length === 0);
}

/** Applies a table to an optional object, without creating it. */
export function ifSet(table: Defaults): FieldDefault {
  return (value) => (value === undefined ? undefined : withDefaults(value, table));
}

/** Applies a table to each item of a list. */
export function each(table: Defaults): FieldDefault {
  return (list) => {
    if (list === undefined || !isJsonArray(list)) return list;
    const items = list.map((item) => withDefaults(item, table));
    return items.every((item, index) => item === list[index]) ? list : items;
  };
}

/** Computes a missing or empty value from the fields beside it. */
export function derived(compute: (parent: JsonObject) => Json | undefined): FieldDefault {
  return (value, parent) => (isBlank(value) ? (compute(parent) ?? value) : value);
}

/** Applies an entry only if the fields beside it meet a condition. */
export function when(condition: (parent: JsonObject) => boolean, entry: Defaults[string]): FieldDefault {
  return (value, parent) => (condition(parent) ? defaulted(value, entry, parent) : value);
}

/** A default for a number where Kubernetes treats 0 as unset. */
export function nonZero(fallback: number): FieldDefault {
  return (value) => (value === undefined || value === 0 ? fallback : value);
}
