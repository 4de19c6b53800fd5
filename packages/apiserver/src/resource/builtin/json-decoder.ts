import {
  badRequest,
  isJsonArray,
  isJsonObject,
  type Json,
  type JsonObject,
  jsonTypeOf,
  setField,
  type StatusCause,
} from "@meridian/kube";
import type { FieldDescription, MessageDescription } from "@meridian/kube/built-in";
import { collectionsMax, tooManyCollections } from "../../json/json-text.ts";
import { scalars } from "./scalars.ts";

/** The result of `decodeMessage`. */
export interface Decoded {
  readonly value: Json;
  /** The paths of the fields that the message does not have. */
  readonly unknownFields: string[];
  /** The values that Go could not decode. They stay in `value`, and the errors omit them, because they may be secret. */
  readonly typeErrors: StatusCause[];
}

/**
 * Returns an object as it would be after Go had decoded it into its struct and encoded it again: without unknown
 * fields, with canonical quantities and times, and with zero values dropped or added according to each field's presence.
 * Also sets the few defaults that OpenAPI publishes, such as a port's protocol.
 */
export function decodeMessage(
  message: MessageDescription,
  value: Json,
  { keepUnknown = false }: { readonly keepUnknown?: boolean } = {},
): Decoded {
  const decoder = new JsonDecoder(keepUnknown);
  const { unknownFields, typeErrors } = decoder;
  return { value: decoder.message(message, value), unknownFields, typeErrors };
}

/** An error response lists fewer errors than this, and only counts the rest. */
const describedErrorsMax = 1_000;
const furtherError: StatusCause = { reason: "FieldValueTypeInvalid" };

const cleanResults = new WeakMap<
  JsonObject,
  { readonly field: FieldDescription; readonly result: Json | undefined }
>();

class JsonDecoder {
  readonly unknownFields: string[] = [];
  readonly typeErrors: StatusCause[] = [];
  readonly #path: (string | number)[] = [];
  /** The text of each prefix of the last reported path. */
  readonly #prefixes: { readonly part: string | number; readonly text: string }[] = [];
  readonly #keepUnknown: boolean;
  #objectItems = 0;
  #hasNullObject = false;

  constructor(keepUnknown: boolean) {
    this.#keepUnknown = keepUnknown;
  }

