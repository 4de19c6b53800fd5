import { parseQuantity } from "../../../quantity.ts";
import { type CelLibrary, compare, quoteExcerpt } from "./library.ts";

const nanosOfOne = 1_000_000_000n;

class Quantity {
  readonly nanos: bigint;
  constructor(nanos: bigint) {
    this.nanos = nanos;
  }
}

/** Kubernetes' quantity library. */
export const quantityLibrary: CelLibrary = {
  types: { Quantity },
  functions: {
    "isQuantity(string): bool": (text: string) => parseQuantity(text) !== undefined,
    "quantity(string): Quantity": (text: string) => {
      const quantity = parseQuantity(text);
      if (quantity === undefined) throw new Error(`quantity parse error: ${quoteExcerpt(text)}`);
      return new Quantity(quantity.nanos);
    },
    "sign(Quantity): int": ({ nanos }: Quantity) => compare(nanos, 0n),
    "Quantity.sign(): int": ({ nanos }: Quantity) => compare(nanos, 0n),
    "Quantity.isInteger(): bool": isInteger,
    "Quantity.asInteger(): int": (quantity: Quantity) => {
      if (!isInteger(quantity)) throw new Error("cannot convert value to integer");
      return quantity.nanos / nanosOfOne;
    },
    "Quantity.asApproximateFloat(): double": ({ nanos }: Quantity) => Number(`${nanos}e-9`),
    "Quantity.isGreaterThan(Quantity): bool": (a: Quantity, b: Quantity) => a.nanos > b.nanos,
    "Quantity.isLessThan(Quantity): bool": (a: Quantity, b: Quantity) => a.nanos < b.nanos,
    "Quantity.compareTo(Quantity): int": (a: Quantity, b: Quantity) => compare(a.nanos, b.nanos),
    "Quantity.add(Quantity): Quantity": (a: Quantity, b: Quantity) => new Quantity(a.nanos + b.nanos),
    "Quantity.sub(Quantity): Quantity": (a: Quantity, b: Quantity) => new Quantity(a.nanos - b.nanos),
    "Quantity.add(int): Quantity": (a: Quantity, b: bigint) => new Quantity(a.nanos + b * nanosOfOne),
    "Quantity.sub(int): Quantity": (a: Quantity, b: bigint) => new Quantity(a.nanos - b * nanosOfOne),
  },
};

function isInteger({ nanos }: Quantity): boolean {
  const whole = nanos / nanosOfOne;
  return nanos % nanosOfOne === 0n && BigInt.asIntN(64, whole) === whole;
}
