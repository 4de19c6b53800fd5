import { canonicalJson } from "../canonical-json.ts";
import { deepEqual } from "../deep-equal.ts";
import {
  childPath,
  invalidType,
  invalidValue,
  itemPath,
  notSupported,
  required,
  tooLong,
  tooMany,
} from "../field-error.ts";
import { type Json, type JsonObject, isJsonArray, isJsonObject, jsonTypeOf, ownField } from "../json.ts";
import type { StatusCause } from "../status.ts";
import { correlatedItems } from "./correlated-item.ts";
import { validateJunctors } from "./junctors.ts";
import { type SchemaNode, fieldNode } from "./schema-node.ts";
import { validateNumber } from "./validate-number.ts";
import type { ValidationBudget } from "./validation-budget.ts";
import { matchesFormat, isBase64 } from "./value-formats.ts";

/** A match can take as long as one scan of the text for every so many instructions of the pattern. */
const instructionsPerScan = 2;

/** The field path of a value and, on update, its old value. */
export interface ValueContext {
  readonly path: string;
  /**
   * Unchanged values are not revalidated (ratcheting), so that a stricter schema does not block updates to old objects.
   */
  readonly old?: Json | undefined;
}

export interface BudgetedContext extends ValueContext {
  readonly budget: ValidationBudget;
}

/** Validates a value against the schema's keywords. Errors are in field order and use kube-apiserver's messages. */
export function validateValue(value: Json, node: SchemaNode, context: BudgetedContext): StatusCause[] {
  const { path, old, budget } = context;
  budget.spend(1);
  if (old !== undefined && deepEqual(value, old)) return [];
  const typed = budget.spendOn(validateType(value, node, path));
  if (value === null) return typed.length > 0 ? typed : validateEnum(value, node, context);
  return [
    ...typed,
    ...budget.spendOn(
      validateJunctors(node, path, (branch) => validateValue(value, branch, { path, budget })),
    ),
    ...validateKeywords(value, node, context),
  ];
}

function validateKeywords(value: Json, node: SchemaNode, context: BudgetedContext): StatusCause[] {
  const { path, budget } = context;
  const causes = validateEnum(value, node, context);
  if (typeof value === "string") {
    budget.spend(0, value.length * (1 + (node.pattern?.instructions ?? 0) / instructionsPerScan));
    return [...budget.spendOn(validateString(value, node, path)), ...causes];
  }
  if (typeof value === "number" || typeof (value as unknown) === "bigint") {
    return [...budget.spendOn(validateNumber(Number(value), node.schema, path)), ...causes];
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

function validateEnum(value: Json, node: SchemaNode, { path, budget }: BudgetedContext): StatusCause[] {
  if (node.enum === undefined) return [];
  const text = canonicalJson(value);
  // A list or object takes far longer to serialize than a string of the same length.
  if (typeof value === "object") budget.spend(text.length / 2);
  if (node.enum.allowed.has(text)) return [];
  return budget.spendOn([notSupported(path, value, node.enum.listed)]);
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

function validateItems(
  items: readonly Json[],
  node: SchemaNode,
  { path, old, budget }: BudgetedContext,
): StatusCause[] {
  const { minItems, maxItems, uniqueItems } = node.schema;
  const causes: StatusCause[] = [];
  if (node.items !== undefined) {
    const itemNode = node.items;
    const correlated = correlatedItems(old, node.schema);
    for (let index = 0; index < items.length && causes.length < budget.causesMax; index++) {
      const item = items[index]!;
      const itemContext = { path: itemPath(path, index), old: correlated(item), budget };
      for (const cause of validateValue(item, itemNode, itemContext)) causes.push(cause);
    }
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

function validateFields(
  object: JsonObject,
  node: SchemaNode,
  { path, old, budget }: BudgetedContext,
): StatusCause[] {
  const { minProperties, maxProperties } = node.schema;
  const oldObject = old !== undefined && isJsonObject(old) ? old : {};
  const at = (name: string): string => childPath(path, name);
  const names = Object.keys(object);
  // Looking a field up costs a quarter of a step, even if it is not validated.
  budget.spend((names.length + node.required.length) / 4);
  const missing = node.required.filter((name) => !Object.hasOwn(object, name));
  const causes = budget.spendOn(missing.map((name) => required(at(name))));
  for (const name of names) {
    if (causes.length >= budget.causesMax) break;
    const child = fieldNode(node, name);
    if (child !== undefined) {
      const fieldContext = { path: at(name), old: ownField(oldObject, name), budget };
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
