import { parseGoDuration } from "@meridian/kube";
import { parseNumber, type NumberRange } from "@meridian/runtime";
import { healthCheckAnnotations } from "../resources/gslb-annotations.ts";

const shownLengthMax = 80;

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
    return (this.#annotations[name] ?? "").trim() !== "";
  }

  /**
   * @param rule completes the sentence "it must be ..."
   * @param parse receives the trimmed value, and returns `undefined` if it is invalid
   */
  read<T>(name: string, rule: string, parse: (text: string) => T | undefined): T | undefined {
    if (!this.has(name)) return undefined;
    const text = this.#annotations[name]!.trim();
    const value = parse(text);
    if (value !== undefined) return value;
    const shown = text.length > shownLengthMax ? `${text.slice(0, shownLengthMax)}...` : text;
    // Request headers often hold a credential.
    const state = name === healthCheckAnnotations.headers ? "invalid" : JSON.stringify(shown);
    this.problems.push(`annotation ${name} is ignored because it is ${state}; it must be ${rule}`);
    return undefined;
  }

  /** Reports the annotation if it is present. `why` completes the sentence "it is ignored because ...". */
  forbid(name: string, why: string): void {
    if (this.has(name)) this.problems.push(`annotation ${name} is ignored because ${why}`);
  }
}

/** Parses a Kubernetes duration such as `1m30s`, or a plain number, into seconds. */
export function parseSeconds(text: string, range: NumberRange): number | undefined {
  const nanoseconds = parseGoDuration(text.toLowerCase().replaceAll(/(?<=[a-z]) +| +(?=[a-z])/g, ""));
  return parseNumber(nanoseconds === undefined ? text : String(Number(nanoseconds) / 1e9), range);
}
