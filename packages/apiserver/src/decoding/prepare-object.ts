import {
  badRequest,
  causesText,
  invalid,
  requestEntityTooLarge,
  type StatusCause,
  validateDns1123Label,
  validateDns1123Subdomain,
  validateObjectMeta,
  validateObjectMetaUpdate,
  validatePathSegmentName,
} from "@meridian/kube";
import { storableDefaults } from "../objects/schema-defaults.ts";
import {
  type ApiObject,
  asJson,
  asObject,
  type NameRule,
  type ServedResource,
} from "../resource/definition.ts";
import { valueBytesMax } from "../storage/revision-store.ts";
import { decodeErrorPrefix } from "./decode-object.ts";

/** Sets the server-owned fields of a defaulted object. `old` is undefined on create. Pure. */
export function completeObject(
  resource: ServedResource,
  object: ApiObject,
  old: ApiObject | undefined,
): ApiObject {
  return resource.definition.rules.complete?.(object, old) ?? object;
}

/** Prunes and defaults an object, as decoding does in kube-apiserver. Pure and idempotent. */
export function defaultObject(resource: ServedResource, object: ApiObject): ApiObject {
  return tryDefaults(resource, object) ?? asObject(resource.version.schema.prune(asJson(object)));
}

/** `undefined` if the defaults alone are too large to store. */
function tryDefaults(resource: ServedResource, object: ApiObject): ApiObject | undefined {
  const { schema } = resource.version;
  const { custom, rules } = resource.definition;
  const pruned = schema.prune(asJson(object));
  const defaulted = custom ? storableDefaults(schema, pruned) : asObject(pruned);
  return defaulted && (rules.defaults?.(defaulted) ?? defaulted);
}

/**
 * Defaults the object of a write. Defaults can multiply its size, so one that cannot be stored is refused before
 * admission, field management and validation. If `old` is too large as well, the write may be about to delete it.
 *
 * @throws StatusError 413.
 */
export function defaultWithinLimit(resource: ServedResource, object: ApiObject, old?: ApiObject): ApiObject {
  const defaulted = tryDefaults(resource, object);
  if (isStorable(defaulted)) return defaulted;
  const wasTooLarge = old !== undefined && (!isStorable(old) || tryDefaults(resource, old) === undefined);
  if (wasTooLarge) return defaulted ?? defaultObject(resource, object);
  throw requestEntityTooLarge(
    `limit is ${valueBytesMax} bytes for an object with its defaults; split the object`,
  );
}

function isStorable(object: ApiObject | undefined): object is ApiObject {
  return object !== undefined && bytesLeft(object, valueBytesMax) >= 0;
}

/** Subtracts a low estimate of a value's size in JSON, and stops below zero. `managedFields` are not final yet. */
function bytesLeft(value: unknown, bytes: number): number {
  if (typeof value === "string") return bytes - value.length - 2;
  let left = bytes - 1;
  if (typeof value !== "object" || value === null || left < 0) return left;
  if (Array.isArray(value)) return value.reduce((rest: number, item) => bytesLeft(item, rest - 1), left);
  for (const key in value)
    if (key !== "managedFields") left = bytesLeft((value as ApiObject)[key], left - key.length - 4);
  return left;
}

/**
 * Checks that Go could decode a built-in object, before defaults and admission see it. Type errors that the stored
 * object already has are tolerated.
 *
 * @throws StatusError 400, or 422 for the result of a patch.
 */
export function checkTypes(
  resource: ServedResource,
  object: ApiObject,
  { old, patched = false }: { readonly old?: ApiObject; readonly patched?: boolean } = {},
): void {
  const { custom, group, kind } = resource.definition;
  if (custom) return;
  const { validate } = resource.version.schema;
  let errors = validate(asJson(object));
  if (errors.length > 0 && old !== undefined) errors = withoutExisting(errors, validate(asJson(old)));
  if (errors.length === 0) return;
  if (patched) throw invalid({ group, kind }, object.metadata.name ?? "", errors);
  throw badRequest(decodeErrorPrefix(resource) + causesText(errors));
}

interface ValidateOptions {
  readonly old: ApiObject | undefined;
  readonly statusOnly?: boolean;
}

/**
 * Validates an object's metadata, its schema and the rules of its kind. An update of a built-in kind is refused only
 * for errors that it introduces, so that an object stored under weaker rules can be corrected, finalized and deleted.
 *
 * @throws StatusError 422 with one cause per error.
 */
export function validateObject(resource: ServedResource, object: ApiObject, options: ValidateOptions): void {
  const { custom, group, kind } = resource.definition;
  const { old } = options;
  let errors = errorsOf(resource, object, options);
  if (errors.length > 0 && !custom && old !== undefined) errors = introducedErrors(resource, object, old);
  errors = [...(old === undefined ? [] : validateObjectMetaUpdate(object.metadata, old.metadata)), ...errors];
  if (errors.length === 0) return;
  throw invalid({ group, kind }, object.metadata.name ?? "", errors);
}

function errorsOf(resource: ServedResource, object: ApiObject, options: ValidateOptions): StatusCause[] {
  const { custom, namespaced, rules } = resource.definition;
  const { old, statusOnly = false } = options;
  const schemaCauses = resource.version.schema.validate(
    asJson(object),
    custom && old !== undefined ? asJson(old) : undefined,
    { isLimited: true, ...(statusOnly && { onlyFields: ["status"] }) },
  );
  return [
    ...validateObjectMeta(object.metadata, { namespaced, validateName: nameValidators[rules.nameRule] }),
    ...schemaCauses,
    ...(statusOnly ? [] : (rules.validate?.(object, old) ?? [])),
  ];
}

function introducedErrors(resource: ServedResource, object: ApiObject, stored: ApiObject): StatusCause[] {
  // Pruning an unknown field of the stored object must not count as a change to an immutable field.
  const old = defaultObject(resource, stored);
  const existing = errorsOf(resource, old, { old });
  const errors = errorsOf(resource, object, { old });
  const isCorrection = withoutExisting(existing, errors).length > 0;
  if (!isCorrection) return withoutExisting(errors, existing);
  // The error may be in an immutable field, so no field of a correction counts as changed.
  const remaining = withoutExisting(errorsOf(resource, object, { old: object }), existing);
  // An existing error on the parent of a mistyped value quotes that value, so its message changes with the correction.
  const mistyped = existing.filter(({ reason }) => reason === "FieldValueTypeInvalid");
  const isRequoted = ({ field }: StatusCause): boolean =>
    existing.some((error) => error.field === field) &&
    mistyped.some((error) => error.field?.startsWith(`${field}.`));
  return remaining.filter((error) => !isRequoted(error));
}

/** Each existing error excuses one equal error. List indexes are ignored, because an update may move an item. */
function withoutExisting(errors: readonly StatusCause[], existing: readonly StatusCause[]): StatusCause[] {
  const keyOf = ({ field, message }: StatusCause): string => `${field} ${message}`.replace(/\[\d+\]/g, "[]");
  const excused = new Map<string, number>();
  for (const key of existing.map(keyOf)) excused.set(key, (excused.get(key) ?? 0) + 1);
  return errors.filter((error) => {
    const key = keyOf(error);
    const left = excused.get(key) ?? 0;
    excused.set(key, left - 1);
    return left <= 0;
  });
}

const nameValidators: Readonly<Record<NameRule, (name: string) => string[]>> = {
  subdomain: validateDns1123Subdomain,
  label: validateDns1123Label,
  "path-segment": validatePathSegmentName,
};
