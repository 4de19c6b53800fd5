import {
  childPath,
  deepEqual,
  duplicate,
  forbiddenField,
  invalidValue,
  isJsonArray,
  isJsonObject,
  itemPath,
  type Json,
  notSupported,
  ownField,
  required,
  type StatusCause,
  tooMany,
} from "@meridian/kube";
import { type ApiObject, asJson } from "../definition.ts";

/** Builds `ResourceRules.validate` from a function that reports errors on the object's fields. */
export function validator(
  validate: (object: Field) => void,
): (object: ApiObject, old: ApiObject | undefined) => readonly StatusCause[] {
  return (object, old) => {
    const validation = { causes: [], isUpdate: old !== undefined };
    validate(new Field(validation, "", { value: asJson(object), old: old && asJson(old) }));
    return validation.causes;
  };
}

/** Wraps a value for reading only. */
export function fieldOf(value: Json | undefined): Field {
  return new Field({ causes: [], isUpdate: false }, "", { value, old: undefined });
}

interface Validation {
  readonly causes: StatusCause[];
  readonly isUpdate: boolean;
}

/**
 * A field of an object under validation: its path, its value and its value before the update. As in Go, a missing
 * or null field reads as its zero value. So does a value of the wrong type, which the schema reports.
 */
export class Field {
  readonly path: string;
  readonly value: Json | undefined;
  readonly #old: Json | undefined;
  readonly #validation: Validation;

  constructor(
    validation: Validation,
    path: string,
    values: { readonly value: Json | undefined; readonly old: Json | undefined },
  ) {
    this.#validation = validation;
    this.path = path;
    this.value = values.value ?? undefined;
    this.#old = values.old ?? undefined;
  }

  /** Returns a nested field, given a dotted path such as `spec.selector`. */
  at(path: string): Field {
    let value = this.value;
    let old = this.#old;
    for (const name of path.includes(".") ? path.split(".") : [path]) {
      value = member(value, name);
      old = member(old, name);
    }
    return new Field(this.#validation, childPath(this.path, path), { value, old });
  }

  /** Returns a map entry or a list item. Its old value is the one with the same key or index. */
  item(key: string | number): Field {
    const values = { value: member(this.value, key), old: member(this.#old, key) };
    return new Field(this.#validation, itemPath(this.path, key), values);
  }

  /** Returns this field under another path, for errors that kube-apiserver reports elsewhere. */
  reportedAt(path: string): Field {
    return new Field(this.#validation, path, { value: this.value, old: this.#old });
  }

  /** The field before the update. It is unset on create. */
  get old(): Field {
    return new Field(this.#validation, this.path, { value: this.#old, old: this.#old });
  }

  get items(): Field[] {
    return Array.isArray(this.value) ? this.value.map((_, index) => this.item(index)) : [];
  }

  get keys(): string[] {
    return isJsonObject(this.value) ? Object.keys(this.value) : [];
  }

  get text(): string {
    return typeof this.value === "string" ? this.value : "";
  }

  get number(): number {
    const value: unknown = this.value; // An integer beyond 2^53 is a `bigint`.
    return typeof value === "number" || typeof value === "bigint" ? Number(value) : 0;
  }

  get isSet(): boolean {
    return this.value !== undefined;
  }

  /** True if the field is unset, or is `""`, 0, `false`, `[]` or `{}`. */
  get isEmpty(): boolean {
    const { value } = this;
    return typeof value === "object" && value !== null ? Object.keys(value).length === 0 : !value;
  }

  get isUpdate(): boolean {
    return this.#validation.isUpdate;
  }

  /** True if an update changes the field. All empty values count as equal. */
  get changed(): boolean {
    return this.isUpdate && !deepEqual(this.value, this.#old) && !(this.isEmpty && this.old.isEmpty);
  }

  /** The keys of an object or map that an update adds, changes or removes. */
  get changedKeys(): string[] {
    return [...new Set([...this.keys, ...this.old.keys])].filter((key) => this.item(key).changed);
  }

  /** Adds errors that were built elsewhere. */
  report(...causes: readonly StatusCause[]): void {
    this.#validation.causes.push(...causes);
  }

  required(detail?: string): void {
    this.report(required(this.path, detail));
  }

  invalid(detail: string, value: Json = this.value ?? ""): void {
    this.report(invalidValue(this.path, value, detail));
  }

  forbidden(detail: string): void {
    this.report(forbiddenField(this.path, detail));
  }

  duplicate(value: Json = this.value ?? ""): void {
    this.report(duplicate(this.path, value));
  }

  /** Reports the field as required if it is empty. Otherwise returns it, as in `field.require()?.matches(rule)`. */
  require(detail?: string): Field | undefined {
    if (this.isEmpty) this.required(detail);
    return this.ifPresent;
  }

  /** Checks a string with a function such as `validateDns1123Label`. A missing value is checked as `""`. */
  matches(rule: (text: string) => readonly string[]): void {
    for (const detail of rule(this.text)) this.invalid(detail);
  }

  /** Returns this field unless it is empty, as in `field.ifPresent?.matches(rule)`. */
  get ifPresent(): Field | undefined {
    return this.isEmpty ? undefined : this;
  }

  /** Checks that the value, if set, is one of `supported`. */
  oneOf(supported: readonly string[]): void {
    if (this.isSet && !supported.includes(this.text))
      this.report(notSupported(this.path, this.text, supported));
  }

  /** Checks that the number, if set, is at least `min`. */
  atLeast(min: number): void {
    if (this.isSet && this.number < min) this.invalid(`must be greater than or equal to ${min}`);
  }

  /** Checks that the number, if set, is in an inclusive range. */
  between(min: number, max: number): void {
    if (this.isSet && (this.number < min || this.number > max)) {
      this.invalid(`must be between ${min} and ${max}, inclusive`);
    }
  }

  atMostItems(max: number): void {
    const count = Array.isArray(this.value) ? this.value.length : this.keys.length;
    if (count > max) this.report(tooMany(this.path, count, max));
  }

  immutable(): void {
    if (this.changed) this.invalid("field is immutable", this.value ?? null);
  }
}

function member(container: Json | undefined, key: string | number): Json | undefined {
  if (container === undefined) return undefined;
  if (typeof key === "number") return isJsonArray(container) ? container[key] : undefined;
  return isJsonObject(container) ? ownField(container, key) : undefined;
}
