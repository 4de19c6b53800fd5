import {
  deepEqual,
  forbiddenField,
  invalidValue,
  isJsonObject,
  type StatusCause,
  tooLong,
  utf8Length,
} from "@meridian/kube";
import type { ApiObject, ResourceRules } from "../definition.ts";
import { defaulter } from "../rules/defaults.ts";
import { at, textAt, textOf } from "./cells.ts";

/** ConfigMaps (v1). */
export const configMapRules: Partial<ResourceRules> = {
  validate: (map, old) => [
    ...keyProblems(map, "data"),
    ...keyProblems(map, "binaryData"),
    ...sizeProblems("[]", [...textSizes(map, "data"), ...decodedSizes(map, "binaryData")]),
    ...immutableProblems(map, old, ["data", "binaryData"]),
  ],
};

/** Secrets (v1). */
export const secretRules: Partial<ResourceRules> = {
  defaults: defaulter({ type: "Opaque" }),
  complete: moveStringData,
  validate: (secret, old) => [
    ...keyProblems(secret, "data"),
    ...sizeProblems("data", decodedSizes(secret, "data")),
    ...immutableProblems(secret, old, ["data"]),
    ...(old !== undefined && textAt(old, "type") !== textAt(secret, "type")
      ? [invalidValue("type", textAt(secret, "type"), "field is immutable")]
      : []),
  ],
};

function moveStringData(secret: ApiObject): ApiObject {
  const { stringData, ...rest } = secret;
  if (!isJsonObject(stringData)) return stringData === undefined ? secret : rest;
  const encoded = Object.entries(stringData).map(([key, value]) => [
    key,
    Buffer.from(textOf(value), "utf8").toString("base64"),
  ]);
  const data = isJsonObject(rest["data"]) ? rest["data"] : {};
  return { ...rest, data: { ...data, ...Object.fromEntries(encoded) } };
}

function keyProblems(object: ApiObject, field: string): readonly StatusCause[] {
  return entriesOf(object, field)
    .filter(([key]) => !/^[-._a-zA-Z0-9]{1,253}$/.test(key) || key === "." || key.startsWith(".."))
    .map(([key]) =>
      invalidValue(
        `${field}[${key}]`,
        key,
        "a valid config key must consist of alphanumeric characters, '-', '_' or '.' (e.g. 'key.name',  or 'KEY_NAME',  or 'key-name', regex used for validation is '[-._a-zA-Z0-9]+')",
      ),
    );
}

/** The maximum total size of an object's values. */
const contentBytesMax = 1024 * 1024;

function sizeProblems(path: string, sizes: readonly number[]): readonly StatusCause[] {
  const bytes = sizes.reduce((sum, size) => sum + size, 0);
  return bytes > contentBytesMax ? [tooLong(path, contentBytesMax)] : [];
}

function textSizes(object: ApiObject, field: string): readonly number[] {
  return entriesOf(object, field).map(([, value]) => utf8Length(textOf(value)));
}

/** Returns the decoded sizes of base64 values. */
function decodedSizes(object: ApiObject, field: string): readonly number[] {
  return entriesOf(object, field).map(([, value]) =>
    Math.floor((textOf(value).replace(/=+$/, "").length * 3) / 4),
  );
}

function immutableProblems(
  object: ApiObject,
  old: ApiObject | undefined,
  fields: readonly string[],
): readonly StatusCause[] {
  if (old === undefined || at(old, "immutable") !== true) return [];
  const detail = "field is immutable when `immutable` is set";
  return [
    ...(at(object, "immutable") === true ? [] : [forbiddenField("immutable", detail)]),
    ...fields
      .filter((field) => !deepEqual(object[field] ?? {}, old[field] ?? {}))
      .map((field) => forbiddenField(field, detail)),
  ];
}

function entriesOf(object: ApiObject, field: string): readonly (readonly [string, unknown])[] {
  const value = object[field];
  return isJsonObject(value) ? Object.entries(value) : [];
}
