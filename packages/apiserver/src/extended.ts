/**
 * Returns `{ ...base, ...extra }`. Use it on the request path when `extra` has new fields: for such a literal, Node 20
 * creates a new hidden class each time, which is ten times slower and makes every later access to the object slow too.
 */
export function extended<Base extends object, const Extra extends object>(
  base: Base,
  extra: Extra,
): Base & Extra {
  return Object.assign({}, base, extra);
}
