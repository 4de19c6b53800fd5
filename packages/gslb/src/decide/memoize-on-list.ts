/** Reading a shorter list again costs less than keeping the result. */
export const memoizedLengthMin = 8;
/** Keys can include resource versions, so old results must not pile up. */
const resultsPerListMax = 16;

const results = new WeakMap<readonly unknown[], Map<string, unknown>>();

/**
 * Memoizes a result for as long as an immutable list exists, because thousands of objects may read the same long list.
 *
 * @param key names the computation and all its other inputs
 */
export function memoizeOnList<T>(list: readonly unknown[], key: readonly unknown[], compute: () => T): T {
  if (list.length < memoizedLengthMin) return compute();
  const known = results.getOrInsertComputed(list, () => new Map<string, unknown>());
  const text = JSON.stringify(key);
  if (known.has(text)) return known.get(text) as T;
  const result = compute();
  if (known.size >= resultsPerListMax) known.clear();
  known.set(text, result);
  return result;
}
