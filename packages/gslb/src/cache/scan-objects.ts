import type { Lister } from "@meridian/controller";

/** Limits how long a stream of new objects can extend a scan. */
const roundsMax = 3;

/**
 * Decodes objects one at a time, for a reader that pauses between them. It also reads those that are added meanwhile, so
 * that an object is not missed together with its replacement.
 */
export function* scanObjects<T>(
  lister: Pick<Lister<T>, "get">,
  currentKeys: () => Iterable<string>,
): Iterable<T> {
  const seen = new Set<string>();
  for (let round = 0; round < roundsMax; round++) {
    const keys = [...currentKeys()].filter((key) => !seen.has(key));
    if (keys.length === 0) return;
    for (const key of keys) {
      seen.add(key);
      const object = lister.get(key);
      if (object !== undefined) yield object;
    }
  }
}