  message(message: MessageDescription, value: Json): Json {
    if (message.union) return this.#union(message, value);
    if (!isJsonObject(value)) return this.#mistyped(value, "of type object");
    const { properties, typeMeta } = message;
    const result: Record<string, Json> =
      typeMeta === undefined ? {} : { apiVersion: typeMeta.apiVersion, kind: typeMeta.kind };
    for (const name in value) {
      const field = properties.get(name);
      const given = value[name] ?? null;
      this.#path.push(name);
      if (field === undefined) {
        if (typeMeta === undefined || !Object.hasOwn(result, name)) {
          this.unknownFields.push(this.#pathText());
          if (this.#keepUnknown) setField(result, name, given);
        }
      } else if (name === "managedFields" && this.#path.length === 2 && given !== null) {
        result[name] = given; // The field manager checks them, and an empty list has a meaning.
      } else if (given !== null) {
        const decoded =
          this.#path.length === 1 && isJsonObject(given)
            ? this.#topLevel(field, given)
            : this.#field(field, given);
        if (decoded !== undefined) result[name] = decoded;
      }
      this.#path.pop();
    }
    for (const [name, unset] of unsetValuesOf(message)) result[name] ??= unset;
    return result;
  }

  /** Returns `undefined` if the value is equivalent to an unset field. */
  #field({ presence, shape, type }: FieldDescription, value: Json): Json | undefined {
    if (shape === "list") {
      if (!isJsonArray(value)) return this.#mistyped(value, "of type array");
      return value.length === 0 ? undefined : value.map((item, index) => this.#element(type, item, index));
    }
    if (shape === "map") {
      if (!isJsonObject(value)) return this.#mistyped(value, "of type object");
      let map: Record<string, Json> | undefined;
      for (const key in value) setField((map ??= {}), key, this.#element(type, value[key] ?? null, key));
      return map;
    }
    const decoded = this.#value(type, value);
    if (presence === "*" || presence === "!" || typeof type !== "string") return decoded ?? undefined;
    return decoded === scalars[type].zero || (type === "bytes" && decoded === "") ? undefined : decoded;
  }

  #element(type: FieldDescription["type"], value: Json, key: string | number): Json {
    // A null item becomes an object that the parser did not count. Stored objects are read with `keepUnknown`.
    if (typeof type !== "string" && !this.#keepUnknown) {
      this.#hasNullObject ||= value === null;
      if (++this.#objectItems > collectionsMax && this.#hasNullObject)
        throw badRequest(`cannot decode the object: including null items, ${tooManyCollections}`);
    }
    if (value === null) return type === "bytes" ? "" : zeroOf(type);
    this.#path.push(key);
    const decoded = this.#value(type, value);
    this.#path.pop();
    return decoded;
  }

  #value(type: FieldDescription["type"], value: Json): Json {
    if (typeof type !== "string") return this.message(type, value);
    const canonical = scalars[type].canonical(value);
    return canonical === undefined ? this.#mistyped(value, scalars[type].expected) : canonical;
  }

  /** A write decodes its object several times, usually with the same `spec`, so a result without problems is reused. */
  #topLevel(field: FieldDescription, value: JsonObject): Json | undefined {
    const known = cleanResults.get(value);
    if (known?.field === field) return known.result;
    const result = this.#field(field, value);
    if (this.unknownFields.length + this.typeErrors.length === 0) cleanResults.set(value, { field, result });
    return result;
  }

  #union({ fields }: MessageDescription, value: Json): Json {
    const member = fields.find(({ shape, type }) =>
      isJsonArray(value)
        ? shape === "list"
        : shape === "one" && isJsonObject(value) === (typeof type === "object"),
    );
    return member === undefined
      ? this.#mistyped(value, "of type object")
      : (this.#field(member, value) ?? value);
  }

  #mistyped(value: Json, expected: string): Json {
    if (this.typeErrors.length >= describedErrorsMax) {
      this.typeErrors.push(furtherError);
      return value;
    }
    const message = `Invalid value: "${jsonTypeOf(value)}": must be ${expected}`;
    this.typeErrors.push({ reason: "FieldValueTypeInvalid", field: this.#pathText(), message });
    return value;
  }

  /** Paths share their prefixes, so that many fields below a long or deep path do not each copy it. */
  #pathText(): string {
    let text = "";
    for (let index = 0; index < this.#path.length; index++) {
      const part = this.#path[index] ?? "";
      const known = this.#prefixes[index];
      if (known?.part === part) {
        text = known.text;
        continue;
      }
      text += typeof part === "number" ? `[${part}]` : index === 0 ? part : `.${part}`;
      this.#prefixes.length = index;
      this.#prefixes.push({ part, text });
    }
    return text;
  }
}

const unsetValues = new Map<MessageDescription, readonly (readonly [string, Json])[]>();

/** The fields that JSON has even if they are unset, with their values. Objects share these values. */
function unsetValuesOf(message: MessageDescription): readonly (readonly [string, Json])[] {
  return unsetValues.getOrInsertComputed(message, () =>
    [...message.properties].flatMap(([name, field]): (readonly [string, Json])[] => {
      if (field.default !== undefined && (field.default || field.presence === "*"))
        return [[name, field.default]];
      if (field.presence === "=") return [[name, field.shape === "one" ? zeroOf(field.type) : null]];
      return field.presence === "!" ? [[name, null]] : [];
    }),
  );
}

function zeroOf(type: FieldDescription["type"]): Json {
  return typeof type === "string" ? scalars[type].zero : Object.fromEntries(unsetValuesOf(type));
}
