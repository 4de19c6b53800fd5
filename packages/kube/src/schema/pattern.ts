import { RE2JS } from "re2js";
import { patternCharactersMax, patternInstructions, patternSize } from "./pattern-size.ts";
import { SizedCache } from "./sized-cache.ts";

/** A compiled RE2 regular expression. Matching takes linear time in the length of the input. */
export interface Pattern {
  /** The estimated size of the compiled program. A match takes at worst this many steps per character. */
  readonly instructions: number;
  /** True if the expression matches anywhere in the text. */
  matches(text: string): boolean;
  /** Returns up to `max` matching substrings. `onSearch` is called with the start position of each search. */
  findAll(text: string, max: number, onSearch?: (position: number) => void): string[];
}

/** Thrown if a regular expression does not compile. */
export class PatternError extends Error {
  override readonly name = "PatternError";
}

/** The limit on the total `patternSize` of one CRD. */
export const patternsSizeMax: number = 100_000;

/** A `Pattern` does not hold its program, so memory does not grow with the number of schemas. */
const programs = new SizedCache<string, RE2JS>(2 * patternsSizeMax);

/** Each program caches up to 8 MiB of DFA states. All are reset when their estimated total exceeds this. */
const stateBytesMax = 16 * 1024 * 1024;
let stateBytes = 0;

/**
 * Compiles a regular expression in RE2 syntax.
 *
 * @throws PatternError if it is too long or is not valid RE2, which has no backreferences or lookaround.
 */
export function compilePattern(pattern: string): Pattern {
  if (pattern.length > patternCharactersMax) {
    throw new PatternError(`the expression is longer than ${patternCharactersMax} characters`);
  }
  const size = patternSize(pattern);
  const instructions = patternInstructions(pattern);
  const programFor = (text: string): RE2JS => {
    if (stateBytes > stateBytesMax) {
      for (const program of programs.values()) program.reset();
      stateBytes = 0;
    }
    stateBytes += (text.length + 1) * (200 + 8 * instructions);
    return programs.get(pattern, size, () => compileRe2(pattern));
  };
  // Reports syntax errors now rather than at the first match.
  programFor("");
  return {
    instructions,
    matches: (text) => programFor(text).test(text),
    findAll: (text, max, onSearch) => {
      const matcher = programFor(text).matcher(text);
      const found: string[] = [];
      while (found.length < max) {
        onSearch?.(found.length === 0 ? 0 : matcher.end());
        if (!matcher.find()) break;
        found.push(matcher.group() ?? "");
      }
      return found;
    },
  };
}

function compileRe2(pattern: string): RE2JS {
  try {
    return RE2JS.compile(pattern);
  } catch (error) {
    const message = error instanceof Error ? error.message : String(error);
    throw new PatternError(message, { cause: error });
  }
}
