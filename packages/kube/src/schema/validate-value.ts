import { canonicalJson } from "../canonical-json.ts";
import { deepEqual } from "../deep-equal.ts";
import { invalidType, invalidValue, notSupported, required, tooLong, tooMany } from "../field-error.ts";
import {
  type Json,
  type JsonObject,
  isJsonArray,
  isJsonObject,
  jsonText,
  jsonTypeOf,
  ownField,
} from "../json.ts";
import type { StatusCause } from "../status.ts";
import { correlatedItems } from "./correlated-item.ts";
import { validateJunctors } from "./junctors.ts";
import { type SchemaNode, fieldNode } from "./schema-node.ts";
import { validateNumber } from "./validate-number.ts";
import { matchesFormat, isBase64 } from "./value-formats.ts";

/** The field path of a value and, on update, its old value. */
export interface ValueContext {
  readonly path: string;
  /**
   * Unchanged values are not revalidated (ratcheting), so that a stricter schema does not block updates to old objects.
   */
  readonly old?: Json | undefined;
}

/** Validates a value against the schema's keywords. Errors are in field order and use kube-apiserver's messages. */
export function validateValue(value: Json, node: SchemaNode, context: ValueContext): StatusCause[] {
  if (context.old !== undefined && deepEqual(value, context.old)) return [];
  const typed = validateType(value, node, context.path);
  if (value === null)
    return [...typed, ...(typed.length === 0 ? validateEnum(value, node, context.path) : [])];
  return [
    ...typed,
    ...validateJunctors(value, node, { path: context.path, validate: validateValue }),
    ...validateKeywords(value, node, context),
  ];
}

function validateKeywords(value: Json, node: SchemaNode, context: ValueContext): StatusCause[] {
  const causes = validateEnum(value, node, context.path);
  if (typeof value === "string") return [...validateString(value, node, context.path), ...causes];
  if (typeof value === "number" || typeof (value as unknown) === "bigint") {
    return [...validateNumber(Number(value), node.schema, context.path), ...causes];
  }
  if (isJsonArray(value)) return [...validateItems(value, node, context), ...causes];
  return isJsonObject(value) ? [...causes, ...validateFields(value, node, context)] : causes;
}

function validateType(value: Json, node: SchemaNode, path: string): StatusCause[] {
  const { schema } = node;
  const allowed = node.intOrString ? ["integer", "string"] : schema.type === undefined ? [] : [schema.type];
  if (allowed.length === 0 || (value === null && schema.nullable === true)) return [];
  const actual = jsonTypeOf(value);
  if (allowed.some((type) => type === actual || (type === "number" && actual === "integer"))) return [];
  const detail = `${path} in body must be of type ${allowed.join(",")}: "${actual}"`;
  return [invalidType(path, actual, detail)];
}

function validateEnum(value: Json, { schema }: SchemaNode, path: string): StatusCause[] {
  if (schema.enum === undefined || schema.enum.some((allowed) => deepEqual(allowed, value))) return [];
  const supported = schema.enum.map((each) => (typeof each === "string" ? each : jsonText(each)));
  return [notSupported(path, value, supported)];
}

function validateString(text: string, { schema, pattern }: SchemaNode, path: string): StatusCause[] {
  const causes: StatusCause[] = [];
  const invalid = (rule: string): void =>
    void causes.push(invalidValue(path, text, `${path} in body ${rule}`));
  const { maxLength, minLength, format } = schema;
  // Lengths are in code points. A string has no more code points than UTF-16 units, so compare those first.
  if (maxLength !== undefined && text.length > maxLength && codePoints(text) > maxLength) {
    causes.push(tooLong(path, maxLength));
  }
  if (minLength !== undefined && (text.length < minLength || codePoints(text) < minLength)) {
    invalid(`should be at least ${minLength} chars long`);
  }
  if (pattern !== undefined && !pattern.matches(text)) invalid(`should match '${schema.pattern}'`);
  if (format !== undefined && !(format === "byte" ? isBase64(text) : matchesFormat(format, text))) {
    const detail = `${path} in body must be of type ${format}: ${JSON.stringify(text)}`;
    causes.push(invalidType(path, text, detail));
  }
  return causes;
}

function codePoints(text: string): number {
  let count = 0;
  for (const _ of text) count++;
  return count;
}

function validateItems(items: readonly Json[], node: SchemaNode, context: ValueContext): StatusCause[] {
  const { path, old } = context;
  const { minItems, maxItems, uniqueItems } = node.schema;
  const causes: StatusCause[] = [];
  if (node.items !== undefined) {
    const itemNode = node.items;
    const correlated = correlatedItems(old, node.schema);
    items.forEach((item, index) => {
      for (const cause of validateValue(item, itemNode, { path: `${path}[${index}]`, old: correlated(item) }))
        causes.push(cause);
    });
  }
  if (maxItems !== undefined && items.length > maxItems) causes.push(tooMany(path, items.length, maxItems));
  if (minItems !== undefined && items.length < minItems) {
    const detail = `${path} in body should have at least ${minItems} items`;
    causes.push(invalidValue(path, items.length, detail));
  }
  if (uniqueItems === true && hasDuplicates(items)) {
    causes.push(invalidValue(path, items, `${path} in body shouldn't contain duplicates`));
  }
  return causes;
}

function hasDuplicates(items: readonly Json[]): boolean {
  return new Set(items.map(canonicalJson)).size < items.length;
}

function validateFields(object: JsonObject, node: SchemaNode, context: ValueContext): StatusCause[] {
  const { path, old } = context;
  const { minProperties, maxProperties } = node.schema;
  const oldObject = old !== undefined && isJsonObject(old) ? old : {};
  const at = (name: string): string => (path === "" ? name : `${path}.${name}`);
  const names = Object.keys(object);
  const causes: StatusCause[] = [];
  for (const name of node.required) if (!Object.hasOwn(object, name)) causes.push(required(at(name)));
  for (const name of names) {
    const child = fieldNode(node, name);
    if (child !== undefined) {
      const fieldContext = { path: at(name), old: ownField(oldObject, name) };
      for (const cause of validateValue(object[name] ?? null, child, fieldContext)) causes.push(cause);
    } else if (node.additional === "nothing") {
      causes.push(invalidValue(at(name), "", `${at(name)} in body is a forbidden property`));
    }
  }
  if (maxProperties !== undefined && names.length > maxProperties) {
    causes.push(tooMany(path, names.length, maxProperties));
  }
  if (minProperties !== undefined && names.length < minProperties) {
    const detail = `${path} in body should have at least ${minProperties} properties`;
    causes.push(invalidValue(path, names.length, detail));
  }
  return causes;
}
