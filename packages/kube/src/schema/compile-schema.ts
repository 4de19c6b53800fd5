import { internalFieldError, invalidValue } from "../field-error.ts";
import { type Json, isJsonObject, ownField } from "../json.ts";
import type { StatusCause } from "../status.ts";
import { applyDefaults } from "./apply-defaults.ts";
import { compileRules } from "./cel/rule-node.ts";
import { validateRules } from "./cel/validate-rules.ts";
import { prune } from "./prune.ts";
import { type SchemaNode, compileNode } from "./schema-node.ts";
import type { StructuralSchema } from "./structural-schema.ts";
import { validateEmbedded } from "./validate-embedded.ts";
import { validateLists } from "./validate-lists.ts";
import { type BudgetedContext, validateValue } from "./validate-value.ts";
import { ValidationBudget } from "./validation-budget.ts";

/** Options for `compileSchema`. */
export interface CompileSchemaOptions {
  /**
   * With `resource` (the default), the root is an API object: `apiVersion`, `kind` and `metadata` are implicitly
   * allowed, and `metadata` is pruned as ObjectMeta. With `value`, the root is plain data.
   */
  readonly root?: "resource" | "value";
}

/** Options for `CompiledSchema.validate`. */
export interface ValidateOptions {
  /**
   * Validates only these top-level fields; the status subresource passes `["status"]`. CEL rules are not restricted.
   */
  readonly onlyFields?: readonly string[];
  /** For untrusted values: stops after about 1,000 errors, and rejects a value that takes too long to validate. */
  readonly isLimited?: boolean;
}

/** A compiled structural schema that can be reused across requests. Its functions do not modify their arguments. */
export interface CompiledSchema {
  /** The source schema. */
  readonly schema: StructuralSchema;
  /** Removes unknown fields. Returns the same reference if there are none. */
  readonly prune: (value: Json) => Json;
  /** Returns the paths of the fields that `prune` would remove, such as `spec.foo` or `spec.endpoints[0].bar`. */
  readonly unknownFields: (value: Json) => string[];
  /** Applies defaults and handles nulls as kube-apiserver does. Returns the same reference if nothing changes. */
  readonly applyDefaults: (value: Json) => Json;
  /** Like `applyDefaults`, but returns `undefined` as soon as the defaults add over `lengthMax` characters of JSON. */
  readonly applyDefaultsWithin?: (value: Json, lengthMax: number) => Json | undefined;
  /**
   * Returns the field errors in this order: schema keywords, embedded metadata, duplicate list items, CEL rules. If
   * `old` is given, transition rules run and unchanged values are not revalidated (validation ratcheting). Use
   * `validateObjectMeta` for the root's metadata.
   */
  readonly validate: (value: Json, old?: Json, options?: ValidateOptions) => StatusCause[];
}

/**
 * Compiles a structural schema. A CEL rule that fails to compile does not throw, so that a stored schema remains
 * usable; instead, `validate` reports it for every object. Check new schemas with `validateStructuralSchema` first.
 *
 * @throws RangeError if the schema is nested too deeply, and PatternError if a pattern is invalid.
 * `validateStructuralSchema` detects both.
 */
export function compileSchema(schema: StructuralSchema, options: CompileSchemaOptions = {}): CompiledSchema {
  const isResource = options.root !== "value";
  const root = compileNode(schema);
  const context = { node: root, path: "", isResource };
  const brokenRules: StatusCause[] = [];
  const rules = compileRules(root, {
    isResource,
    onProblem: (path, index, { field, message }) =>
      void brokenRules.push(
        internalFieldError(`x-kubernetes-validations${path}[${index}].${field}`, message),
      ),
  });

  function validate(
    value: Json,
    old?: Json,
    { onlyFields, isLimited = false }: ValidateOptions = {},
  ): StatusCause[] {
    const causes = ValidationBudget.run({ path: "", isLimited }, (budget) =>
      onlyFields === undefined
        ? validateAll(value, root, { path: "", old, budget })
        : validateSome(value, root, { old, onlyFields, budget }),
    );
    if (rules === undefined && brokenRules.length === 0) return causes;
    if (causes.some(({ reason }) => blockingReasons.has(reason ?? ""))) return [...causes, rulesSkipped];
    if (rules === undefined) return [...causes, ...brokenRules];
    return [...causes, ...brokenRules, ...validateRules(value, rules, { path: "", old })];
  }

  return {
    schema,
    prune: (value) => prune(value, context),
    unknownFields: (value) => {
      const paths: string[] = [];
      prune(value, { ...context, report: (path) => void paths.push(path) });
      return paths;
    },
    applyDefaults: (value) => applyDefaults(value, root, { lengthLeft: Infinity }),
    applyDefaultsWithin(value, lengthMax) {
      const room = { lengthLeft: lengthMax };
      const defaulted = applyDefaults(value, root, room);
      return room.lengthLeft < 0 ? undefined : defaulted;
    },
    validate,
  };
}

/** Runs all checks except the CEL rules. */
export function validateAll(value: Json, node: SchemaNode, context: BudgetedContext): StatusCause[] {
  return [
    ...validateValue(value, node, context),
    ...validateEmbedded(value, node, context),
    ...validateLists(value, node, context),
  ];
}

function validateSome(
  value: Json,
  root: SchemaNode,
  { old, onlyFields, budget }: Omit<BudgetedContext, "path"> & { readonly onlyFields: readonly string[] },
): StatusCause[] {
  if (!isJsonObject(value)) return validateValue(value, root, { path: "", budget });
  const oldFields = old !== undefined && isJsonObject(old) ? old : {};
  return onlyFields.flatMap((name) => {
    const field = ownField(value, name);
    const node = root.properties.get(name);
    if (field === undefined || node === undefined) return [];
    return validateAll(field, node, { path: name, old: ownField(oldFields, name), budget });
  });
}

/** CEL rules are skipped after these errors, because rules assume that the value has the declared shape. */
const blockingReasons = new Set([
  "FieldValueRequired",
  "FieldValueNotSupported",
  "FieldValueTooLong",
  "FieldValueTooMany",
  "FieldValueTypeInvalid",
]);

const rulesSkipped: StatusCause = invalidValue(
  "",
  null,
  "some validation rules were not checked because the object was invalid; correct the existing errors to complete validation",
);
