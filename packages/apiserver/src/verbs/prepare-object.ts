import {
  badRequest,
  formatMicroTime,
  invalid,
  isJsonObject,
  type Json,
  type JsonObject,
  parseTime,
  type StatusCause,
  validateDns1035Label,
  validateDns1123Label,
  validateDns1123Subdomain,
  validateObjectMeta,
  validateObjectMetaUpdate,
  validatePathSegmentName,
} from "@meridian/kube";
import {
  type ApiObject,
  asJson,
  asObject,
  type NameRule,
  type ServedResource,
} from "../resource/definition.ts";
import { decodeErrorPrefix } from "./decode-object.ts";

/** Prunes and defaults an incoming object, and sets its server-owned fields. `old` is undefined on create. Pure. */
export function prepareObject(
  resource: ServedResource,
  object: ApiObject,
  old: ApiObject | undefined,
): ApiObject {
  const defaulted = defaultObject(resource, object);
  return resource.definition.rules.complete?.(defaulted, old) ?? defaulted;
}

/** Prunes and defaults an object, as decoding does in kube-apiserver. Pure and idempotent. */
export function defaultObject(resource: ServedResource, object: ApiObject): ApiObject {
  const { schema } = resource.version;
  const { custom, rules } = resource.definition;
  const given = custom ? asJson(object) : (withoutNulls(asJson(object)) as JsonObject);
  let prepared = asObject(schema.applyDefaults(schema.prune(given)));
  for (const path of rules.microTimes) prepared = withMicroTime(prepared, path);
  return rules.defaults?.(prepared) ?? prepared;
}

/** For built-in kinds, `null` means unset. Typed clients send it for empty lists. */
function withoutNulls(value: Json): Json {
  if (Array.isArray(value)) return value.map(withoutNulls);
  if (!isJsonObject(value)) return value;
  return Object.fromEntries(
    Object.entries(value)
      .filter(([, content]) => content !== null)
      .map(([field, content]) => [field, withoutNulls(content)]),
  );
}

interface ValidateOptions {
  readonly old: ApiObject | undefined;
  readonly statusOnly?: boolean;
  readonly wholeBody?: boolean;
}

/**
 * Validates an object's metadata, its schema and the rules of its kind. An update of a built-in kind is refused only
 * for errors that it introduces, so that an object stored under weaker rules can be corrected, finalized and deleted.
 *
 * @throws StatusError 422 with one cause per error. With `wholeBody`, a type mismatch in a built-in kind is a 400
 * instead, because kube-apiserver would fail to decode it.
 */
export function validateObject(resource: ServedResource, object: ApiObject, options: ValidateOptions): void {
  const { custom, group, kind } = resource.definition;
  const { old } = options;
  let errors = errorsOf(resource, object, options);
  if (errors.length > 0 && !custom && old !== undefined) errors = introducedErrors(resource, object, old);
  errors = [...(old === undefined ? [] : validateObjectMetaUpdate(object.metadata, old.metadata)), ...errors];
  if (errors.length === 0) return;
  const mistyped = errors.find(({ reason }) => reason === "FieldValueTypeInvalid");
  if (mistyped !== undefined && !custom && options.wholeBody === true) {
    throw badRequest(`${decodeErrorPrefix(resource)}${mistyped.message}`);
  }
  throw invalid({ group, kind }, object.metadata.name ?? "", errors);
}

function errorsOf(resource: ServedResource, object: ApiObject, options: ValidateOptions): StatusCause[] {
  const { custom, namespaced, rules } = resource.definition;
  const { old, statusOnly = false } = options;
  const schemaCauses = resource.version.schema.validate(
    asJson(object),
    custom && old !== undefined ? asJson(old) : undefined,
    statusOnly ? { onlyFields: ["status"] } : {},
  );
  // The other checks of a built-in kind may assume that its fields have the declared types.
  if (!custom && schemaCauses.some(({ reason }) => reason === "FieldValueTypeInvalid")) return schemaCauses;
  return [
    ...validateObjectMeta(object.metadata, { namespaced, validateName: nameValidators[rules.nameRule] }),
    ...schemaCauses.filter(
      ({ field = "", reason }) => reason !== "FieldValueDuplicate" || !rules.allowedDuplicates?.test(field),
    ),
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
  // The error may be in an immutable field, so a correction is validated like a new object.
  const asNew = { old: undefined };
  return withoutExisting(errorsOf(resource, object, asNew), errorsOf(resource, old, asNew));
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
  "label-1035": validateDns1035Label,
  "path-segment": validatePathSegmentName,
};

/** Clients send 0 to 9 decimal places, and MicroTime is stored with six. */
function withMicroTime(object: ApiObject, path: readonly string[]): ApiObject {
  return asObject(
    mapAt(object, path, (value) => {
      const time = typeof value === "string" ? parseTime(value) : undefined;
      return time === undefined ? value : microTimeText(value as string, time);
    }),
  );
}

/** Copies the digits as a string, because milliseconds in a double can lose microsecond precision. */
function microTimeText(text: string, time: number): string {
  const fraction = /\.(\d+)/.exec(text)?.[1] ?? "";
  return formatMicroTime(Math.floor(time / 1000) * 1000).replace(
    ".000000",
    `.${fraction.slice(0, 6).padEnd(6, "0")}`,
  );
}

function mapAt(value: unknown, path: readonly string[], change: (value: unknown) => unknown): unknown {
  const [field, ...rest] = path;
  if (field === undefined) return change(value);
  if (typeof value !== "object" || value === null || !Object.hasOwn(value, field)) return value;
  const fields = value as Readonly<Record<string, unknown>>;
  return { ...fields, [field]: mapAt(fields[field], rest, change) };
}
