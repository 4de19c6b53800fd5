/** Whether two lists have an item in common, in linear time. */
export function overlaps(a: readonly string[], b: readonly string[]): boolean {
  const items = new Set(a);
  return b.some((item) => items.has(item));
}
