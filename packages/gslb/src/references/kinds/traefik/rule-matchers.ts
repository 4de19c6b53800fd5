import { unsliced } from "@meridian/runtime/internal";

/** A matcher of a Traefik rule, such as ``Host(`app.example.com`)``. */
export interface Matcher {
  readonly name: string;
  readonly values: readonly string[];
}

/** A string in backticks or double quotes, a word, or one of `!`, `(` and `)`. Requiring the closing quote would take quadratic time. */
const token = /`([^`]*)`|"((?:[^"\\]|\\.)*)"?|[A-Za-z]+|[!()]/g;

/** The matchers that a rule requires. Negated ones are left out, and `&&` is not told from `||`. */
export function ruleMatchers(rule: string): readonly Matcher[] {
  const matchers: { name: string; values: string[] }[] = [];
  /** Whether each open parenthesis is negated. */
  const groups = [false];
  let negatesNext = false;
  let values: string[] = [];
  for (const [text, raw, quoted] of rule.matchAll(token)) {
    const isNegated = groups.at(-1) !== negatesNext;
    if (text === "!") negatesNext = !negatesNext;
    else if (text === "(") {
      groups.push(isNegated);
      negatesNext = false;
    } else if (text === ")") groups.pop();
    else if (raw !== undefined || quoted !== undefined) values.push(unsliced(raw ?? quoted!));
    else {
      values = [];
      if (!isNegated) matchers.push({ name: text.toLowerCase(), values });
    }
  }
  return matchers;
}
