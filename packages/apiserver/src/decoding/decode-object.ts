import {
  badRequest,
  childPath,
  formatTime,
  isJsonObject,
  type Json,
  type JsonObject,
  type ObjectMeta,
  parseTime,
  setField,
} from "@meridian/kube";
import type { ApiRequest } from "../http/api-request.ts";
import { pathLengthMax, type DecodedJson } from "../json/json-text.ts";
import {
  type ApiObject,
  asJson,
  asObject,
  type ServedResource,
  servedApiVersion,
} from "../resource/definition.ts";
import type { WriteOptions } from "./write-options.ts";

/**
 * Converts a decoded body to an object of the resource. Checks its kind, version and metadata, and matches its name and
 * namespace against the path.
 *
 * @throws StatusError 400.
 */
export function objectOfBody(request: ApiRequest, value: unknown): ApiObject {
  const { resource, path } = request;
  const object = objectOfKind(resource, value);
  const metadata = parseMetadata(object["metadata"]);

  const { namespace = "" } = metadata;
  if (!resource.definition.namespaced) delete metadata.namespace;
  else if (namespace === "") metadata.namespace = path.namespace ?? "";
  else if (namespace !== path.namespace) {
    throw badRequest(
      `the namespace of the provided object does not match the namespace sent on the request (${namespace} is not ${path.namespace ?? ""})`,
    );
  }
  if (path.name !== undefined && path.subresource === undefined && metadata.name === undefined)
    metadata.name = path.name;
  if (path.name !== undefined && metadata.name !== undefined && metadata.name !== path.name) {
    throw badRequest(
      `the name of the object (${metadata.name}) does not match the name on the URL (${path.name})`,
    );
  }
  return asObject({ ...object, metadata });
}

/** Checks `kind` and `apiVersion` against the resource. Built-in kinds may omit them. @throws StatusError 400. */
export function objectOfKind(resource: ServedResource, value: unknown): JsonObject {
  const { kind, custom } = resource.definition;
  const apiVersion = servedApiVersion(resource);
  if (!isJsonObject(value)) throw badRequest("the body of the request must be a JSON object");
  const object = value;
  const given = { apiVersion: object["apiVersion"] ?? "", kind: object["kind"] ?? "" };
  if (typeof given.apiVersion !== "string" || typeof given.kind !== "string") {
    throw badRequest("apiVersion and kind must be strings");
  }
  if (custom && given.kind === "") throw badRequest("Object 'Kind' is missing in the body of the request");
  if (custom && given.apiVersion === "")
    throw badRequest("Object 'apiVersion' is missing in the body of the request");
  if (given.apiVersion !== "" && given.apiVersion !== apiVersion) {
    throw badRequest(
      `the API version in the data (${given.apiVersion}) does not match the expected API version (${apiVersion})`,
    );
  }
  if (given.kind !== "" && given.kind !== kind) {
    throw badRequest(`the kind in the data (${given.kind}) does not match the expected kind (${kind})`);
  }
  // A write copies the top level many times before it prunes the object, so unknown fields there are dropped first.
  const { schema } = resource.version.schema;
  const { properties = {}, additionalProperties } = schema;
  const keepsAll = schema["x-kubernetes-preserve-unknown-fields"] === true || Boolean(additionalProperties);
  const { metadata = {} } = object;
  const result: Record<string, Json> = { apiVersion, kind, metadata };
  for (const name in object) {
    if ((keepsAll || Object.hasOwn(properties, name)) && !Object.hasOwn(result, name))
      setField(result, name, object[name] ?? null);
  }
  return result;
}

/**
 * Reports unknown and duplicate fields according to the request's `fieldValidation`.
 *
 * @throws StatusError 400 with `Strict`.
 */
export function checkFields(request: ApiRequest, decoded: DecodedJson, options: WriteOptions): void {
  if (options.fieldValidation === "Ignore") return;
  const problems = fieldProblems(request.resource, decoded);
  if (problems.length === 0) return;
  if (options.fieldValidation === "Strict")
    throw badRequest(`${decodeErrorPrefix(request.resource)}${strictErrorText(problems)}`);
  for (const problem of problems) request.warnings.add(problem);
}

/** As much as the message of an error response holds. */
const unknownPathsLengthMax = 32 * 1024;

/** Returns the paths of the first unknown fields, except those that `stored` has too. */
export function unknownPaths(
  resource: ServedResource,
  value: unknown,
  stored?: ApiObject,
): readonly string[] {
  const { unknownFields } = resource.version.schema;
  const all = unknownFields(value as JsonObject);
  if (all.length === 0) return all;
  const existing = new Set(stored && unknownFields(asJson(stored)));
  const paths: string[] = [];
  let left = unknownPathsLengthMax;
  for (const path of all) {
    if (existing.has(path)) continue;
    paths.push(path);
    left -= path.length + 1;
    if (left < 0) break;
  }
  return paths;
}

