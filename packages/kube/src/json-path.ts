import { evaluateSteps } from "./json-path-evaluation.ts";
import { parseJsonPath } from "./json-path-parser.ts";
import type { Json } from "./json.ts";

/** A compiled JSONPath. Returns the values that it selects from an object. */
export type JsonPath = (object: Json) => Json[];

/**
 * Compiles a JSONPath in the syntax of printer columns and `kubectl -o jsonpath`: `.spec.hosts[0]`,
 * `$.metadata.labels['app.kubernetes.io/name']`, `.status.conditions[?(@.type=="Ready")].status`, `[*]`, `.*`,
 * `..name`, slices (`[1:3]`) and unions (`[0,2]`). Surrounding braces are optional. The compiled path returns all
 * matches in order, or an empty array.
 *
 * @throws StatusError 400 BadRequest if the syntax is invalid. The compiled path throws the same error if it visits
 * more than 100,000 values.
 */
export function compileJsonPath(path: string): JsonPath {
  const steps = parseJsonPath(path);
  return (object) => evaluateSteps(steps, object);
}
