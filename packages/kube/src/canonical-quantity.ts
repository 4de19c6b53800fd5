import { parseQuantity, type Quantity } from "./quantity.ts";

/** The suffix style of a quantity: `1Ki`, `1k` or `1e3`. */
export type QuantityFormat = "BinarySI" | "DecimalSI" | "DecimalExponent";

/** Returns a quantity as kube-apiserver stores it (`0.5` as `500m`, `1024Mi` as `1Gi`), or `undefined` if it is invalid. */
export function canonicalQuantity(text: string): string | undefined {
  if (keptAsWritten.test(text) || /^[1-9]\d{0,2}[KMGT]i$/.test(text)) return text;
  const quantity = parseQuantity(text);
  if (quantity === undefined) return undefined;
  const format = text.endsWith("i") ? "BinarySI" : /[eE][+-]?\d/.test(text) ? "DecimalExponent" : "DecimalSI";
  return formatQuantity(quantity, format);
}

/** Decimal quantities that Go does not reformat. That includes those with three decimal places, such as `1.500`. */
const keptAsWritten = /^[+-]?[1-9]\d{0,14}(?:\.\d{3})?(?<!000)[mkMGTPE]?$/;

const nanosPerUnit = 1_000_000_000n;
const int64Max = 2n ** 63n - 1n;

/** Formats a quantity with the largest suffix that needs no fraction. A fractional value never gets a binary suffix. */
export function formatQuantity({ nanos }: Quantity, format: QuantityFormat): string {
  if (nanos === 0n) return "0";
  if (nanos < 0n) return `-${formatQuantity({ nanos: -nanos }, format)}`;
  if (format === "BinarySI" && nanos % nanosPerUnit === 0n && nanos >= 1024n * nanosPerUnit) {
    const units = nanos / nanosPerUnit;
    const [digits, power] = factorOut(units > int64Max ? int64Max : units, 1024n, 6);
    return `${digits}${["", "Ki", "Mi", "Gi", "Ti", "Pi", "Ei"][power]}`;
  }
  if (format === "DecimalExponent") {
    // Repeated division is slow for a number with 1,000 digits.
    const text = String(nanos);
    let end = text.length;
    while (text.endsWith("000", end)) end -= 3;
    const exponent = text.length - end - 9;
    return exponent === 0 ? text.slice(0, end) : `${text.slice(0, end)}e${exponent}`;
  }
  const [digits, power] = factorOut(nanos, 1000n, 9);
  return `${digits}${["n", "u", "m", "", "k", "M", "G", "T", "P", "E"][power]}`;
}

function factorOut(value: bigint, base: bigint, powerMax: number): readonly [digits: bigint, power: number] {
  let [digits, power] = [value, 0];
  for (; power < powerMax && digits % base === 0n; power++) digits /= base;
  return [digits, power];
}
