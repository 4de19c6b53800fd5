import { apiVersionOf, matchesLabels, objectKey, type EndpointSlice, type KubeObject } from "@meridian/kube";
import { kindName, serviceObjects, type ObjectKind } from "../resources/object-kind.ts";
import { exposedServiceKeys } from "../references/exposed-services.ts";
import type { CacheState, ReferenceSource } from "../references/reference-source.ts";
import { sliceSummary } from "../references/service-ports.ts";

/** A `ReferenceSource` over fixed objects. Every cache is synced unless `states` overrides it for a kind. */
export function fakeSource(
  objects: readonly KubeObject[],
  states: Readonly<Record<string, CacheState>> = {},
): ReferenceSource {
  const ofKind = <T extends KubeObject>({ group, kind, versions }: ObjectKind<T>): readonly T[] =>
    objects.filter(
      (object) =>
        object.kind === kind &&
        versions.some((version) => apiVersionOf({ group, version }) === object.apiVersion),
    ) as T[];
  const slicesOf = (serviceKey: string): readonly EndpointSlice[] =>
    objects.filter(
      ({ kind, metadata }) =>
        kind === "EndpointSlice" &&
        `${metadata.namespace}/${metadata.labels?.["kubernetes.io/service-name"]}` === serviceKey,
    ) as readonly KubeObject[] as readonly EndpointSlice[];
  const keysOf = (found: readonly KubeObject[]): string[] =>
    found.map(({ metadata }) => objectKey(metadata)).sort();
  return {
    state: (kind) => states[kindName(kind)] ?? { is: "complete" },
    get: (kind, key) => ofKind(kind).find(({ metadata }) => objectKey(metadata) === key),
    slicesOf,
    sliceSummaries: (serviceKey) => slicesOf(serviceKey).map(sliceSummary),
    exposedServices: (indexKey) =>
      keysOf(ofKind(serviceObjects).filter((each) => exposedServiceKeys(each).includes(indexKey))),
    matching: ({ kind, selector, namespace }) =>
      keysOf(
        ofKind(kind).filter(
          ({ metadata }) =>
            (namespace === undefined || metadata.namespace === namespace) &&
            matchesLabels(selector, metadata.labels),
        ),
      ),
  };
}
