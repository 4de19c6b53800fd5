import { type ApiObject, asObject, type ServedResource } from "../resource/definition.ts";
import { compareFields, withoutResetFields } from "./field-ownership.ts";
import { FieldSet } from "./field-set.ts";
import {
  composeManagedFields,
  type ManagerEntry,
  parseManagedFields,
  sameManager,
} from "./managed-fields.ts";
import { withObjectMeta } from "./typed-value.ts";

export interface UpdateRecord {
  /** Absent on create. */
  readonly old: ApiObject | undefined;
  readonly manager: string;
  /** RFC 3339, whole seconds. */
  readonly time: string;
  readonly subresource?: string;
}

/**
 * Updates `managedFields` for a write other than an apply. The manager takes the fields that it set, and other managers
 * lose the fields that were set or removed. Pure.
 *
 * Starts from the `managedFields` of `object`, which are either the stored ones or those that the client sent. An
 * existing object that has none, or whose entries the client clears, is not tracked until the next apply.
 */
export function recordUpdate(resource: ServedResource, object: ApiObject, record: UpdateRecord): ApiObject {
  const { old, manager, time, subresource = "" } = record;
  const stored = old?.metadata.managedFields;
  const given = object.metadata.managedFields;
  // `[{}]` clears the entries. So does `[]`, but only for a built-in kind.
  const isIgnored = subresource !== "" || (resource.definition.custom && given?.length === 0);
  const sent = isIgnored ? stored : given;
  const entries = parseManagedFields(sent) ?? parseManagedFields(stored) ?? [];
  if (old !== undefined && entries.length === 0) return withEntries(object, []);

  const schema = withObjectMeta(resource.version.schema.schema);
  const changes = compareFields(old ?? emptyObject(resource), object, schema);
  const set = withoutResetFields(changes.set, resource, subresource);
  const gone = withoutResetFields(changes.removed, resource, subresource).union(set);
  const left = entries.map((entry) => ({ ...entry, fields: entry.fields.difference(gone) }));
  if (set.isEmpty) return withEntries(object, left);

  const own = { manager, operation: "Update", apiVersion: object.apiVersion, subresource } as const;
  const before = left.find((entry) => sameManager(entry, own));
  const fields = (before?.fields ?? FieldSet.empty).union(set);
  return withEntries(object, [...left.filter((entry) => entry !== before), { fields, time, ...own }]);
}

/** A built-in object has its structs and zero values from the start, so no manager owns them. */
function emptyObject({ version }: ServedResource): ApiObject {
  return asObject(version.schema.prune({ metadata: {} }));
}

export function withEntries(object: ApiObject, entries: readonly ManagerEntry[]): ApiObject {
  const { managedFields: _, ...metadata } = object.metadata;
  const managedFields = composeManagedFields(entries);
  return {
    ...object,
    metadata: managedFields.length === 0 ? metadata : { ...metadata, managedFields },
  };
}
