import { parseApiVersion } from "./group-version.ts";
import { forbiddenField, invalidValue, omitted, required, tooLong } from "./field-error.ts";
import type { Json } from "./json.ts";
import type { ObjectMeta, OwnerReference } from "./metadata.ts";
import {
  utf8Length,
  validateDns1123Label,
  validateDns1123Subdomain,
  validateLabelValue,
  validateQualifiedName,
} from "./names.ts";
import type { StatusCause } from "./status.ts";

/** The maximum total size of an object's annotation keys and values, in bytes. */
export const annotationsBytesMax: number = 256 * 1024;

/** The kind-specific settings of `validateObjectMeta`. */
export interface ObjectMetaRules {
  readonly namespaced: boolean;
  /** Validates the name. Defaults to `validateDns1123Subdomain`. */
  readonly validateName?: (name: string) => string[];
  /** The field path used in errors. Defaults to `metadata`; set it for embedded objects. */
  readonly path?: string;
}

/** Validates an object's metadata on create or update, and returns the field errors. */
export function validateObjectMeta(metadata: ObjectMeta, rules: ObjectMetaRules): StatusCause[] {
  const path = rules.path ?? "metadata";
  return [
    ...validateNames(metadata, rules, path),
    ...validateNamespace(metadata, rules, path),
    ...(metadata.generation !== undefined && metadata.generation < 0
      ? [invalidValue(`${path}.generation`, metadata.generation, "must be greater than or equal to 0")]
      : []),
    ...validateLabels(metadata.labels ?? {}, `${path}.labels`),
    ...validateAnnotations(metadata.annotations ?? {}, `${path}.annotations`),
    ...validateOwnerReferences(metadata.ownerReferences ?? [], `${path}.ownerReferences`),
    ...validateFinalizers(metadata.finalizers ?? [], `${path}.finalizers`),
  ];
}

/**
 * Validates a metadata update: immutable fields must not change, the generation must not decrease, and no finalizer may
 * be added during deletion.
 */
export function validateObjectMetaUpdate(metadata: ObjectMeta, old: ObjectMeta): StatusCause[] {
  const causes: StatusCause[] = [];
  for (const field of immutableFields) {
    if (metadata[field] === old[field]) continue;
    causes.push(invalidValue(`metadata.${field}`, metadata[field] ?? null, "field is immutable"));
  }
  if ((metadata.generation ?? 0) < (old.generation ?? 0)) {
    causes.push(invalidValue("metadata.generation", metadata.generation ?? 0, "must not be decremented"));
  }
  if (old.deletionTimestamp !== undefined) {
    const existing = new Set(old.finalizers);
    const added = (metadata.finalizers ?? []).filter((each) => !existing.has(each));
    if (added.length > 0) {
      const list = `[]string{${added.map((each) => JSON.stringify(each)).join(", ")}}`;
      const detail = `no new finalizers can be added if the object is being deleted, found new finalizers ${list}`;
      causes.push(forbiddenField("metadata.finalizers", detail));
    }
  }
  return causes;
}

/** Validates label keys and values, and returns the field errors. */
export function validateLabels(labels: Readonly<Record<string, string>>, path: string): StatusCause[] {
  return Object.entries(labels).flatMap(([key, value]) => [
    ...validateQualifiedName(key).map((rule) => invalidValue(path, key, rule)),
    ...validateLabelValue(value).map((rule) => invalidValue(path, value, rule)),
  ]);
}

const immutableFields = [
  "name",
  "namespace",
  "uid",
  "creationTimestamp",
  "deletionTimestamp",
  "deletionGracePeriodSeconds",
] as const;

