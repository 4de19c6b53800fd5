/**
 * Compares JSON values or other plain data structurally. Key order is ignored, array order is not, and an `undefined`
 * field counts as absent.
 */
export function deepEqual(a: unknown, b: unknown): boolean {
  if (a === b) return true;
  if (typeof a !== "object" || typeof b !== "object" || a === null || b === null) return false;
  const aIsArray = Array.isArray(a);
  if (aIsArray !== Array.isArray(b)) return false;
  // Objects typed by @kubernetes/client-node hold Dates, which have no keys to compare.
  if (a instanceof Date || b instanceof Date)
    return a instanceof Date && b instanceof Date && a.getTime() === b.getTime();
  return aIsArray
    ? equalArrays(a, b as readonly unknown[])
    : equalObjects(a as Record<string, unknown>, b as Record<string, unknown>);
}

function equalArrays(a: readonly unknown[], b: readonly unknown[]): boolean {
  if (a.length !== b.length) return false;
  for (let index = 0; index < a.length; index++) if (!deepEqual(a[index], b[index])) return false;
  return true;
}

/** V8 optimizes `for...in` with `hasOwnProperty`, which makes this twice as fast as `Object.keys` or `Object.hasOwn`. */
function equalObjects(a: Record<string, unknown>, b: Record<string, unknown>): boolean {
  let present = 0;
  for (const name in a) {
    if (a[name] === undefined || !Object.prototype.hasOwnProperty.call(a, name)) continue;
    present++;
    if (!Object.hasOwn(b, name) || !deepEqual(a[name], b[name])) return false;
  }
  for (const name in b) if (b[name] !== undefined && Object.prototype.hasOwnProperty.call(b, name)) present--;
  return present === 0;
}

/** Deeply freezes plain data and returns it. Parts that are already frozen are skipped. */
export function freeze<T>(value: T): T {
  if (typeof value !== "object" || value === null || Object.isFrozen(value)) return value;
  Object.freeze(value);
  for (const part of Object.values(value)) freeze(part);
  return value;
}
