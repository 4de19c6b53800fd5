import { parseChoice, parseNumber } from "@meridian/runtime";
import { MeridianError } from "../meridian-error.ts";

/** Collects all errors in a command line, so that the user can fix them in one go. */
export class OptionReader {
  readonly #problems: string[] = [];

  /** Parses an integer in a range. Returns `fallback` if the option is absent or invalid. */
  integer(
    text: string | undefined,
    rule: { readonly option: string; readonly min: number; readonly max: number; readonly fallback: number },
  ): number {
    if (text === undefined) return rule.fallback;
    const value = parseNumber(text, rule);
    if (value !== undefined) return value;
    this.problem(`${rule.option} ${text}: must be a whole number from ${rule.min} to ${rule.max}`);
    return rule.fallback;
  }

  /** Parses one of `values`. Returns `fallback` if the option is absent or invalid. */
  oneOf<T extends string>(
    text: string | undefined,
    rule: { readonly option: string; readonly values: readonly T[]; readonly fallback: T },
  ): T {
    if (text === undefined) return rule.fallback;
    const value = parseChoice(text, rule.values);
    if (value !== undefined) return value;
    this.problem(`${rule.option} ${text}: must be one of ${rule.values.join(", ")}`);
    return rule.fallback;
  }

  problem(text: string): void {
    this.#problems.push(text);
  }

  /** @throws MeridianError `Usage` that lists every reported problem */
  finish(): void {
    if (this.#problems.length > 0) throw new MeridianError("Usage", this.#problems.join("; "));
  }
}
