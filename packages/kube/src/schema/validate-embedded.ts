import { childPath, invalidType, required } from "../field-error.ts";
import { type Json, type JsonObject, isJsonArray, isJsonObject, ownField } from "../json.ts";
import type { ObjectMeta } from "../metadata.ts";
import { validateObjectMeta } from "../object-meta-validation.ts";
import type { StatusCause } from "../status.ts";
import { objectMetaSchema } from "./object-meta-schema.ts";
import { type SchemaNode, compileNode, fieldNode } from "./schema-node.ts";
import { type BudgetedContext, validateValue } from "./validate-value.ts";

const objectMetaNode: SchemaNode = compileNode(objectMetaSchema);

/** Validates the `apiVersion`, `kind` and `metadata` of embedded objects (`x-kubernetes-embedded-resource`). */
export function validateEmbedded(
  value: Json,
  node: SchemaNode,
  { path, budget }: BudgetedContext,
): StatusCause[] {
  if (isJsonArray(value)) {
    const itemNode = node.items;
    if (itemNode === undefined) return [];
    return value.flatMap((item, index) =>
      validateEmbedded(item, itemNode, { path: `${path}[${index}]`, budget }),
    );
  }
  if (!isJsonObject(value)) return [];
  const own = node.embedsResource ? budget.spendOn(validateResource(value, { path, budget })) : [];
  const below = Object.keys(value).flatMap((name) => {
    const child = fieldNode(node, name);
    return child === undefined
      ? []
      : validateEmbedded(value[name] ?? null, child, { path: childPath(path, name), budget });
  });
  return [...own, ...below];
}

function validateResource(object: JsonObject, { path, budget }: BudgetedContext): StatusCause[] {
  const causes: StatusCause[] = [];
  for (const field of ["apiVersion", "kind"]) {
    const value = ownField(object, field);
    const at = childPath(path, field);
    if (value === undefined || value === "") causes.push(required(at, "must not be empty"));
    else if (typeof value !== "string") causes.push(invalidType(at, value, "must be a string"));
  }
  const metadata = ownField(object, "metadata");
  if (metadata === undefined) return causes;
  const at = childPath(path, "metadata");
  const typeCauses = validateValue(metadata, objectMetaNode, { path: at, budget });
  if (typeCauses.length > 0) return [...causes, ...typeCauses];
  const rules = { namespaced: false, path: at };
  // An embedded object is often a template, so its name and namespace are optional.
  const notForTemplates = new Set([`${at}.name`, `${at}.namespace`]);
  const metadataCauses = validateObjectMeta(metadata as unknown as ObjectMeta, rules).filter(
    ({ field, reason }) => !(notForTemplates.has(field ?? "") && reason !== "FieldValueInvalid"),
  );
  return [...causes, ...metadataCauses];
}
