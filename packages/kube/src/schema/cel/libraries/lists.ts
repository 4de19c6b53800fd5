import { Optional } from "@marcbachmann/cel-js";
import { Duration, UnsignedInt } from "@marcbachmann/cel-js/evaluator";
import { charge, readCost } from "../cost-meter.ts";
import { equalCelValues, includesCelValue } from "../equal-cel-values.ts";
import { type CelLibrary, compare } from "./library.ts";

type List = readonly unknown[];

/** Kubernetes' list library, and CEL's `lists` and `sets` extensions. */
export const listLibrary: CelLibrary = {
  functions: {
    "list<A>.isSorted(): bool": (list: List) =>
      list.every((item, at) => at === 0 || compare(list[at - 1], item) <= 0n),
    "list<int>.sum(): int": (list: List) => list.reduce(add, 0n),
    "list<uint>.sum(): uint": (list: List) => list.reduce(add, new UnsignedInt(0n)),
    "list<double>.sum(): double": (list: List) => list.reduce(add, 0),
    "list<google.protobuf.Duration>.sum(): google.protobuf.Duration": (list: List) =>
      list.reduce(add, new Duration(0n, 0)),
    "list<A>.min(): A": (list: List) => extreme(list, "min"),
    "list<A>.max(): A": (list: List) => extreme(list, "max"),
    "list<A>.indexOf(A): int": (list: List, item: unknown) =>
      BigInt(list.findIndex((each) => equalCelValues(each, item))),
    "list<A>.lastIndexOf(A): int": (list: List, item: unknown) =>
      BigInt(list.findLastIndex((each) => equalCelValues(each, item))),
    "list<A>.first(): optional<A>": (list: List) => Optional.of(list[0]),
    "list<A>.last(): optional<A>": (list: List) => Optional.of(list.at(-1)),
    "list<A>.slice(int, int): list<A>": (list: List, start: bigint, end: bigint) => {
      if (start < 0n || start > end || end > list.length) {
        throw new Error(`cannot slice(${start}, ${end}), list is length ${list.length}`);
      }
      return list.slice(Number(start), Number(end));
    },
    "list.flatten(): list": (list: List) => list.flat(),
    "list.flatten(int): list": (list: List, depth: bigint) => {
      if (depth < 0n) throw new Error("level must be non-negative");
      return list.flat(Number(depth));
    },
    "list<A>.reverse(): list<A>": (list: List) => list.toReversed(),
    "list<A>.distinct(): list<A>": (list: List) => {
      const distinct: unknown[] = [];
      for (const item of list) if (!includesCelValue(distinct, item)) distinct.push(item);
      return distinct;
    },
    "list<A>.sort(): list<A>": (list: List) => sortBy(list, list),
    "__sortBy(list<A>, list): list<A>": sortBy,
    "__lists_range(int): list<int>": (length: bigint) => {
      charge(Math.max(0, Number(length)));
      return Array.from({ length: Number(length) }, (_, index) => BigInt(index));
    },
    "__sets_contains(list, list): bool": containsAll,
    "__sets_equivalent(list, list): bool": (a: List, b: List) => containsAll(a, b) && containsAll(b, a),
    "__sets_intersects(list, list): bool": (a: List, b: List) => a.some((item) => includesCelValue(b, item)),
  },
};

function add(a: unknown, b: unknown): unknown {
  if (typeof a === "bigint" && typeof b === "bigint") return a + b;
  if (typeof a === "number" && typeof b === "number") return a + b;
  if (a instanceof UnsignedInt && b instanceof UnsignedInt) return new UnsignedInt(a.value + b.value);
  if (a instanceof Duration && b instanceof Duration) {
    const nanos = a.nanos + b.nanos;
    return new Duration(a.seconds + b.seconds + BigInt(Math.trunc(nanos / 1e9)), nanos % 1e9);
  }
  throw new Error("no such overload");
}

function extreme(list: List, name: "min" | "max"): unknown {
  if (list.length === 0) throw new Error(`${name} called on empty list`);
  const better = name === "min" ? -1n : 1n;
  return list.reduce((best, item) => (compare(item, best) === better ? item : best));
}

function sortBy(list: List, keys: List): unknown[] {
  charge(readCost(keys) * Math.log2(keys.length + 1));
  return [...list.keys()].sort((a, b) => Number(compare(keys[a], keys[b]))).map((at) => list[at]);
}

function containsAll(list: List, items: List): boolean {
  return items.every((item) => includesCelValue(list, item));
}
