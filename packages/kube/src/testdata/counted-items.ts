/** Returns list items that count reads of their key, to distinguish linear from quadratic algorithms. */
export function countedItems(
  field: string,
  keys: readonly string[],
): { readonly items: readonly { readonly [name: string]: string }[]; readonly reads: () => number } {
  let reads = 0;
  const items = keys.map((key) =>
    Object.defineProperty({}, field, {
      enumerable: true,
      get: () => {
        reads += 1;
        return key;
      },
    }),
  );
  return { items, reads: () => reads };
}