/** Returns one message per unknown or duplicate field. A patch is not to blame for the unknown fields of `stored`. */
export function fieldProblems(
  resource: ServedResource,
  decoded: DecodedJson,
  stored?: ApiObject,
): readonly string[] {
  const unknown = unknownPaths(resource, decoded.value, stored);
  const problems = [...duplicateProblems(decoded), ...unknown.map((path) => `unknown field "${path}"`)];
  if (resource.definition.custom || unknown.length === 0 || decoded.duplicates.length === 0) return problems;
  // Go reports the problems of a built-in kind in the order of the body.
  const reported = new Set([...decoded.duplicates, ...unknown]);
  const order = new Map<string, number>();
  visitFields(decoded.value, "", (path) => {
    if (reported.has(path)) order.set(`"${path}"`, order.size + 1);
  });
  const position = (problem: string): number => order.get(problem.slice(problem.indexOf('"'))) ?? 0;
  return problems.sort((a, b) => position(a) - position(b));
}

function visitFields(value: unknown, path: string, visit: (path: string) => void): void {
  if (Array.isArray(value)) value.forEach((item, index) => visitFields(item, `${path}[${index}]`, visit));
  if (!isJsonObject(value)) return;
  for (const key in value) {
    const at = childPath(path, key);
    if (at.length > pathLengthMax) continue;
    visit(at);
    visitFields(value[key], at, visit);
  }
}

export function duplicateProblems({ duplicates, duplicateKeys = [] }: DecodedJson): readonly string[] {
  return [
    ...duplicates.map((path) => `duplicate field "${path}"`),
    ...duplicateKeys.map(({ key, line }) => `line ${line}: key "${key}" already set in map`),
  ];
}

export function strictErrorText(problems: readonly string[]): string {
  return `strict decoding error: ${problems.join(", ")}`;
}

/** kube-apiserver decodes built-in kinds into Go types, and clients expect the wording of those errors. */
export function decodeErrorPrefix(resource: ServedResource): string {
  const { kind, custom } = resource.definition;
  return custom ? "" : `${kind} in version "${resource.version.name}" cannot be handled as a ${kind}: `;
}

type MetadataField = "string" | "time" | "number" | "strings" | "string map" | "objects" | "managed fields";

const metadataFields = new Map<string, MetadataField>([
  ["name", "string"],
  ["generateName", "string"],
  ["namespace", "string"],
  ["selfLink", "string"],
  ["uid", "string"],
  ["resourceVersion", "string"],
  ["generation", "number"],
  ["creationTimestamp", "time"],
  ["deletionTimestamp", "time"],
  ["deletionGracePeriodSeconds", "number"],
  ["labels", "string map"],
  ["annotations", "string map"],
  ["ownerReferences", "objects"],
  ["finalizers", "strings"],
  ["managedFields", "managed fields"],
]);

/**
 * Returns the known metadata fields after checking their types. `null` and empty collections count as absent.
 *
 * @throws StatusError 400 if a field has the wrong type.
 */
export function parseMetadata(value: unknown): { -readonly [Field in keyof ObjectMeta]: ObjectMeta[Field] } {
  if (value === undefined || value === null) return {};
  if (!isJsonObject(value)) throw badRequest("metadata must be an object");
  const metadata: Record<string, unknown> = {};
  for (const [field, content] of Object.entries(value)) {
    const type = metadataFields.get(field);
    if (type === undefined || content === null) continue;
    if (!isOfType(content, type)) {
      throw badRequest(`cannot decode ${childPath("metadata", field)}: expected ${expectedTexts[type]}`);
    }
    if (field === "selfLink" || (content === "" && field !== "resourceVersion")) continue;
    if (field !== "managedFields" && typeof content === "object" && Object.keys(content).length === 0)
      continue;
    metadata[field] = withWholeSeconds(content, type);
  }
  return metadata;
}

/** Normalizes timestamps, because clients that parse them may send back fractional seconds or another time zone. */
function withWholeSeconds(content: unknown, type: MetadataField): unknown {
  if (type === "time") return wholeSeconds(content);
  if (type !== "managed fields") return content;
  return (content as readonly JsonObject[]).map((entry) =>
    entry["time"] === undefined ? entry : { ...entry, time: wholeSeconds(entry["time"]) },
  );
}

function wholeSeconds(content: unknown): unknown {
  const time = typeof content === "string" ? parseTime(content) : undefined;
  return time === undefined ? content : formatTime(time);
}

const expectedTexts: Readonly<Record<MetadataField, string>> = {
  string: "a string",
  time: "an RFC 3339 timestamp",
  number: "an integer",
  strings: "an array of strings",
  "string map": "a map of strings",
  objects: "an array of objects",
  "managed fields": "an array of objects",
};

function isOfType(value: unknown, type: MetadataField): boolean {
  switch (type) {
    case "string":
      return typeof value === "string";
    case "time":
      return value === "" || (typeof value === "string" && parseTime(value) !== undefined);
    case "number":
      return Number.isInteger(value);
    case "strings":
      return Array.isArray(value) && value.every((item) => typeof item === "string");
    case "string map":
      return isJsonObject(value) && Object.values(value).every((item) => typeof item === "string");
    case "objects":
    case "managed fields":
      return Array.isArray(value) && value.every((item) => isJsonObject(item));
  }
}
