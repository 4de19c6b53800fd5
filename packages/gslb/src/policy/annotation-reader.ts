import { parseGoDuration } from "@meridian/kube";
import { parseNumber, type NumberRange } from "@meridian/runtime";
import { unsliced } from "@meridian/runtime/internal";
import { healthCheckAnnotations } from "../resources/gslb-annotations.ts";
import { counted } from "../text/phrases.ts";
import { shortText } from "../text/short-text.ts";

const shownLengthMax = 80;
/** More than any valid value needs. A reconcile parses each annotation several times. */
const parsedLengthMax = 16_384;

interface Safeguard<T> {
  readonly rule: string;
  readonly parse: (text: string) => T | undefined;
  readonly safe: T;
  readonly effect: string;
}

/**
 * Reads optional annotations and collects their errors. An invalid annotation is ignored, so its host keeps answering.
 * A blank value, which is what a template leaves behind, counts as unset.
 */
export class AnnotationReader {
  /** One line per ignored annotation: its name, what is wrong and the fix. */
  readonly problems: string[] = [];
  readonly #annotations: Readonly<Record<string, string>>;

  constructor(annotations: Readonly<Record<string, string>> = {}) {
    this.#annotations = annotations;
  }

  has(name: string): boolean {
    return this.text(name) !== "";
  }

  /** Unlike `has`, this is true for a blank value. */
  isSet(name: string): boolean {
    return this.#annotations[name] !== undefined;
  }

  /** The trimmed value, which is empty if the annotation is absent. */
  text(name: string): string {
    return unsliced((this.#annotations[name] ?? "").trim());
  }

  /**
   * @param rule completes the sentence "it must be ..."
   * @param parse receives the trimmed value, and returns `undefined` if it is invalid
   */
  read<T>(name: string, rule: string, parse: (text: string) => T | undefined): T | undefined {
    if (!this.has(name)) return undefined;
    const value = this.#parse(name, parse);
    if (value === undefined) this.forbid(name, `it is ${this.#shown(name)}; it must be ${rule}`);
    return value;
  }

  /**
   * Reads an annotation that keeps traffic or addresses from going somewhere. A mistake must not lift it, so an invalid
   * or blank value is replaced by `safe`, whose `effect` is reported.
   */
  readSafeguard<T>(name: string, { rule, parse, safe, effect }: Safeguard<T>): T | undefined {
    if (!this.isSet(name)) return undefined;
    const value = this.#parse(name, parse);
    if (value !== undefined) return value;
    this.problems.push(`annotation ${name} is ${this.#shown(name)}, so ${effect}; it must be ${rule}`);
    return safe;
  }

  #parse<T>(name: string, parse: (text: string) => T | undefined): T | undefined {
    const text = this.text(name);
    return text.length > parsedLengthMax ? undefined : parse(text);
  }

  #shown(name: string): string {
    // Request headers often hold a credential.
    if (name === healthCheckAnnotations.headers) return "invalid";
    const text = this.text(name);
    if (text.length > parsedLengthMax) return `longer than ${counted(parsedLengthMax, "character")}`;
    return JSON.stringify(shortText(text, shownLengthMax));
  }

  /** Reports the annotation if it is present. `why` completes the sentence "it is ignored because ...". */
  forbid(name: string, why: string): void {
    if (this.has(name)) this.problems.push(`annotation ${name} is ignored because ${why}`);
  }
}

/** Parses a Kubernetes duration such as `1m30s`, or a plain number, into seconds. */
export function parseSeconds(text: string, range: NumberRange): number | undefined {
  // Without the second lookbehind, a run of spaces takes quadratic time.
  const nanoseconds = parseGoDuration(text.toLowerCase().replaceAll(/(?<=[a-z]) +|(?<! ) +(?=[a-z])/g, ""));
  return parseNumber(nanoseconds === undefined ? text : String(Number(nanoseconds) / 1e9), range);
}
