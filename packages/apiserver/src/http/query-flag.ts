/** Parses a boolean query parameter. It is true if present with any value other than `false` or `0`. */
export function isTrue(text: string | null): boolean {
  return text !== null && text !== "0" && text.toLowerCase() !== "false";
}
