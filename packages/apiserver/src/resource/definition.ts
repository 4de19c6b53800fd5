import type { CompiledSchema, GroupResource, JsonObject, KubeObject, StatusCause } from "@meridian/kube";
import type { SubresourceDescription } from "@meridian/kube/built-in";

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
  /** Calls a CRD's conversion webhook. If unset, versions of a custom resource differ only in `apiVersion`. */
  readonly convert?: ConvertObjects | undefined;
  /** Set while the CRD is being deleted. New objects are then rejected. */
  readonly terminating?: boolean;
  readonly rules: ResourceRules;
}

/** `load` is called when the conversion starts, so one that waits holds no decoded objects. */
export type ConvertObjects = (
  load: () => readonly ApiObject[],
  apiVersion: string,
  storedBytes?: number,
) => Promise<readonly ApiObject[]>;

export interface ResourceVersion {
  readonly name: string;
  readonly served: boolean;
  readonly schema: CompiledSchema;
  /** Whether `status` is written through its own subresource only. */
  readonly hasStatus: boolean;
  readonly scale?: ScalePaths | undefined;
  /** The subresources of a built-in kind in discovery. Some, such as `pods/log`, are not served. */
  readonly subresources?: readonly SubresourceDescription[];
  readonly columns: readonly PrinterColumn[];
  /** Selectable fields other than `metadata.name` and `metadata.namespace`, by label. */
  readonly selectableFields: ReadonlyMap<string, SelectableField>;
  /** Sent as a warning with each response. */
  readonly deprecationWarning?: string | undefined;
}

/** The path of a selectable field, or a function that gives its value. */
export type SelectableField = readonly string[] | ((object: ApiObject) => string);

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
  readonly view?: StoredView;
}

/** An API version of a built-in kind whose fields differ from the stored ones. The caller sets `apiVersion`. */
export interface StoredView {
  readonly apiVersion: string;
  readonly toStored: (object: ApiObject) => ApiObject;
  readonly fromStored: (object: ApiObject) => ApiObject;
}

/** A subresource, other than `status`, that reads and writes the parent object. */
export interface Subresource {
  /** Returns `old` with the fields that the subresource may change. */
  readonly merge: (wanted: ApiObject, old: ApiObject) => ApiObject;
  /** Replaces the kind's validation. */
  readonly validate?: (object: ApiObject, old: ApiObject) => readonly StatusCause[];
}

export type NameRule = "subdomain" | "label" | "path-segment";

/** Per-resource behavior, similar to a REST strategy in kube-apiserver. */
export interface ResourceRules {
  readonly nameRule: NameRule;
  /** Whether an object without `name` and `generateName` is named with a UUID instead of being refused. */
  readonly defaultsNameToUuid?: boolean;
  /** Whether `metadata.generation` increases when the spec changes. */
  readonly tracksGeneration: boolean;
  /** Returns the fields whose change increases the generation. By default, all but `metadata` and `status`. */
  readonly generationFields?: (object: ApiObject) => unknown;
  /** Whether an update may omit `resourceVersion`. */
  readonly allowsUnconditionalUpdate: boolean;
  /** Whether an update of a missing object creates it. */
  readonly allowsCreateOnUpdate: boolean;
  /** Whether a create keeps the `status`, although that has its own subresource. */
  readonly createsWithStatus?: boolean;
  /** Whether a delete responds with the deleted object rather than a `Status`. */
  readonly returnsDeleted: boolean;
  /** Whether a status update can also change the metadata. */
  readonly statusTakesMetadata: boolean;
  /** A metadata field that a status update cannot change, despite `statusTakesMetadata`. */
  readonly statusKeepsMetadata?: "labels" | "ownerReferences";
  /** Whether a delete request without a propagation policy orphans the dependents. */
  readonly orphansByDefault?: boolean;
  readonly verbs: readonly Verb[];
  readonly subresources?: Readonly<Record<string, Subresource>>;
  /** Sets defaults on each write, and on each read because an older version may have stored the object without them. */
  readonly defaults?: (object: ApiObject) => ApiObject;
  /** Sets server-owned fields on create and update. `old` is undefined on create. */
  readonly complete?: (object: ApiObject, old: ApiObject | undefined) => ApiObject;
  /** Restores the fields that an update may not change, without failing the update. */
  readonly keepOnUpdate?: (object: ApiObject, old: ApiObject) => ApiObject;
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

/** A resource in one API version. */
export interface ServedResource {
  readonly definition: ResourceDefinition;
  readonly version: ResourceVersion;
}

export function servedApiVersion(resource: ServedResource): string {
  const { group } = resource.definition;
  return group === "" ? resource.version.name : `${group}/${resource.version.name}`;
}

/** The subresources that discovery lists. */
export function subresourcesOf(resource: ServedResource): readonly SubresourceDescription[] {
  const { definition, version } = resource;
  const verbs = ["get", "patch", "update"];
  return (
    version.subresources ?? [
      ...(version.hasStatus
        ? [{ name: "status", apiVersion: servedApiVersion(resource), kind: definition.kind, verbs }]
        : []),
      ...(version.scale ? [{ name: "scale", apiVersion: "autoscaling/v1", kind: "Scale", verbs }] : []),
    ]
  );
}

/** Returns the resource in its storage version, which can be read without calling a conversion webhook. */
export function storedResource(definition: ResourceDefinition): ServedResource {
  const resources = definition.versions.map((version) => ({ definition, version }));
  const resource =
    resources.find((candidate) => servedApiVersion(candidate) === definition.stored.apiVersion) ??
    resources[0];
  if (resource === undefined) throw new Error(`resource ${definition.plural} has no versions`);
  return resource;
}

export function groupResourceOf(definition: ResourceDefinition): GroupResource {
  return { group: definition.group, plural: definition.plural };
}
