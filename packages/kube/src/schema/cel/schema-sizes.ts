import { utf8Length } from "../../names.ts";
import type { SchemaNode } from "../schema-node.ts";

/** The size of a request body, which bounds every value that its schema does not. */
const requestBytesMax = 3 * 1024 * 1024;

/** The smallest and largest JSON size that kube-apiserver assumes for a string format. */
const formatSizes: ReadonlyMap<string | undefined, readonly [number, number]> = new Map([
  ["duration", [3, 32]],
  ["date", [12, 12]],
  ["date-time", [21, 32]],
]);

/** Every rule asks for these sizes, and computing one can read a whole subtree or enum. */
const sizeLimits = new WeakMap<SchemaNode, number>();
const minJsonSizes = new WeakMap<SchemaNode, number>();

/** The most bytes, items or entries that a string, list or map can have. It is 0 for other values. */
export function maxSizeOf(node: SchemaNode): number {
  // A limit may be negative, or a `bigint`.
  return Math.max(0, Number(sizeLimits.getOrInsertComputed(node, sizeLimitOf)));
}

function sizeLimitOf(node: SchemaNode): number {
  const { type, format, maxLength, maxItems, maxProperties, enum: values = [] } = node.schema;
  const room = requestBytesMax - 2;
  if (node.items !== undefined) return maxItems ?? Math.floor(room / (minJsonSize(node.items) + 1));
  if (typeof node.additional === "object") {
    return maxProperties ?? Math.floor(room / (minJsonSize(node.additional) + 6));
  }
  if (type !== "string" && !node.intOrString) return 0;
  const formatSize = formatSizes.get(format);
  if (formatSize !== undefined) return formatSize[1];
  // `maxLength` counts characters, which have up to four bytes.
  if (maxLength !== undefined) return format === "byte" ? maxLength : Number(maxLength) * 4;
  if (values.length === 0) return room;
  return values.reduce<number>(
    (max, value) => Math.max(max, typeof value === "string" ? utf8Length(value) : 0),
    0,
  );
}

/** How many values of a schema fit in one request. */
export function maxOccurrences(node: SchemaNode): number {
  return Math.floor(requestBytesMax / (minJsonSizes.getOrInsertComputed(node, minJsonSize) + 1));
}

function minJsonSize(node: SchemaNode): number {
  const { type, format } = node.schema;
  if (type === "boolean") return 4;
  if (type === "string") return formatSizes.get(format)?.[0] ?? 2;
  if (type !== "object" && type !== "array") return 1;
  let size = 2;
  for (const name of new Set(node.required)) {
    const field = node.properties.get(name);
    if (field === undefined || field.schema.default !== undefined) continue;
    size += `"${name}":,`.length + minJsonSize(field);
  }
  return size;
}
