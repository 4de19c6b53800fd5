import { parseApiVersion } from "@meridian/kube";
import { type ServedResource, subresourcesOf } from "../resource/definition.ts";
import type { ApiGroup } from "../resource/registry.ts";

/** Builds the aggregated discovery document for `/api` or `/apis` (apidiscovery.k8s.io APIGroupDiscoveryList). */
export function aggregatedDiscovery(groups: readonly ApiGroup[], version: "v2" | "v2beta1"): unknown {
  return {
    kind: "APIGroupDiscoveryList",
    apiVersion: `apidiscovery.k8s.io/${version}`,
    metadata: {},
    items: groups.map((group) => ({
      metadata: { name: group.name, creationTimestamp: null },
      versions: group.versions.map(({ name, resources }) => ({
        version: name,
        freshness: "Current",
        resources: resources.map(entryOf),
      })),
    })),
  };
}

function entryOf(resource: ServedResource): unknown {
  const { categories, group, kind, namespaced, plural, rules, shortNames, singular } = resource.definition;
  const subresources = subresourcesOf(resource).map((subresource) => ({
    subresource: subresource.name,
    responseKind: { ...parseApiVersion(subresource.apiVersion), kind: subresource.kind },
    verbs: subresource.verbs,
  }));
  return {
    resource: plural,
    responseKind: { group, version: resource.version.name, kind },
    scope: namespaced ? "Namespaced" : "Cluster",
    singularResource: singular,
    verbs: rules.verbs,
    ...(shortNames.length > 0 && { shortNames }),
    ...(categories.length > 0 && { categories }),
    ...(subresources.length > 0 && { subresources }),
  };
}
