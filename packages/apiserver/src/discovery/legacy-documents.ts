import { createHash } from "node:crypto";
import { apiVersionOf, parseApiVersion } from "@meridian/kube";
import { type ServedResource, subresourcesOf } from "../resource/definition.ts";
import type { ApiGroup } from "../resource/registry.ts";

/** `/api`: the versions of the core group. */
export function apiVersions(): unknown {
  return { kind: "APIVersions", versions: ["v1"], serverAddressByClientCIDRs: [] };
}

/** `/apis`: all groups but the core group. */
export function apiGroupList(groups: readonly ApiGroup[]): unknown {
  return {
    kind: "APIGroupList",
    apiVersion: "v1",
    groups: groups.map(groupBody),
  };
}

/** `/apis/GROUP`. */
export function apiGroup(group: ApiGroup): unknown {
  return { kind: "APIGroup", apiVersion: "v1", ...groupBody(group) };
}

function groupBody({ name, versions }: ApiGroup): Readonly<Record<string, unknown>> {
  const all = versions.map((version) => ({
    groupVersion: apiVersionOf({ group: name, version: version.name }),
    version: version.name,
  }));
  return { name, versions: all, preferredVersion: all[0] };
}

/** `/api/v1` and `/apis/GROUP/VERSION`. */
export function apiResourceList(groupVersion: string, resources: readonly ServedResource[]): unknown {
  return { kind: "APIResourceList", apiVersion: "v1", groupVersion, resources: resources.flatMap(entriesOf) };
}

/** Storage version migrators watch this hash for changes. */
function versionHash(apiVersion: string, kind: string): string {
  const { group, version } = parseApiVersion(apiVersion);
  return createHash("sha256").update(`${group}/${version}/${kind}`).digest().toString("base64", 0, 8);
}

/** Subresources are separate entries, with a group and version only if their group differs from the parent's. */
function entriesOf(resource: ServedResource): readonly unknown[] {
  const { categories, group, kind, namespaced, plural, rules, shortNames, singular, stored } =
    resource.definition;
  const isStored = rules.verbs.includes("watch");
  return [
    {
      name: plural,
      singularName: singular,
      namespaced,
      kind,
      verbs: rules.verbs,
      ...(shortNames.length > 0 && { shortNames }),
      ...(categories.length > 0 && { categories }),
      ...(isStored && { storageVersionHash: versionHash(stored.apiVersion, kind) }),
    },
    ...subresourcesOf(resource).map((subresource) => {
      const groupVersion = parseApiVersion(subresource.apiVersion);
      return {
        name: `${plural}/${subresource.name}`,
        singularName: "",
        namespaced,
        ...(groupVersion.group !== group && groupVersion),
        kind: subresource.kind,
        verbs: subresource.verbs,
      };
    }),
  ];
}
