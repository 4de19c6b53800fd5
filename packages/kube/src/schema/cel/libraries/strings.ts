import { patternSize } from "../../pattern-size.ts";
import { type Pattern, compilePattern } from "../../pattern.ts";
import { charge, prepareOnce } from "../cost-meter.ts";
import type { CelLibrary } from "./library.ts";
import { formatString, quoteString } from "./string-format.ts";

/** The functions of CEL's `strings` extension that the library lacks, and Kubernetes' regex library. */
export const stringLibrary: CelLibrary = {
  functions: {
    "string.charAt(int): string": (text: string, at: bigint) => {
      const chars = Array.from(text);
      if (at < 0n || at > chars.length) throw new Error(`index out of range: ${at}`);
      return chars[Number(at)] ?? "";
    },
    "string.__lowerAscii(): string": (text: string) => text.replace(/[A-Z]+/g, (part) => part.toLowerCase()),
    "string.__upperAscii(): string": (text: string) => text.replace(/[a-z]+/g, (part) => part.toUpperCase()),
    "list<string>.__join(): string": join,
    "list<string>.__join(string): string": join,
    "string.replace(string, string): string": replace,
    "string.replace(string, string, int): string": replace,
    "string.reverse(): string": (text: string) => Array.from(text).toReversed().join(""),
    "string.format(list): string": formatString,
    "__strings_quote(string): string": quoteString,
    "__jsonpatch_escapeKey(string): string": (key: string) => key.replaceAll("~", "~0").replaceAll("/", "~1"),
    "__matches(string, string): bool": matches,
    "string.__matches(string): bool": matches,
    "string.find(string): string": (text: string, pattern: string) => findAll(text, pattern, 1n)[0] ?? "",
    "string.findAll(string): list<string>": findAll,
    "string.findAll(string, int): list<string>": findAll,
  },
};

function join(items: readonly unknown[], separator: string = ""): string {
  if (items.some((item) => typeof item !== "string")) throw new Error("join: list must contain only strings");
  // The separator is repeated for each item.
  charge((items.length * separator.length) / 10);
  return items.join(separator);
}

function replace(...[text, from, to, max = -1n]: readonly [string, string, string, bigint?]): string {
  const parts = from === "" ? ["", ...Array.from(text), ""] : text.split(from);
  const times = Math.min(parts.length - 1, max < 0n ? Infinity : Number(max));
  // The result can be many times longer than the input.
  charge((times * to.length) / 10);
  return [parts.slice(0, times + 1).join(to), ...parts.slice(times + 1)].join(from);
}

function matches(text: string, source: string): boolean {
  const pattern = prepared(source, text);
  chargeWorstCase(text.length, pattern);
  return pattern.matches(text);
}

const matchesMax = 10_000;

function findAll(text: string, source: string, max: bigint = -1n): string[] {
  const pattern = prepared(source, text);
  // Each search can read the rest of the text before it settles on a short match, as `a*b|a` does.
  return pattern.findAll(text, max < 0n ? matchesMax : Math.min(Number(max), matchesMax), (position) =>
    chargeWorstCase(text.length - position, pattern),
  );
}

const compileCostPerInstruction = 3;

/** Charges for a match as kube-apiserver does, and for compiling the pattern once per budget. */
function prepared(source: string, text: string): Pattern {
  charge(Math.ceil((text.length + 1) / 10) * Math.ceil(source.length / 4));
  return prepareOnce(`pattern ${source}`, source.length, () => {
    charge(patternSize(source) * compileCostPerInstruction);
    return compilePattern(source);
  });
}

/** A search can run every instruction for every character. Ordinary patterns take far less, so the rate is low. */
function chargeWorstCase(characters: number, { instructions }: Pattern): void {
  charge(Math.floor((characters * instructions) / 200));
}
