// How a setting is read, whether it comes from the environment, a flag or a YAML file. Surrounding whitespace and the case
// of keywords never matter. Each parser returns `undefined` for invalid text, and the caller reports where it was set.

/** The choice that `text` names, in the spelling of `choices`. */
export function parseChoice<T extends string>(text: string, choices: readonly T[]): T | undefined {
  const wanted = text.trim().toLowerCase();
  return choices.find((choice) => choice.toLowerCase() === wanted);
}

/** Accepts the booleans of Go's `strconv.ParseBool` and of YAML 1.1, which Helm and kubectl use. */
export function parseBoolean(text: string): boolean | undefined {
  if (parseChoice(text, ["true", "t", "yes", "y", "on", "1"]) !== undefined) return true;
  return parseChoice(text, ["false", "f", "no", "n", "off", "0"]) === undefined ? undefined : false;
}

/** The values that {@link parseNumber} accepts. */
export interface NumberRange {
  readonly min: number;
  readonly max: number;
  /** False allows fractions. Default true. */
  readonly whole?: boolean;
}

/** Accepts the numbers of YAML 1.2. That includes `1e+06`, which is how Helm renders a million. */
export function parseNumber(text: string, { min, max, whole = true }: NumberRange): number | undefined {
  if (!/^(?:[-+]?(?:\d+(?:\.\d*)?|\.\d+)(?:e[-+]?\d+)?|0x[\da-f]+|0o[0-7]+)$/i.test(text.trim()))
    return undefined;
  const value = Number(text);
  return value >= min && value <= max && (!whole || Number.isInteger(value)) ? value : undefined;
}

/** The trimmed items of a list, without the empty ones. */
export function splitList(text: string, separator = ","): readonly string[] {
  return text
    .split(separator)
    .map((item) => item.trim())
    .filter((item) => item !== "");
}

/**
 * Drops the byte order mark and the final line break that a file adds to a password. Spaces may be part of it, and
 * stay.
 */
export function trimPassword(text: string): string {
  return text.replace(/^\ufeff|[\r\n]+$/g, "");
}

/** Hides the `user:password@` part of a URL, for messages and logs. */
export function hideUserInfo(text: string): string {
  return text.replace(/^(\w+:\/\/)?.*@/s, "$1[hidden]@");
}
