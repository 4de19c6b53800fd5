import { invalidValue } from "../field-error.ts";
import type { StatusCause } from "../status.ts";
import { validateJunctorSchemas } from "./junctor-schema-rules.ts";
import { validateListSchema } from "./list-schema-rules.ts";
import { validateNodeSchema } from "./node-schema-rules.ts";
import { compilePattern } from "./pattern.ts";
import { validateRuleSchemas } from "./rule-schema-rules.ts";
import { validateDefaults } from "./default-schema-rules.ts";
import { compileNode } from "./schema-node.ts";
import { validateSchemaShape } from "./schema-shape-rules.ts";
import type { StructuralSchema } from "./structural-schema.ts";

/**
 * Checks that a schema is structural (apiextensions/v1) and returns the field errors. Every node must have a type and
 * no forbidden keywords; `allOf`, `anyOf`, `oneOf` and `not` may contain only value validations; and patterns,
 * defaults, list types and CEL rules must be valid. `path` prefixes the field paths in the errors, for example
 * `spec.versions[0].schema.openAPIV3Schema`. With `limitRuleCost`, CEL rules must also fit the estimated cost budget
 * of a CRD.
 */
export function validateStructuralSchema(
  schema: StructuralSchema,
  path: string,
  { limitRuleCost = false }: { readonly limitRuleCost?: boolean } = {},
): StatusCause[] {
  const malformed = validateSchemaShape(schema, path);
  if (malformed.length > 0) return malformed;
  const causes = [...walk(schema, { path, level: "root" })];
  if (causes.length > 0) return causes;
  // The remaining checks compile the schema, which requires the checks above to have passed.
  const node = compileNode(schema);
  return [...validateDefaults(node, path), ...validateRuleSchemas(node, path, limitRuleCost)];
}

/** A node's position in the schema. The rules differ slightly for the root, fields and items. */
export interface SchemaPosition {
  readonly path: string;
  readonly level: "root" | "field" | "item";
}

function* walk(schema: StructuralSchema, place: SchemaPosition): Iterable<StatusCause> {
  const { path } = place;
  yield* validateNodeSchema(schema, place);
  yield* validateListSchema(schema, path);
  yield* validateJunctorSchemas(schema, path);
  yield* validatePatterns(schema, path);
  for (const [name, child] of Object.entries(schema.properties ?? {})) {
    // The root's metadata has its own rules; see validateNodeSchema.
    if (name === "metadata" && place.level === "root") continue;
    yield* walk(child, { path: `${path}.properties[${name}]`, level: "field" });
  }
  if (typeof schema.additionalProperties === "object") {
    yield* walk(schema.additionalProperties, { path: `${path}.additionalProperties`, level: "field" });
  }
  if (schema.items !== undefined) yield* walk(schema.items, { path: `${path}.items`, level: "item" });
}

function* validatePatterns(schema: StructuralSchema, path: string): Iterable<StatusCause> {
  for (const [at, branch] of branchesOf(schema, path)) yield* validatePatterns(branch, at);
  if (schema.pattern === undefined) return;
  try {
    compilePattern(schema.pattern);
  } catch (error) {
    const why = error instanceof Error ? error.message : String(error);
    yield invalidValue(
      `${path}.pattern`,
      schema.pattern,
      `must be a valid regular expression, but isn't: ${why}`,
    );
  }
}

/** Returns the `allOf`, `anyOf`, `oneOf` and `not` branches of a schema with their paths. */
export function branchesOf(
  schema: StructuralSchema,
  path: string,
): [path: string, branch: StructuralSchema][] {
  const branches: [string, StructuralSchema][] = [];
  for (const junctor of ["allOf", "anyOf", "oneOf"] as const) {
    schema[junctor]?.forEach((branch, index) => branches.push([`${path}.${junctor}[${index}]`, branch]));
  }
  if (schema.not !== undefined) branches.push([`${path}.not`, schema.not]);
  return branches;
}
