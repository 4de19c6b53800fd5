/** Checks that the validation of several API groups shares. */
import {
  isJsonObject,
  jsonText,
  type LabelSelectorSpec,
  parseIpAddress,
  parseQuantity,
  validateLabels,
  validateLabelSelectorSpec,
  validateQualifiedName,
} from "@meridian/kube";
import type { Field } from "./field.ts";

export const protocols: readonly string[] = ["SCTP", "TCP", "UDP"];

/** Reports each field that repeats the key of an earlier one. The default key is a scalar field's value. */
export function checkUnique(
  fields: readonly Field[],
  keyOf: (field: Field) => string = (field) => jsonText(field.value ?? ""),
): void {
  const seen = new Set<string>();
  for (const field of fields) {
    const key = keyOf(field);
    if (seen.has(key)) field.duplicate();
    seen.add(key);
  }
}

export function checkLabels(labels: Field): void {
  for (const cause of validateLabels(textsOf(labels), labels.path)) labels.report(cause);
}

export function checkLabelSelector(selector: Field): void {
  if (isJsonObject(selector.value))
    for (const cause of validateLabelSelectorSpec(selectorOf(selector), selector.path))
      selector.report(cause);
}

/** Reads a label selector, whatever the types of its fields. */
export function selectorOf(selector: Field): LabelSelectorSpec {
  return {
    matchLabels: textsOf(selector.at("matchLabels")),
    matchExpressions: selector.at("matchExpressions").items.map((expression) => ({
      key: expression.at("key").text,
      operator: expression.at("operator").text,
      values: expression.at("values").items.map((value) => value.text),
    })),
  };
}

/** Reads a map of strings. */
export function textsOf(map: Field): Record<string, string> {
  return Object.fromEntries(map.keys.map((key) => [key, map.item(key).text]));
}

/** Checks a port number. A missing one is invalid. */
export function checkPort(port: Field): void {
  if (port.number < 1 || port.number > 65_535)
    port.invalid("must be between 1 and 65535, inclusive", port.number);
}

export function checkPortOrName(port: Field): void {
  if (typeof port.value === "string") port.matches(validatePortName);
  else checkPort(port);
}

/** Validates an IANA service name (RFC 6335 §5.1), as used for container ports. Returns the error messages. */
export function validatePortName(name: string): string[] {
  const rules: readonly (readonly [broken: boolean, message: string])[] = [
    [name.length > 15, "must be no more than 15 characters"],
    [!/^[-a-z0-9]+$/.test(name), "must contain only alpha-numeric characters (a-z, 0-9), and hyphens (-)"],
    [!/[a-z]/.test(name), "must contain at least one letter (a-z)"],
    [name.includes("--"), "must not contain consecutive hyphens"],
    [/^-|-$/.test(name), "must not begin or end with a hyphen"],
  ];
  return rules.filter(([broken]) => broken).map(([, message]) => message);
}

/** Validates an IPv4 or IPv6 address. Returns the error messages. */
export function validateIp(text: string): string[] {
  return parseIpAddress(text) === undefined
    ? ["must be a valid IP address, (e.g. 10.9.8.7 or 2001:db8::ffff)"]
    : [];
}

/** Reads a quantity in units of 10^-9. Returns `undefined` if it is unset or malformed, which the schema reports. */
export function nanosOf({ value }: Field): bigint | undefined {
  return typeof value === "string" || typeof value === "number"
    ? parseQuantity(String(value))?.nanos
    : undefined;
}

export function checkNonNegativeQuantity(quantity: Field): void {
  if ((nanosOf(quantity) ?? 0n) < 0n) quantity.invalid("must be greater than or equal to 0");
}

/** Checks the name of a storage or device driver. */
export function checkDriverName(name: Field): void {
  name.require()?.matches((text) => validateQualifiedName(text.toLowerCase()));
}
