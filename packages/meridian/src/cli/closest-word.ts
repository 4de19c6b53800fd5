import { distance } from "fastest-levenshtein";

/** Asks whether one of the known words was meant. Empty if none is close. */
export function suggestion(given: string, known: readonly string[]): string {
  const word = given.toLowerCase();
  const scoreOf = (each: string): number =>
    word.length >= 4 && each.startsWith(word) ? 1 : distance(word, each);
  const [closest] = known.toSorted((a, b) => scoreOf(a) - scoreOf(b));
  return closest !== undefined && scoreOf(closest) <= Math.min(2, word.length / 2)
    ? `\nDid you mean "${closest}"?`
    : "";
}
