/**
 * Maps a geo tag to a number for fast comparison: the FNV-1a hash of its lower-case UTF-16 code units, so `EU` and `eu`
 * are the same tag. 0 means no tag.
 *
 * A hash needs no shared table, so record sets, geo states and worker threads can be built independently. The
 * probability of a collision among 100 tags is about one in a million.
 */
export function geoTagId(tag: string): number {
  if (tag === "") return 0;
  let hash = 0x811c9dc5;
  const lower = tag.toLowerCase();
  for (let index = 0; index < lower.length; index++)
    hash = Math.imul(hash ^ lower.charCodeAt(index), 0x01000193);
  return hash | 0 || 1;
}
