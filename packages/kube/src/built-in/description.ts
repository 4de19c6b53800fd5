import type { Json } from "../json.ts";

/**
 * When Go includes a field in JSON:
 *
 * - `=` always, as null or the zero value if unset (no `omitempty`, or a struct)
 * - `!` always, as null if unset (a pointer without `omitempty`)
 * - `*` if set, even to the zero value (a pointer)
 * - `?` if not empty (`omitempty`)
 * - `<` its fields are merged into the parent (`inline`)
 */
export type Presence = "=" | "!" | "*" | "?" | "<";

/** `Json` is any JSON value. `Strings` is a list of strings that protobuf wraps in a message, to use it in a map. */
export type ScalarType =
  | "string"
  | "bool"
  | "int32"
  | "int64"
  | "double"
  | "bytes"
  | "Time"
  | "MicroTime"
  | "Quantity"
  | "IntOrString"
  | "Json"
  | "Strings";

/** A field of a message. */
export interface FieldDescription {
  /** The JSON name. Empty for an inline field. */
  readonly name: string;
  /** The protobuf field number. */
  readonly number: number;
  readonly presence: Presence;
  /** The keys of a map are strings. */
  readonly shape: "one" | "list" | "map";
  /** The type of the value, of a list's items or of a map's values. */
  readonly type: ScalarType | MessageDescription;
  /** As published in OpenAPI. kube-apiserver accepts some objects that lack a required field. */
  readonly required: boolean;
  /** The allowed strings, as published in OpenAPI. */
  readonly enum: readonly string[] | undefined;
  /** The default that OpenAPI publishes, which server-side apply uses for list keys. Most defaults are not published. */
  readonly default: Json | undefined;
  /** Set for lists only. */
  readonly listType: "atomic" | "set" | "map" | undefined;
  readonly listMapKeys: readonly string[] | undefined;
  /** Overrides the `mapType` of the field's message. */
  readonly mapType: "atomic" | "granular" | undefined;
  /** Such as `merge` or `merge,retainKeys`. */
  readonly patchStrategy: string | undefined;
  readonly patchMergeKey: string | undefined;
}

/** A Go struct, which is a protobuf message and a JSON object. Messages can be recursive. */
export interface MessageDescription {
  /** The Go package and type, such as `core/v1.PodSpec`. */
  readonly name: string;
  /** In JSON order, without `apiVersion` and `kind`. */
  readonly fields: readonly FieldDescription[];
  /** The same fields by JSON name, with each inline field replaced by the fields of its message. */
  readonly properties: ReadonlyMap<string, FieldDescription>;
  /** Set if the message is a kind. JSON then has these two fields too, but protobuf does not. */
  readonly typeMeta: { readonly kind: string; readonly apiVersion: string } | undefined;
  readonly mapType: "atomic" | "granular" | undefined;
  /** Whether JSON has the value of one field in place of the object, as for `items` in a CRD's schema. */
  readonly union: boolean;
}

/** A resource in one API version, as kube-apiserver's discovery lists it. */
export interface ResourceDescription {
  readonly apiVersion: string;
  /** Empty for the core group. */
  readonly group: string;
  readonly version: string;
  readonly kind: string;
  readonly plural: string;
  readonly singular: string;
  readonly namespaced: boolean;
  readonly shortNames: readonly string[];
  readonly categories: readonly string[];
  readonly verbs: readonly string[];
  readonly subresources: readonly SubresourceDescription[];
}

/** A subresource, with the kind that it reads and writes. */
export interface SubresourceDescription {
  readonly name: string;
  readonly apiVersion: string;
  readonly kind: string;
  readonly verbs: readonly string[];
}
