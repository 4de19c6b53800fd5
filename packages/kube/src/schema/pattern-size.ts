export const patternCharactersMax: number = 10_000;

// Classes must end where RE2 ends them, or a `(` in one could hide a repeated group.
const count = /0|[1-9]\d*/.source;
const namedClass = /\\[dDsSwW]|\\[pP](?:\{[\w^]*\}|.)/.source;
const character = /\\x(?:\{\w*\}|..)|\\[0-7]{1,3}|\\.|[^\]]/.source;
const bracketed = String.raw`\[\^?\]?(?:\[:\^?[a-z]+:\]|${namedClass}|(?:${character})(?:-(?:${character}))?)*\]?`;

/** A counted repetition, flags, quoted text, a class or one character. */
const token = new RegExp(
  String.raw`\{(${count})(?:,(${count})?)?\}|\(\?[a-zA-Z-]*\)|\\Q.*?(?:\\E|$)|${bracketed}|${namedClass}|${character}|.`,
  "gsu",
);

/** A Unicode class or a range beyond Latin-1. It has hundreds of ranges, or thousands of characters to case-fold. */
const wideClass = /\\[pP]|-(?:\\x\{|[^\0-\xff])/g;

/** RE2 rejects larger counts, so they need no further cost. */
const repetitionsMax = 1_000;

/**
 * Estimates the instructions that a regular expression compiles to, without compiling it. A counted repetition is
 * expanded: `[a-z]{1000}` has 1,000. A match takes at worst this many steps per character of text.
 */
export function patternInstructions(pattern: string): number {
  return expandedSize(pattern, () => 1);
}

/** Estimates the time and memory to compile a regular expression, in instructions of about 2 µs and 100 bytes. */
export function patternSize(pattern: string): number {
  const parsing =
    20 + pattern.length + 100 * (pattern.slice(0, patternCharactersMax).match(wideClass)?.length ?? 0);
  // An instruction can have its own copy of a class's ranges.
  return (
    parsing +
    expandedSize(pattern, (atom) => (atom.search(wideClass) >= 0 ? 50 : Math.ceil(atom.length / 16)))
  );
}

function expandedSize(pattern: string, sizeOf: (atom: string) => number): number {
  // Such a pattern is never compiled.
  if (pattern.length > patternCharactersMax) return 0;
  const groupStarts: number[] = [];
  let total = 0;
  // Where the operand of a following repetition starts.
  let start = 0;
  for (const [text, min, max] of pattern.matchAll(token)) {
    if (min !== undefined) {
      const copies = Math.min(Math.max(Number(min), Number(max ?? 0), 1), repetitionsMax);
      // Each optional copy also needs a branch.
      total += (total - start) * (copies - 1) + Math.max(copies - Number(min), 1);
    } else if (text === "(" || text === ")") {
      if (text === "(") groupStarts.push(total);
      start = text === "(" ? total : (groupStarts.pop() ?? 0);
      total += 1;
    } else if (/^(?:[*+?|]|\(\?.*|\\Q(?:\\E)?)$/.test(text)) {
      // These are not operands: a repetition after `(?i)` or `\Q\E` applies to what precedes them.
      total += 2;
    } else {
      if (text.startsWith("\\Q")) total += text.length;
      start = total;
      total += sizeOf(text);
    }
    // Repetitions that RE2 rejects can multiply until the arithmetic overflows.
    if (total > Number.MAX_SAFE_INTEGER) break;
  }
  return total;
}
