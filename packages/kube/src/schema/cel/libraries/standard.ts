import { Optional } from "@marcbachmann/cel-js";
import { Duration, UnsignedInt } from "@marcbachmann/cel-js/evaluator";
import { celDuration } from "../cel-value.ts";
import { type CelLibrary, quoteExcerpt } from "./library.ts";

const timestamp = "google.protobuf.Timestamp";
const duration = "google.protobuf.Duration";

/** The conversions and optional functions that the library lacks, and the entries of map literals. */
export const standardLibrary: CelLibrary = {
  functions: {
    "int(uint): int": ({ value }: UnsignedInt) => {
      if (value >= 2n ** 63n) throw new Error("integer overflow");
      return value;
    },
    [`int(${timestamp}): int`]: (time: Date) => BigInt(Math.floor(time.getTime() / 1000)),
    [`int(${duration}): int`]: nanosecondsOf,
    [`string(${timestamp}): string`]: timestampText,
    [`string(${duration}): string`]: durationText,
    [`timestamp(${timestamp}): ${timestamp}`]: (time: Date) => time,
    [`__duration(${duration}): ${duration}`]: (value: Duration) => value,
    [`__duration(string): ${duration}`]: (text: string) => {
      const value = celDuration(text);
      if (value === undefined) throw new Error(`invalid duration ${quoteExcerpt(text)}`);
      return value;
    },
    "__optional_of(A): optional<A>": (value: unknown) => Optional.of(value),
    "__optional_none(): optional<dyn>": () => Optional.none(),
    "__optional_ofNonZeroValue(A): optional<A>": (value: unknown) =>
      Optional.of(isZero(value) ? undefined : value),
    "__optional_unwrap(list<optional<A>>): list<A>": presentValues,
    "list<optional<A>>.unwrapOpt(): list<A>": presentValues,
    "__entry(K, V): map<K, V>": (key: unknown, value: unknown) => new Map([[key, value]]),
    "__optionalEntry(K, optional<V>): map<K, V>": (key: unknown, value: Optional) =>
      new Map(value.hasValue() ? [[key, value.value()]] : []),
  },
};

export function timestampText(time: Date): string {
  return time.toISOString().replace(/\.?0*Z$/, "Z");
}

export function durationText(value: Duration): string {
  return `${Number(nanosecondsOf(value)) / 1e9}s`;
}

function nanosecondsOf({ seconds, nanos }: Duration): bigint {
  return seconds * 1_000_000_000n + BigInt(nanos);
}

function presentValues(optionals: readonly Optional[]): unknown[] {
  return optionals.filter((item) => item.hasValue()).map((item): unknown => item.value());
}

function isZero(value: unknown): boolean {
  if (Array.isArray(value) || value instanceof Uint8Array) return value.length === 0;
  if (value instanceof Map) return value.size === 0;
  return value instanceof Duration || value instanceof UnsignedInt ? !value.valueOf() : !value;
}
