import { invalidValue } from "../field-error.ts";
import type { StatusCause } from "../status.ts";
import type { SchemaNode } from "./schema-node.ts";

/**
 * Validates a value against `allOf`, `anyOf`, `oneOf` and `not`. If no branch of `anyOf` or `oneOf` matches, the errors
 * of the closest branch are included, because they show what to fix. Ratcheting does not apply inside branches.
 *
 * @param check validates the value against one branch
 */
export function validateJunctors(
  node: SchemaNode,
  path: string,
  check: (branch: SchemaNode) => StatusCause[],
): StatusCause[] {
  const causes: StatusCause[] = [];
  const junctorFailed = (rule: string): void => {
    causes.push(invalidValue("", "", `${JSON.stringify(path)} must ${rule}`));
  };

  if (node.anyOf.length > 0) {
    const results = node.anyOf.map(check);
    if (results.every((failures) => failures.length > 0)) {
      junctorFailed("validate at least one schema (anyOf)");
      for (const cause of closest(results)) causes.push(cause);
    }
  }
  if (node.oneOf.length > 0) {
    const results = node.oneOf.map(check);
    const valid = results.filter((failures) => failures.length === 0).length;
    if (valid === 0) {
      junctorFailed("validate one and only one schema (oneOf). Found none valid");
      for (const cause of closest(results)) causes.push(cause);
    } else if (valid > 1) {
      junctorFailed(`validate one and only one schema (oneOf). Found ${valid} valid alternatives`);
    }
  }
  if (node.allOf.length > 0) {
    const results = node.allOf.map(check);
    const valid = results.filter((failures) => failures.length === 0).length;
    if (valid < results.length) {
      junctorFailed(`validate all the schemas (allOf)${valid === 0 ? ". None validated" : ""}`);
      for (const cause of results.flat()) causes.push(cause);
    }
  }
  if (node.not !== undefined && check(node.not).length === 0) {
    junctorFailed("not validate the schema (not)");
  }
  return causes;
}

function closest(results: readonly StatusCause[][]): StatusCause[] {
  return results.reduce((best, each) => (each.length < best.length ? each : best));
}
