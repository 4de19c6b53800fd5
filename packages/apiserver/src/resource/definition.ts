import type { CompiledSchema, JsonObject, KubeObject, StatusCause } from "@meridian/kube";

/** An API object of any kind. Objects are shared between requests and must not be mutated. */
export type ApiObject = KubeObject & { readonly [field: string]: unknown };

export function asJson(object: ApiObject): JsonObject {
  return object as unknown as JsonObject;
}

/** The inverse of `asJson`. Unchecked. */
export function asObject(value: unknown): ApiObject {
  return value as ApiObject;
}

/** Describes a built-in or custom resource to the generic request handlers. */
export interface ResourceDefinition {
  /** API group; empty for the core group. */
  readonly group: string;
  readonly plural: string;
  readonly singular: string;
  readonly kind: string;
  readonly listKind: string;
  readonly shortNames: readonly string[];
  readonly categories: readonly string[];
  readonly namespaced: boolean;
  /** Custom resources do not support strategic merge patch, and their list items include `apiVersion` and `kind`. */
  readonly custom: boolean;
  /** In order of preference. */
  readonly versions: readonly ResourceVersion[];
  readonly stored: StoredForm;
  /** Set while the CRD is being deleted. New objects are then rejected. */
  readonly terminating?: boolean;
  readonly rules: ResourceRules;
}

export interface ResourceVersion {
  readonly name: string;
  readonly served: boolean;
  readonly schema: CompiledSchema;
  /** Whether `status` is written through its own subresource only. */
  readonly hasStatus: boolean;
  readonly scale?: ScalePaths | undefined;
  readonly columns: readonly PrinterColumn[];
  /** Selectable fields other than `metadata.name` and `metadata.namespace`, as a map from label to path. */
  readonly selectableFields: ReadonlyMap<string, readonly string[]>;
  /** Sent as a warning with each response. */
  readonly deprecationWarning?: string | undefined;
}

/** A column of `kubectl get`. */
export interface PrinterColumn {
  readonly name: string;
  readonly type: "integer" | "number" | "string" | "boolean" | "date";
  readonly format?: string | undefined;
  readonly description?: string | undefined;
  /** Columns with a priority above 0 are shown only with `-o wide`. */
  readonly priority?: number | undefined;
  /** A JSONPath or a function that gives the cell's value. */
  readonly cell: string | ((object: ApiObject, now: number) => string | number | boolean | null);
}

/** The field paths that the `scale` subresource reads and writes. */
export interface ScalePaths {
  readonly specReplicas: readonly string[];
  readonly statusReplicas: readonly string[];
  readonly labelSelector?: readonly string[] | undefined;
}

/** How the objects of a resource are stored. */
export interface StoredForm {
  /** The key prefix below the root, such as `core/pods`. */
  readonly folder: string;
  readonly apiVersion: string;
  /** Top-level fields that are stored under another name, as a map from API name to stored name. */
  readonly renamedFields?: ReadonlyMap<string, string>;
}

export type NameRule = "subdomain" | "label" | "label-1035" | "path-segment";

/** Per-resource behavior, similar to a REST strategy in kube-apiserver. */
export interface ResourceRules {
  readonly nameRule: NameRule;
  /** Whether `metadata.generation` increases when the spec changes. */
  readonly tracksGeneration: boolean;
  /** Whether an update may omit `resourceVersion`. */
  readonly allowsUnconditionalUpdate: boolean;
  /** Whether an update of a missing object creates it. */
  readonly allowsCreateOnUpdate: boolean;
  /** Whether a delete responds with the deleted object rather than a `Status`. */
  readonly returnsDeleted: boolean;
  /** Whether a status update can also change labels and annotations. */
  readonly statusTakesMetadata: boolean;
  /** Paths of MicroTime fields, which are stored with six decimal places. */
  readonly microTimes: readonly (readonly string[])[];
  readonly verbs: readonly Verb[];
  /** Sets defaults on each write, and on each read because an older version may have stored the object without them. */
  readonly defaults?: (object: ApiObject) => ApiObject;
  /** Sets server-owned fields on create and update. `old` is undefined on create. */
  readonly complete?: (object: ApiObject, old: ApiObject | undefined) => ApiObject;
  /** Restores the fields that an update may not change, without failing the update. */
  readonly keepOnUpdate?: (object: ApiObject, old: ApiObject) => ApiObject;
  /** Matches the paths of list-map items that may have duplicate keys, because kube-apiserver allows them too. */
  readonly allowedDuplicates?: RegExp;
  /** Validation that the schema cannot express. */
  readonly validate?: (object: ApiObject, old: ApiObject | undefined) => readonly StatusCause[];
  /** Updates the object when its deletion begins. */
  readonly beginDeletion?: (object: ApiObject) => ApiObject;
  /** Whether deletion is blocked even though `metadata.finalizers` is empty. */
  readonly blocksDeletion?: (object: ApiObject) => boolean;
  /** Returns the deletion grace period, given the one that the client requested. If unset, the grace period is 0. */
  readonly gracePeriodSeconds?: (object: ApiObject, requested: number | undefined) => number;
  /** Returns the reason why an object can never be deleted, if there is one. */
  readonly refuseDeletion?: (name: string) => string | undefined;
}

export type Verb = "create" | "delete" | "deletecollection" | "get" | "list" | "patch" | "update" | "watch";

export const allVerbs: readonly Verb[] = [
  "create",
  "delete",
  "deletecollection",
  "get",
  "list",
  "patch",
  "update",
  "watch",
];

/** A resource in one API version. */
export interface ServedResource {
  readonly definition: ResourceDefinition;
  readonly version: ResourceVersion;
}

export function servedApiVersion(resource: ServedResource): string {
  const { group } = resource.definition;
  return group === "" ? resource.version.name : `${group}/${resource.version.name}`;
}

export function groupResourceOf(definition: ResourceDefinition): {
  readonly group: string;
  readonly plural: string;
} {
  return { group: definition.group, plural: definition.plural };
}
