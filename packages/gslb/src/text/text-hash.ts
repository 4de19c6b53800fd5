/** Unsigned 32-bit FNV-1a of a string. It is the same in every process, and is not cryptographically secure. */
export function textHash(text: string): number {
  let hash = 0x811c9dc5;
  for (let index = 0; index < text.length; index += 1) {
    hash ^= text.charCodeAt(index);
    hash = Math.imul(hash, 0x01000193);
  }
  return hash >>> 0;
}

/** Extends `textHash` to 53 bits, so that a collision among 100,000 strings has a probability of about one in a million. */
export function wideTextHash(text: string): number {
  let high = 0;
  for (let index = 0; index < text.length; index += 1)
    high = Math.imul(high ^ (high >>> 15) ^ text.charCodeAt(index), 0x9e3779b1);
  return (high >>> 11) * 2 ** 32 + textHash(text);
}
