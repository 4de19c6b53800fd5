import { builtInKinds, type ResourceDescription } from "@meridian/kube/built-in";
import type {
  ApiObject,
  PrinterColumn,
  ResourceDefinition,
  ResourceRules,
  ResourceVersion,
  ScalePaths,
  StoredForm,
  StoredView,
  Verb,
} from "../definition.ts";
import { builtInRules } from "../rules/built-in-rules.ts";
import { nameColumn } from "../table.ts";
import { autoscalerView } from "./autoscaler-view.ts";
import { clusterColumns } from "./columns/cluster.ts";
import { defaultColumns, expand } from "./columns/column.ts";
import { networkColumns } from "./columns/network.ts";
import { storageColumns } from "./columns/storage.ts";
import { workloadColumns } from "./columns/workloads.ts";
import { eventView } from "./events.ts";
import { builtInSchema } from "./message-schema.ts";
import { selectableFieldsOf } from "./selectable-fields.ts";
import { strategies, defaultStrategy } from "./strategies.ts";

let definitions: readonly ResourceDefinition[] | undefined;

/** Returns all built-in resources, with their groups in discovery order. */
export function builtInResources(): readonly ResourceDefinition[] {
  const { resources } = builtInKinds;
  return (definitions ??= resources.flatMap((resource) => {
    const versions = resources.filter(
      ({ group, plural }) => group === resource.group && plural === resource.plural,
    );
    return versions[0] === resource ? [definitionOf(resource, versions)] : [];
  }));
}

function definitionOf(
  preferred: ResourceDescription,
  versions: readonly ResourceDescription[],
): ResourceDefinition {
  const { categories, group, kind, namespaced, plural, shortNames, singular, verbs } = preferred;
  const stored = storedFormOf(preferred);
  const own = builtInRules[group]?.[kind] ?? {};
  return {
    group,
    plural,
    singular,
    kind,
    listKind: `${kind}List`,
    shortNames,
    categories,
    namespaced,
    custom: false,
    versions: versions.map((version) => versionOf(version, stored)),
    stored,
    rules: {
      ...defaultStrategy,
      ...strategies[kind],
      verbs: verbs as readonly Verb[],
      ...(stored.view === autoscalerView ? forBothVersions(own, autoscalerView) : own),
    },
  };
}

function storedFormOf({ apiVersion, group, plural }: ResourceDescription): StoredForm {
  if (group === "events.k8s.io") return { folder: "core/events", apiVersion: "v1", view: eventView };
  const folder = `${group === "" ? "core" : group}/${plural}`;
  return { folder, apiVersion, ...(group === "autoscaling" && { view: autoscalerView }) };
}

/** Extends defaults and validation that are written for the stored version to a view. */
function forBothVersions(rules: Partial<ResourceRules>, view: StoredView): Partial<ResourceRules> {
  const { defaults = (object: ApiObject) => object, validate = () => [] } = rules;
  const isView = (object: ApiObject): boolean => object.apiVersion === view.apiVersion;
  return {
    ...rules,
    defaults: (object) =>
      isView(object) ? view.fromStored(defaults(view.toStored(object))) : defaults(object),
    validate: (object, old) =>
      isView(object) ? validate(view.toStored(object), old && view.toStored(old)) : validate(object, old),
  };
}

const replicaScale: ScalePaths = {
  specReplicas: ["spec", "replicas"],
  statusReplicas: ["status", "replicas"],
  labelSelector: ["spec", "selector"],
};

function versionOf(resource: ResourceDescription, { view }: StoredForm): ResourceVersion {
  const { apiVersion, kind, subresources, version } = resource;
  const has = (name: string): boolean => subresources.some((subresource) => subresource.name === name);
  return {
    name: version,
    served: true,
    schema: builtInSchema(apiVersion, kind),
    hasStatus: has("status"),
    scale: has("scale") ? replicaScale : undefined,
    subresources,
    columns: columnsOf(kind, view?.apiVersion === apiVersion ? view : undefined),
    selectableFields: selectableFieldsOf(resource),
  };
}

const columnsByKind = { ...workloadColumns, ...networkColumns, ...storageColumns, ...clusterColumns };

/** Columns are written for the stored version, so a view's objects are converted first. */
function columnsOf(kind: string, view: StoredView | undefined): readonly PrinterColumn[] {
  const own = columnsByKind[kind] ?? defaultColumns;
  return Object.entries("Name" in own ? own : { Name: nameColumn, ...own }).map(([name, short]) => {
    const { cell, ...column } = expand(short);
    if (view === undefined || typeof cell === "string") return { ...column, name, cell };
    return { ...column, name, cell: (object, now) => cell(view.toStored(object), now) };
  });
}
