import { freeBytes, type Steps } from "@meridian/runtime/internal";
import { parseInSteps } from "../client/sliced-json.ts";
import { largeObjectBytes } from "../large-objects.ts";
import type { RawObject } from "./raw-object.ts";

interface PartialDecode {
  readonly object: RawObject<unknown>;
  readonly steps: Steps;
}

/**
 * Decodes large cached objects again after their decoded values were garbage collected. All callers work on one object at
 * a time, which limits the memory for partial results.
 */
export class SlicedDecoder {
  /** Weak, so that a partial result is freed if all its callers give up. */
  #current: WeakRef<PartialDecode> | undefined;

  /** Memoizes the decoded value. Takes no step unless the object is large JSON that is still held and not decoded. */
  *decode(object: RawObject<unknown>): Steps {
    while (needsDecoding(object)) {
      const decoding = this.#joinOrStart(object);
      yield;
      if (decoding.steps.next().done !== true) continue;
      if (this.#current?.deref() === decoding) this.#current = undefined;
      if (decoding.object === object) return;
    }
  }

  #joinOrStart(object: RawObject<unknown>): PartialDecode {
    const current = this.#current?.deref();
    if (current !== undefined && needsDecoding(current.object)) return current;
    // The cache can move or reuse the bytes between two steps.
    const started = { object, steps: memoize(object, Buffer.from(object.encoded)) };
    this.#current = new WeakRef(started);
    return started;
  }
}

function needsDecoding(object: RawObject<unknown>): boolean {
  const isLargeJson = object.length > largeObjectBytes && object.isJson;
  return isLargeJson && object.holders > 0 && object.memoized === undefined;
}

function* memoize(object: RawObject<unknown>, json: Buffer): Steps {
  try {
    const parsed = yield* parseInSteps(json, { isFrozen: true });
    if (object.memoized === undefined) object.rememberParsed(parsed as object);
  } catch {
    // `RawObject.decode` reports invalid JSON.
  }
  freeBytes(json);
}
