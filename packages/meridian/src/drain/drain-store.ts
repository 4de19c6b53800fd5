import type { DrainScope } from "@meridian/console";
import { absentIfNotFound, type KubeClient, type RequestOptions } from "@meridian/controller";
import {
  drainLabel,
  fleetStateName,
  isDrainConfigMap,
  localDrains,
  parseClusterState,
  parseDrain,
  parseFleetState,
  type ClusterState,
  type DrainSpec,
  type StoredMembership,
} from "@meridian/gslb";
import { isSameTag } from "@meridian/gslb/decide";
import { configMapType, objectKey, type ConfigMap } from "@meridian/kube";

/** The operator's namespace in one cluster, as it was when it was read. */
export interface DrainStore {
  readonly client: KubeClient;
  readonly namespace: string;
  /** `undefined` if the operator has not written its state. */
  readonly geoTag: string | undefined;
  readonly state: StoredMembership | undefined;
  /** Absent for released versions. */
  readonly published?: ClusterState | undefined;
  /** Tells two contexts of one cluster from two clusters with one geo tag. */
  readonly stateUid: string | undefined;
  /** The drain ConfigMaps, valid or not. */
  readonly objects: readonly ConfigMap[];
}

/** The clusters that a command can write to: the playground's, or those of the given contexts. */
export interface DrainFleet {
  readonly stores: readonly DrainStore[];
  /** The geo tags of all clusters, if they are known. */
  readonly geoTags: readonly string[] | undefined;
  /** The playground clusters or contexts whose API server did not respond. */
  readonly unreachable: readonly string[];
}

/** A drain and where it is stored. */
export interface FoundDrain {
  readonly spec: DrainSpec;
  /** Such as `ConfigMap k8gb/meridian-drain-eu in cluster us`. */
  readonly place: string;
  /** The last published step of a drain that is stored elsewhere. */
  readonly share?: number | undefined;
}

/** A drain that the command can change. */
export interface StoredDrain extends FoundDrain {
  readonly store: DrainStore;
  readonly object: ConfigMap;
}

export async function readStore(
  client: KubeClient,
  namespace: string,
  request: RequestOptions,
): Promise<DrainStore> {
  const { items: objects } = await client.list<ConfigMap>(configMapType, {
    ...request,
    namespace,
    labelSelector: drainLabel,
  });
  const object = await absentIfNotFound(
    client.get<ConfigMap>(configMapType, { namespace, name: fleetStateName }, request),
  );
  const state = object && parseFleetState(object);
  const parsed = parseClusterState(object);
  const published = typeof parsed === "string" ? undefined : parsed;
  return {
    client,
    namespace,
    geoTag: state?.geoTag,
    state,
    published,
    stateUid: object?.metadata.uid,
    objects,
  };
}

export function placeOf({ geoTag }: DrainStore, object: ConfigMap): string {
  return `ConfigMap ${objectKey(object.metadata)}${geoTag === undefined ? "" : ` in cluster ${geoTag}`}`;
}

/** The valid drains in the stores, including expired ones. */
export function storedDrains({ stores }: DrainFleet): readonly StoredDrain[] {
  return stores.flatMap((store) =>
    store.objects.filter(isDrainConfigMap).flatMap((object) => {
      const { spec } = parseDrain(object);
      return spec === undefined ? [] : [{ spec, store, object, place: placeOf(store, object) }];
    }),
  );
}

/** The stored drains that are neither expired nor refused. */
export function drainsInForce(fleet: DrainFleet, now: number): readonly StoredDrain[] {
  const evaluated = fleet.stores.flatMap(({ state, objects }) =>
    state === undefined ? [] : localDrains(objects, { ...state, now }),
  );
  const refused = new Set(evaluated.flatMap(({ state, object }) => (state === "refused" ? object : [])));
  return storedDrains(fleet).filter((each) => isActive(each, now) && !refused.has(each.object));
}

/** The drains that operators have learned from clusters that are not among the stores. */
export function drainsElsewhere({ stores }: DrainFleet): readonly FoundDrain[] {
  const found = new Map<string, FoundDrain>();
  const reports = stores.flatMap(({ state }) =>
    [...(state?.reports.values() ?? [])].flatMap((peers) => [...peers]),
  );
  for (const [peer, report] of reports) {
    for (const { geoTag: cluster, hosts, until, share, from = peer } of report.drains) {
      const drain = { spec: { cluster, hosts, until }, place: `a ConfigMap in cluster ${from}` };
      if (!stores.some(({ geoTag = "" }) => isSameTag(geoTag, from)))
        found.set(JSON.stringify(drain), { ...drain, ...(share !== undefined && { share }) });
    }
  }
  return [...found.values()];
}

export function isActive({ spec: { until = Infinity } }: FoundDrain, now: number): boolean {
  return until > now;
}

/** The drains of the scope's cluster that affect one of its hosts and last beyond `now`. */
export function overlapping<T extends FoundDrain>(
  drains: readonly T[],
  { cluster, hosts }: DrainScope,
  now: number,
): readonly T[] {
  return drains.filter(
    (each) =>
      isSameTag(each.spec.cluster, cluster) &&
      isActive(each, now) &&
      (each.spec.hosts?.some((host) => hosts?.includes(host) ?? true) ?? true),
  );
}
