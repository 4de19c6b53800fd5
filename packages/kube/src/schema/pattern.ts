import { RE2JS } from "re2js";

/** A compiled RE2 regular expression. Matching takes linear time in the length of the input. */
export interface Pattern {
  /** True if the expression matches anywhere in the text. */
  matches(text: string): boolean;
  /** Returns up to `max` matching substrings. */
  findAll(text: string, max: number): string[];
}

/** Thrown if a regular expression does not compile. */
export class PatternError extends Error {
  override readonly name = "PatternError";
}

const patternCharactersMax: number = 10_000;

/**
 * Compiles a regular expression in RE2 syntax.
 *
 * @throws PatternError if it is too long or is not valid RE2, which has no backreferences or lookaround.
 */
export function compilePattern(pattern: string): Pattern {
  if (pattern.length > patternCharactersMax) {
    throw new PatternError(`the expression is longer than ${patternCharactersMax} characters`);
  }
  const regex = compileRe2(pattern);
  return {
    matches: (text) => regex.test(text),
    findAll: (text, max) => {
      const matcher = regex.matcher(text);
      const found: string[] = [];
      while (found.length < max && matcher.find()) found.push(matcher.group() ?? "");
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
