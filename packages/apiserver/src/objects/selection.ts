import {
  badRequest,
  type FieldSelector,
  type LabelSelector,
  matchesFields,
  matchesLabels,
  parseFieldSelector,
  parseLabelSelector,
} from "@meridian/kube";
import { textAt } from "../resource/builtin/cells.ts";
import type { ApiObject, ServedResource } from "../resource/definition.ts";
import type { StoredRecord } from "../storage/storage.ts";
import { collectionPrefix, objectKeyOf, type ObjectStore } from "./object-store.ts";

export interface Selection {
  readonly labels: LabelSelector;
  readonly fields: FieldSelector;
  /** Whether the selectors match every object. */
  readonly everything: boolean;
  /** The name that the field selector requires, if any. */
  readonly name?: string | undefined;
}

/** Each term is evaluated for every object. The values of `in` and `notin` cost little, and do not count. */
const termsMax = 256;

/** Reads `labelSelector` and `fieldSelector`. @throws StatusError 400. */
export function parseSelection(resource: ServedResource, query: URLSearchParams): Selection {
  const labels = parseLabelSelector(query.get("labelSelector") ?? "");
  const fields = parseFieldSelector(query.get("fieldSelector") ?? "");
  if (labels.requirements.length + fields.requirements.length > termsMax)
    throw badRequest(`labelSelector and fieldSelector must have at most ${termsMax} terms in total`);
  for (const { field } of fields.requirements) checkFieldLabel(resource, field);
  const name = fields.requirements.find(
    ({ field, operator }) => field === "metadata.name" && operator === "=",
  )?.value;
  return {
    labels,
    fields,
    everything:
      labels.requirements.length === 0 && labels.nothing !== true && fields.requirements.length === 0,
    name: name === "" ? undefined : name,
  };
}

/** Returns the key prefix to list or watch. If the selector specifies a name, it is that object's key. */
export function selectionPrefix(
  { definition }: ServedResource,
  { name }: Selection,
  namespace: string | undefined,
): string {
  if (name !== undefined && !/[/%]/.test(name) && (!definition.namespaced || namespace !== undefined))
    return objectKeyOf(definition, { name, namespace });
  return collectionPrefix(definition, definition.namespaced ? namespace : undefined);
}

/** Returns a function that tests stored objects. It decodes them only if there is a selector. */
export function recordFilter(
  objects: ObjectStore,
  resource: ServedResource,
  selection: Selection,
): (record: StoredRecord) => boolean {
  if (selection.everything) return () => true;
  return (record) => {
    const object = objects.decode(resource, record);
    return (
      matchesLabels(selection.labels, object.metadata.labels) &&
      matchesFields(selection.fields, (field) => fieldText(resource, object, field))
    );
  };
}

function checkFieldLabel(resource: ServedResource, field: string): void {
  const { definition, version } = resource;
  if (field === "metadata.name" || version.selectableFields.has(field)) return;
  if (field === "metadata.namespace" && definition.namespaced) return;
  throw badRequest(`field label not supported: ${field}`);
}

function fieldText(resource: ServedResource, object: ApiObject, field: string): string {
  if (field === "metadata.name") return object.metadata.name ?? "";
  if (field === "metadata.namespace") return object.metadata.namespace ?? "";
  const path = resource.version.selectableFields.get(field) ?? [];
  return typeof path === "function" ? path(object) : textAt(object, ...path);
}
