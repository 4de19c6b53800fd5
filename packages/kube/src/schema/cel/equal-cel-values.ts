import { Optional } from "@marcbachmann/cel-js";
import { Duration, UnsignedInt } from "@marcbachmann/cel-js/evaluator";
import { charge, textCost } from "./cost-meter.ts";

/** The lists whose schema has the list type `set` or `map`. They equal any list with the same items. */
export const unorderedLists: WeakSet<readonly unknown[]> = new WeakSet();

/** CEL equality: numbers by value, lists, maps and messages by content. Charges for each value that it compares. */
export function equalCelValues(a: unknown, b: unknown): boolean {
  charge(1 + Math.min(textCost(a), textCost(b)));
  if (a === b) return true;
  if (isNumeric(a) && isNumeric(b)) return a.valueOf() == b.valueOf();
  if (typeof a !== "object" || typeof b !== "object" || a === null || b === null) return false;
  if (a instanceof Uint8Array && b instanceof Uint8Array) {
    return a.length === b.length && a.every((byte, at) => byte === b[at]);
  }
  if (a.constructor !== b.constructor) return false;
  if (Array.isArray(a) && Array.isArray(b)) return equalLists(a, b);
  if (a instanceof Map && b instanceof Map) {
    if (a.size !== b.size) return false;
    for (const [key, value] of a) if (!equalCelValues(value, b.get(key))) return false;
    return true;
  }
  if (a instanceof Optional && b instanceof Optional) {
    return equalCelValues(a.orValue(undefined), b.orValue(undefined));
  }
  if (a instanceof Date || a instanceof Duration) return a.valueOf() === b.valueOf();
  // The library's remaining values are types, which are equal only to themselves.
  if (Symbol.toStringTag in a) return false;
  const fields = Object.entries(a);
  return (
    fields.length === Object.keys(b).length &&
    fields.every(([name, value]) => equalCelValues(value, (b as Record<string, unknown>)[name]))
  );
}

export function includesCelValue(list: readonly unknown[], value: unknown): boolean {
  return list.some((item) => equalCelValues(item, value));
}

function equalLists(a: readonly unknown[], b: readonly unknown[]): boolean {
  if (a.length !== b.length) return false;
  if (a.every((item, at) => equalCelValues(item, b[at]))) return true;
  if (!unorderedLists.has(a)) return false;
  charge(b.length);
  const scalars = new Set(b);
  return a.every((item) => scalars.has(item) || includesCelValue(b, item));
}

function isNumeric(value: unknown): value is number | bigint | UnsignedInt {
  return typeof value === "number" || typeof value === "bigint" || value instanceof UnsignedInt;
}
