/** V8 copies shorter substrings itself. */
const slicedLengthMin = 13;
/** A copy of a longer one could double the memory of an object that still exists. */
const copiedLengthMax = 4096;

/**
 * Copies a short substring that may outlive its source. In V8, the result of `slice`, `split`, `trim` or a regular
 * expression keeps the whole source in memory.
 */
export function unsliced(text: string): string {
  const isCopied = text.length >= slicedLengthMin && text.length <= copiedLengthMax;
  return isCopied ? (JSON.parse(JSON.stringify(text)) as string) : text;
}
