import { parseGoDuration } from "@meridian/kube";
import { parseChoice, parseNumber } from "@meridian/runtime";
import { MeridianError } from "../meridian-error.ts";
import { lastText, type Invocation } from "./command.ts";

const dayMs = 86_400_000;
const daysMax = 365;

/** Collects all errors in a command line, so that the user can fix them in one go. */
export class OptionReader {
  readonly #problems: string[] = [];

  /** Reads an integer option. Returns `undefined` if it is absent or invalid. */
  integer(invocation: Invocation, name: string, range: { min: number; max: number }): number | undefined {
    const text = lastText(invocation, name);
    if (text === undefined) return undefined;
    const value = parseNumber(text, range);
    if (value === undefined)
      this.problem(`--${name} ${text}: must be a whole number from ${range.min} to ${range.max}`);
    return value;
  }

  /** Reads a duration in milliseconds: Go's notation, as in kubectl, which may start with a number of days. */
  duration(invocation: Invocation, name: string): number | undefined {
    const text = lastText(invocation, name);
    if (text === undefined) return undefined;
    const [, days = "0", rest = ""] =
      /^(?:(\d+)d)?([^-]*)$/.exec(text.replaceAll(/\s/g, "").toLowerCase()) ?? [];
    const ms = Number(days) * dayMs + (rest === "" ? 0 : Number(parseGoDuration(rest)) / 1e6);
    if (ms >= 1000 && ms <= daysMax * dayMs) return ms;
    this.problem(
      `--${name} ${JSON.stringify(text)}: must be a duration with a unit, from 1s to ${daysMax}d, for example 90s, 30m, 1h30m or 2d`,
    );
    return undefined;
  }

  /** Parses a value of the option `name`. Returns `undefined` if it is absent or not one of `values`. */
  oneOf<const T extends string>(text: string | undefined, name: string, values: readonly T[]): T | undefined {
    if (text === undefined) return undefined;
    const value = parseChoice(text, values);
    if (value === undefined) this.problem(`--${name} ${text}: must be one of ${values.join(", ")}`);
    return value;
  }

  problem(text: string): void {
    this.#problems.push(text);
  }

  /** @throws MeridianError `Usage` that lists every reported problem */
  finish(): void {
    if (this.#problems.length > 0) throw new MeridianError("Usage", this.#problems.join("; "));
  }
}
