import { DnsError } from "../dns-error.ts";
import type { TextToken } from "../message/rdata-text.ts";
import { readEntries } from "./zone-text.ts";

/** Literal text, or a `$` or `${offset,width,base}` to substitute. */
type Template = readonly (string | Substitution)[];

interface Substitution {
  readonly offset: number;
  readonly width: number;
  readonly base: string;
}

/** BIND's limits. */
const valueMax = 0x7fff_ffff;
const widthMax = 127;

/** The iteration of BIND's `$GENERATE START-STOP[/STEP] OWNER [TTL] [CLASS] TYPE DATA`. */
export class GenerateDirective {
  /** An upper bound on the names it adds: `_sip._tcp.host$` makes three for each value. */
  readonly names: number;
  /** The approximate length of the expanded text. */
  readonly bytes: number;
  readonly #range: { readonly start: number; readonly stop: number; readonly step: number };
  readonly #owner: Template;
  readonly #data: Template;

  /** @throws DnsError `BadZone` */
  constructor(range: string, owner: string, data: readonly TextToken[]) {
    const [, start, stop, step = "1"] = /^(\d+)-(\d+)(?:\/(\d+))?$/.exec(range) ?? [];
    this.#range = { start: Number(start), stop: Number(stop), step: Number(step) };
    const { start: first, stop: last, step: stride } = this.#range;
    if (!(first <= last && last <= valueMax && stride > 0 && stride <= valueMax))
      throw bad(
        `range ${JSON.stringify(range)} is invalid; write START-STOP[/STEP], ascending, up to ${valueMax}`,
      );
    this.#owner = parseTemplate(owner);
    this.#data = parseTemplate(dataText(data));
    const count = Math.floor((last - first) / stride) + 1;
    const lastSubstitution = this.#owner.findLastIndex((part) => typeof part !== "string");
    const leadingLabels = expand(this.#owner.slice(0, Math.max(0, lastSubstitution)), last);
    this.names = count * leadingLabels.split(".").length;
    const record = [...this.#owner, ...this.#data];
    this.bytes = count * Math.max(expand(record, first).length, expand(record, last).length);
  }

  /** @throws DnsError `BadZone` */
  *records(): Generator<{ readonly owner: string; readonly data: readonly TextToken[] }> {
    const { start, stop, step } = this.#range;
    for (let value = start; value <= stop; value += step) {
      const [entry] = readEntries(expand(this.#data, value), 0);
      if (entry?.problem !== undefined) throw bad(`data: ${entry.problem.message}`);
      yield { owner: expand(this.#owner, value), data: entry?.tokens ?? [] };
    }
  }
}

/** BIND takes one word and splits it again after substitution, so `"10 mail$"` is two fields. */
function dataText(data: readonly TextToken[]): string {
  if (data.length !== 1) return data.map(({ text, quoted }) => (quoted ? `"${text}"` : text)).join(" ");
  const { text, quoted } = data[0]!;
  return quoted ? text.replace(/\\./g, (escape) => (escape === '\\"' ? '"' : escape)) : text;
}

function parseTemplate(text: string): Template {
  return (text.match(/\$\$|\$\{[^}]*\}?|\$|(?:\\.?|[^$\\])+/gs) ?? []).map((part) => {
    if (part === "$$") return "$";
    if (!part.startsWith("$")) return part;
    const match = /^\$(?:\{([-+]?\d{1,10})(?:,(\d+)(?:,([doxXnN]))?)?\})?$/.exec(part);
    const [, offset = 0, width = 0, base = "d"] = match ?? [];
    if (match === null || Number(width) > widthMax)
      throw bad(
        `modifier ${JSON.stringify(part.slice(0, 40))} is invalid; write \${OFFSET,WIDTH,BASE} with a width up to ${widthMax} and base d, o, x, X, n or N`,
      );
    return { offset: Number(offset), width: Number(width), base };
  });
}

function expand(template: Template, value: number): string {
  let text = "";
  for (const part of template) text += typeof part === "string" ? part : format(value + part.offset, part);
  return text;
}

/** Formats like C's printf, and nibbles like BIND: least significant first, with the dots counting toward the width. */
function format(value: number, { width, base }: Substitution): string {
  if (base === "d")
    return value < 0 ? `-${String(-value).padStart(width - 1, "0")}` : String(value).padStart(width, "0");
  const digits = (value >>> 0).toString(base === "o" ? 8 : 16);
  const isNibbles = base === "n" || base === "N";
  const text = isNibbles
    ? digits.split("").reverse().join(".").padEnd(width, ".0")
    : digits.padStart(width, "0");
  return base === "X" || base === "N" ? text.toUpperCase() : text;
}

function bad(message: string): DnsError {
  return new DnsError("BadZone", `$GENERATE ${message}`);
}