function validateNames(metadata: ObjectMeta, rules: ObjectMetaRules, path: string): StatusCause[] {
  const validateName = rules.validateName ?? validateDns1123Subdomain;
  const causes: StatusCause[] = [];
  const { name = "", generateName = "" } = metadata;
  if (generateName !== "") {
    // A trailing dash is valid, because a suffix will be appended.
    const prefix = generateName.replace(/-$/, "a");
    for (const rule of validateName(prefix)) {
      causes.push(invalidValue(`${path}.generateName`, generateName, rule));
    }
  }
  if (name === "") causes.push(required(`${path}.name`, "name or generateName is required"));
  else for (const rule of validateName(name)) causes.push(invalidValue(`${path}.name`, name, rule));
  return causes;
}

function validateNamespace(metadata: ObjectMeta, rules: ObjectMetaRules, path: string): StatusCause[] {
  const { namespace = "" } = metadata;
  if (!rules.namespaced) {
    return namespace === "" ? [] : [forbiddenField(`${path}.namespace`, "not allowed on this type")];
  }
  if (namespace === "") return [required(`${path}.namespace`)];
  return validateDns1123Label(namespace).map((rule) => invalidValue(`${path}.namespace`, namespace, rule));
}

function validateAnnotations(annotations: Readonly<Record<string, string>>, path: string): StatusCause[] {
  let bytes = 0;
  const causes: StatusCause[] = [];
  for (const [key, value] of Object.entries(annotations)) {
    bytes += utf8Length(key) + utf8Length(value);
    // Annotation keys may have upper-case letters in the prefix too.
    for (const rule of validateQualifiedName(key.toLowerCase())) causes.push(invalidValue(path, key, rule));
  }
  if (bytes > annotationsBytesMax) causes.push(tooLong(path, annotationsBytesMax));
  return causes;
}

function validateOwnerReferences(references: readonly OwnerReference[], path: string): StatusCause[] {
  const causes: StatusCause[] = [];
  let quoted: Json | typeof omitted = references as unknown as Json;
  let controller: string | undefined;
  for (const reference of references) {
    causes.push(...validateOwnerReference(reference, path));
    if (reference.controller !== true) continue;
    if (controller !== undefined) {
      const detail = `Only one reference can have Controller set to true. Found "true" in references for ${controller} and ${reference.name}`;
      causes.push(invalidValue(path, quoted, detail));
      quoted = omitted; // Quoting the list for each of its items would take quadratic space.
    }
    controller = reference.name;
  }
  return causes;
}

function validateOwnerReference(reference: OwnerReference, path: string): StatusCause[] {
  const { apiVersion = "", kind = "", name = "", uid = "" } = reference as Partial<OwnerReference>;
  const causes: StatusCause[] = [];
  const { group, version } = parseApiVersion(apiVersion);
  if (version === "") {
    causes.push(invalidValue(`${path}.apiVersion`, apiVersion, "version must not be empty"));
  }
  for (const [field, value] of Object.entries({ kind, name, uid })) {
    if (value === "") causes.push(invalidValue(`${path}.${field}`, value, "must not be empty"));
  }
  // Events expire, and an object owned by one would be garbage-collected with it.
  if (kind === "Event" && group === "") {
    const detail = `${apiVersion}, Kind=${kind} is disallowed from being an owner`;
    causes.push(invalidValue(path, reference as unknown as Json, detail));
  }
  return causes;
}

/** An error response lists fewer errors than this, and only counts the rest. */
const describedErrorsMax = 1_000;

function validateFinalizers(finalizers: readonly string[], path: string): StatusCause[] {
  const causes: StatusCause[] = [];
  const further = invalidValue(path, omitted, "must be a qualified name");
  for (const finalizer of finalizers) {
    for (const rule of validateQualifiedName(finalizer))
      causes.push(causes.length < describedErrorsMax ? invalidValue(path, finalizer, rule) : further);
  }
  if (finalizers.includes("orphan") && finalizers.includes("foregroundDeletion")) {
    const detail = "finalizer orphan and foregroundDeletion cannot be both set";
    causes.push(invalidValue(path, finalizers, detail));
  }
  return causes;
}
