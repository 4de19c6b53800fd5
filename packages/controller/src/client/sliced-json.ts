import type { Clock } from "@meridian/runtime";
import type { Steps } from "@meridian/runtime/internal";
import { freezeTree } from "../informer/raw-object.ts";
import { largeObjectBytes, prioritySliceMs } from "../large-objects.ts";
import { isWhiteSpace, skipToValue, skipValue, unsure } from "./json-scan.ts";

export interface SlicedJsonOptions {
  /** Whether to freeze the result deeply. */
  readonly isFrozen?: boolean;
  /** The size of the parts that are parsed at once. */
  readonly partBytes?: number;
  readonly signal?: AbortSignal;
}

/** One or more members of an array or object. The first one's key, if any, starts at `keyStart`, and its value at `start`. */
interface Part {
  readonly keyStart: number;
  readonly start: number;
  readonly end: number;
}

/** Each level scans its bytes again. The long lists of a Kubernetes object are not nested deeper. */
const depthMax = 7;
const keysPerStep = 2_000;
const comma = 0x2c;
const [openBrace, closeBrace, openBracket, closeBracket] = [0x7b, 0x7d, 0x5b, 0x5d];

type ParserClock = Pick<Clock, "sleep" | "monotonicMs" | "yieldWithPriority">;

/** Parses large JSON documents, and lets other work run between their parts. */
export class SlicedJsonParser {
  readonly #clock: ParserClock;
  readonly #hasPriority: boolean;
  #last: Promise<unknown> = Promise.resolve();

  /** With `hasPriority`, parsing resumes before most other work that has yielded, if the clock supports that. */
  constructor(clock: ParserClock, { hasPriority = false }: { readonly hasPriority?: boolean } = {}) {
    this.#hasPriority = hasPriority && clock.yieldWithPriority !== undefined;
    this.#clock = clock;
  }

  /**
   * Returns the same value as `JSON.parse`. Parses one document at a time, to limit the memory for partial results.
   *
   * @throws SyntaxError, or the reason of the signal
   */
  parse(bytes: Buffer, options: SlicedJsonOptions = {}): Promise<unknown> {
    const result = this.#last.then(async () => {
      const steps = parseInSteps(bytes, options);
      for (let step = steps.next(); ; step = this.#runSlice(steps)) {
        await (this.#hasPriority ? this.#clock.yieldWithPriority!() : this.#clock.sleep(0, options.signal));
        options.signal?.throwIfAborted();
        if (step.done === true) return step.value;
      }
    });
    // Not `result`, which would keep the document in memory.
    this.#last = result.then(ignore, ignore);
    return result;
  }

  #runSlice(steps: Steps<unknown>): IteratorResult<void, unknown> {
    if (!this.#hasPriority) return steps.next();
    const endMs = this.#clock.monotonicMs() + prioritySliceMs;
    for (;;) {
      const step = steps.next();
      if (step.done === true || this.#clock.monotonicMs() >= endMs) return step;
    }
  }
}

function ignore(): void {}

/** The steps of `SlicedJsonParser.parse`. */
export function* parseInSteps(
  bytes: Buffer,
  { isFrozen = false, partBytes = largeObjectBytes }: SlicedJsonOptions,
  depth = 0,
): Steps<unknown> {
  const parse = (text: string): unknown => {
    const value: unknown = JSON.parse(text);
    return isFrozen && typeof value === "object" && value !== null ? freezeTree(value) : value;
  };
  yield;
  const parts = bytes.length > partBytes && depth < depthMax ? partsOf(bytes, partBytes) : undefined;
  if (parts === undefined) return parse(bytes.toString());
  const isArray = bytes[0] === openBracket;
  // Until it has a prototype, an object takes many keys several times faster, and keeps a `__proto__` key as data.
  const whole: object = isArray ? [] : (Object.create(null) as object);
  for (const { keyStart, start, end } of parts) {
    if (end - start > partBytes) {
      const value = yield* parseInSteps(bytes.subarray(start, end), { isFrozen, partBytes }, depth + 1);
      yield* append(whole, isArray ? [value] : { [keyOf(bytes.toString("utf8", keyStart, start))]: value });
    } else {
      yield;
      const text = bytes.toString("utf8", keyStart, end);
      yield* append(whole, parse(isArray ? `[${text}]` : `{${text}}`) as object);
    }
  }
  if (!isArray) Object.setPrototypeOf(whole, Object.prototype);
  return isFrozen ? Object.freeze(whole) : whole;
}

/** Copies the members of an array or object. */
function* append(whole: object, part: object): Steps {
  if (Array.isArray(whole)) return (part as unknown[]).forEach((value) => whole.push(value));
  for (const [at, key] of Object.keys(part).entries()) {
    if (at % keysPerStep === keysPerStep - 1) yield;
    Reflect.set(whole, key, Reflect.get(part, key));
  }
}

/** @param text a key and its colon */
function keyOf(text: string): string {
  return Object.keys(JSON.parse(`{${text}0}`) as object)[0]!;
}

/**
 * Splits an array or object into parts: one member whose value exceeds `partBytes`, or a run of members that does not.
 *
 * @returns `undefined` for any other value, and for invalid JSON that parsing the parts would not reveal
 */
function partsOf(bytes: Buffer, partBytes: number): readonly Part[] | undefined {
  const last = bytes.length - 1;
  const isArray = bytes[0] === openBracket && bytes[last] === closeBracket;
  if (!isArray && (bytes[0] !== openBrace || bytes[last] !== closeBrace)) return undefined;
  const skipSpace = (from: number): number => {
    let at = from;
    while (isWhiteSpace(bytes[at]!)) at++;
    return at;
  };
  const parts: Part[] = [];
  for (let at = 0; at < last;) {
    if (at > 0 && bytes[at] !== comma) return undefined;
    const keyStart = skipSpace(at + 1);
    const keyEnd = isArray ? undefined : skipValue(bytes, keyStart);
    if (keyEnd === unsure) return undefined;
    const start = keyEnd === undefined ? keyStart : skipToValue(bytes, keyEnd - 1);
    const end = start === unsure ? unsure : skipValue(bytes, start);
    if (end <= start || end > last) return undefined;
    const run = parts.at(-1);
    if (run !== undefined && end - run.start <= partBytes) parts[parts.length - 1] = { ...run, end };
    else parts.push({ keyStart, start, end });
    at = skipSpace(end);
  }
  return parts;
}
