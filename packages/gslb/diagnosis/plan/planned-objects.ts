import type { KubeClient } from "@meridian/controller";
import {
  endpointSliceType,
  isForbidden,
  isNotFound,
  matchesLabels,
  objectKey,
  type EndpointSlice,
  type KubeObject,
} from "@meridian/kube";
import * as v from "valibot";
import { serviceKeyOf } from "../../src/cache/cache-transforms.ts";
import type { BackendState, ServiceRef } from "../../src/decide/gslb-snapshot.ts";
import { backendState } from "../../src/references/backend-state.ts";
import { exposedServiceKeys } from "../../src/references/exposed-services.ts";
import type { CacheState, ReferenceSource, Selection } from "../../src/references/reference-source.ts";
import { sliceSummary, type SliceSummary } from "../../src/references/service-ports.ts";
import { kindName, kindOf, serviceObjects, type ObjectKind } from "../../src/resources/object-kind.ts";
import { parseJson } from "../../src/resources/stored-json.ts";

interface Listed {
  readonly state: CacheState;
  readonly objects: readonly KubeObject[];
}

/** Lists a cluster's objects by kind, once something has asked for the kind. Without a client, there are none. */
export class LiveObjects {
  readonly #client: Pick<KubeClient, "list"> | undefined;
  readonly #listed = new Map<string, Listed>();
  readonly #wanted = new Map<string, ObjectKind>();

  constructor(client?: Pick<KubeClient, "list">) {
    this.#client = client;
  }

  /** The kinds that RBAC forbids listing. */
  get unreadable(): readonly string[] {
    return [...this.#listed].flatMap(([name, { state }]) =>
      state.is === "unreadable" ? name.replace(/\.$/, "") : [],
    );
  }

  of(kind: ObjectKind): Listed {
    if (this.#client === undefined) return { state: { is: "complete" }, objects: [] };
    const listed = this.#listed.get(kindName(kind));
    if (listed === undefined) this.#wanted.set(kindName(kind), kind);
    return listed ?? { state: { is: "waiting" }, objects: [] };
  }

  /** Repeats a computation until all kinds that it reads have been listed. @throws ApiError */
  async settle<T>(compute: () => T): Promise<T> {
    for (;;) {
      const result = compute();
      if (this.#wanted.size === 0) return result;
      for (const [name, kind] of this.#wanted) this.#listed.set(name, await this.#list(kind));
      this.#wanted.clear();
    }
  }

  async #list(kind: ObjectKind): Promise<Listed> {
    for (const version of kind.versions) {
      try {
        return { state: { is: "complete" }, objects: (await this.#client!.list({ ...kind, version })).items };
      } catch (error) {
        if (isForbidden(error))
          return { state: { is: "unreadable", message: "RBAC forbids it" }, objects: [] };
        if (!isNotFound(error)) throw error;
      }
    }
    return { state: { is: "absent" }, objects: [] };
  }
}

const sliceObjects = kindOf(endpointSliceType);

/** A cluster's objects as they would be after manifests are applied. */
export class PlannedObjects implements ReferenceSource {
  readonly #live: LiveObjects;
  readonly #manifests: readonly KubeObject[];
  readonly #byKind = new Map<string, ReadonlyMap<string, KubeObject>>();
  readonly #indexes = new Map<string, ReadonlyMap<string, readonly KubeObject[]>>();

  constructor(live: LiveObjects, manifests: readonly KubeObject[]) {
    this.#live = live;
    this.#manifests = manifests;
  }

  state(kind: ObjectKind): CacheState {
    return this.#live.of(kind).state;
  }

  get<T extends KubeObject>(kind: ObjectKind<T>, key: string): T | undefined {
    return this.#objects(kind).get(key);
  }

  matching({ kind, selector, namespace }: Selection): readonly string[] {
    return [...this.#objects(kind)]
      .filter(([, { metadata }]) => namespace === undefined || metadata.namespace === namespace)
      .flatMap(([key, { metadata }]) => (matchesLabels(selector, metadata.labels) ? key : []))
      .sort();
  }

  slicesOf(serviceKey: string): readonly EndpointSlice[] {
    return this.#index(sliceObjects, (slice) => serviceKeyOf(slice) ?? []).get(serviceKey) ?? [];
  }

  sliceSummaries(serviceKey: string): readonly SliceSummary[] {
    return this.slicesOf(serviceKey).map(sliceSummary);
  }

  exposedServices(indexKey: string): readonly string[] {
    const services = this.#index(serviceObjects, exposedServiceKeys).get(indexKey) ?? [];
    return services.map(({ metadata }) => objectKey(metadata));
  }

  backend({ namespace, name, ports }: ServiceRef): BackendState {
    const key = `${namespace}/${name}`;
    return backendState(this.get(serviceObjects, key), this.sliceSummaries(key), ports);
  }

  #objects<T extends KubeObject>(kind: ObjectKind<T>): ReadonlyMap<string, T> {
    return this.#byKind.getOrInsertComputed(kindName(kind), () => {
      const objects = new Map(
        this.#live.of(kind).objects.map((object) => [objectKey(object.metadata), object]),
      );
      for (const manifest of this.#manifests) {
        const key = objectKey(manifest.metadata);
        if (isOfKind(manifest, kind)) objects.set(key, applied(manifest, objects.get(key)));
      }
      return objects;
    }) as ReadonlyMap<string, T>;
  }

  #index<T extends KubeObject>(
    kind: ObjectKind<T>,
    keysOf: (object: T) => readonly string[],
  ): ReadonlyMap<string, readonly T[]> {
    return this.#indexes.getOrInsertComputed(kindName(kind), () => {
      const index = new Map<string, T[]>();
      for (const object of this.#objects(kind).values())
        for (const key of keysOf(object)) index.getOrInsertComputed(key, () => []).push(object);
      return index;
    }) as ReadonlyMap<string, readonly T[]>;
  }
}

export function isOfKind(
  { apiVersion, kind }: KubeObject,
  wanted: Pick<ObjectKind, "group" | "kind">,
): boolean {
  return kind === wanted.kind && apiVersion.slice(0, Math.max(0, apiVersion.indexOf("/"))) === wanted.group;
}

const lastAppliedSchema = v.object({
  metadata: v.object({ annotations: v.optional(v.record(v.string(), v.any())) }),
});

/** The stored object after an apply. It keeps its identity, its status, and the annotations that `kubectl apply` would keep. */
export function applied<T extends KubeObject & { readonly status?: unknown }>(
  manifest: T,
  live: T | undefined,
): T {
  if (live === undefined) return { ...manifest, status: undefined };
  const { annotations: present = {} } = live.metadata;
  const last = parseJson(
    present["kubectl.kubernetes.io/last-applied-configuration"] ?? "",
    lastAppliedSchema,
  );
  const kept = Object.entries(last ? present : {}).filter(
    ([name]) => last?.metadata.annotations?.[name] === undefined,
  );
  const annotations = { ...Object.fromEntries(kept), ...manifest.metadata.annotations };
  return {
    ...manifest,
    metadata: { ...live.metadata, ...manifest.metadata, annotations },
    status: live.status,
  };
}
