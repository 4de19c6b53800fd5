import { parseApiVersion } from "@meridian/kube";
import { type ServedResource, subresourcesOf, type Verb } from "../resource/definition.ts";
import type { ApiGroup, ResourceRegistry } from "../resource/registry.ts";

export interface ResourceEntry {
  readonly plural: string;
  readonly singular: string;
  readonly namespaced: boolean;
  readonly kind: { readonly group: string; readonly version: string; readonly kind: string };
  readonly verbs: readonly Verb[];
  readonly shortNames: readonly string[];
  readonly categories: readonly string[];
  /** The `apiVersion` of the stored objects. Unset if the resource is not stored. */
  readonly storedVersion: string | undefined;
  readonly subresources: readonly SubresourceEntry[];
}

/** A subresource in discovery. Its kind may belong to another group, as `Scale` does. */
export interface SubresourceEntry {
  readonly name: string;
  readonly kind: ResourceEntry["kind"];
  readonly verbs: readonly string[];
}

/** An API group in discovery. The first version is the preferred one. */
export interface GroupEntry {
  readonly name: string;
  readonly versions: readonly { readonly name: string; readonly resources: readonly ResourceEntry[] }[];
}

/** Returns all served groups in discovery order: core, built-in, custom. */
export function groupEntries(registry: ResourceRegistry): readonly GroupEntry[] {
  return registry.groups().map(entryOf);
}

function entryOf(group: ApiGroup): GroupEntry {
  return {
    name: group.name,
    versions: group.versions.map(({ name, resources }) => ({
      name,
      resources: resources.map(resourceEntry),
    })),
  };
}

function resourceEntry(resource: ServedResource): ResourceEntry {
  const { definition, version } = resource;
  const kind = { group: definition.group, version: version.name, kind: definition.kind };
  return {
    plural: definition.plural,
    singular: definition.singular,
    namespaced: definition.namespaced,
    kind,
    verbs: definition.rules.verbs,
    shortNames: definition.shortNames,
    categories: definition.categories,
    storedVersion: definition.rules.verbs.includes("watch") ? definition.stored.apiVersion : undefined,
    subresources: subresourcesOf(resource).map((of) => ({
      name: of.name,
      kind: { ...parseApiVersion(of.apiVersion), kind: of.kind },
      verbs: of.verbs,
    })),
  };
}
