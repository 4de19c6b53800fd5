import { forbiddenField } from "../field-error.ts";
import type { StatusCause } from "../status.ts";
import { literalPatterns, sourceCharactersMax } from "./cel/compile-expression.ts";
import { patternSize } from "./pattern-size.ts";
import { patternsSizeMax } from "./pattern.ts";
import { validateSchemaShape } from "./schema-shape-rules.ts";
import type { StructuralSchema } from "./structural-schema.ts";
import { branchesOf } from "./validate-structural-schema.ts";

/** Each node with rules has its own CEL environment, which declares the types of all fields below it. */
const declarationsMax = 500_000;
const declarationsPerObject = 10;

/** An environment with object types has its own 70 kB table of functions, and declaring them takes quadratic time. */
function environmentSize(declarations: number): number {
  return declarations < declarationsPerObject ? 100 : 1_000 + declarations + declarations ** 2 / 10_000;
}

type Located<T> = readonly [path: string, value: T];

/**
 * Limits the time and memory to compile all schemas of a CRD, before any is compiled. The error names the field at
 * which a total is exceeded. Malformed schemas are left to `validateStructuralSchema`.
 */
export function validateSchemaTotals(schemas: readonly Located<StructuralSchema>[]): StatusCause[] {
  const expressions: Located<string>[] = [];
  const patterns: Located<string>[] = [];
  const environments: Located<number>[] = [];

  /** Returns the declarations that a rule on this node needs. */
  function visit([path, schema]: Located<StructuralSchema>): number {
    if (schema.pattern !== undefined) patterns.push([`${path}.pattern`, schema.pattern]);
    const rules = schema["x-kubernetes-validations"] ?? [];
    for (const [index, rule] of rules.entries()) {
      for (const field of ["rule", "messageExpression"] as const) {
        expressions.push([`${path}.x-kubernetes-validations[${index}].${field}`, rule[field] ?? ""]);
      }
    }
    let declarations = schema.properties === undefined ? 1 : declarationsPerObject;
    for (const child of childrenOf(schema, path)) declarations += visit(child);
    if (rules.length > 0) environments.push([`${path}.x-kubernetes-validations`, declarations]);
    return declarations;
  }
  for (const [path, schema] of schemas)
    if (validateSchemaShape(schema, path).length === 0) visit([path, schema]);

  const causes = [
    ...checkTotal(expressions, ({ length }) => length, {
      max: sourceCharactersMax,
      detail: `the CEL expressions of all versions have over ${sourceCharactersMax} characters; shorten or remove rules`,
    }),
    ...checkTotal(environments, environmentSize, {
      max: declarationsMax,
      detail: `the CEL rules of all versions need too many type declarations; put rules on fewer or smaller objects`,
    }),
  ];
  if (causes.length > 0) return causes;

  for (const [path, text] of expressions)
    for (const pattern of literalPatterns(text)) patterns.push([path, pattern]);
  // A repeated pattern is compiled once.
  const distinct = new Map(patterns.map((located) => [located[1], located]));
  return checkTotal(distinct.values(), patternSize, {
    max: patternsSizeMax,
    detail: `the regular expressions of all versions compile to over ${patternsSizeMax} instructions; use fewer patterns, or maxLength instead of counted repetition such as {1000}`,
  });
}

function checkTotal<T>(
  items: Iterable<Located<T>>,
  sizeOf: (value: T) => number,
  { max, detail }: { readonly max: number; readonly detail: string },
): StatusCause[] {
  let total = 0;
  for (const [path, value] of items) {
    total += sizeOf(value);
    if (total > max) return [forbiddenField(path, detail)];
  }
  return [];
}

function* childrenOf(schema: StructuralSchema, path: string): Iterable<Located<StructuralSchema>> {
  const { properties = {}, additionalProperties, items } = schema;
  for (const [name, child] of Object.entries(properties)) yield [`${path}.properties[${name}]`, child];
  if (typeof additionalProperties === "object") yield [`${path}.additionalProperties`, additionalProperties];
  if (items !== undefined) yield [`${path}.items`, items];
  yield* branchesOf(schema, path);
}
