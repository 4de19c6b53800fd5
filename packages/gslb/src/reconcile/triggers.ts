import type { InformerHandler } from "@meridian/controller";
import {
  apiVersionOf,
  controllerOf,
  deepEqual,
  objectKey,
  parseObjectKey,
  type EndpointSlice,
  type KubeObject,
} from "@meridian/kube";
import { serviceKeyOf } from "../cache/cache-transforms.ts";
import type { ClusterCache } from "../cache/cluster-cache.ts";
import type { ObjectPair } from "../cache/optional-informers.ts";
import { endpointCounts, endpointSummary, readyEndpoints, readyNodes } from "../decide/health/health.ts";
import type { ZoneDelegationController } from "../delegation/zone-delegation-controller.ts";
import type { ZonePublisher } from "../publish/zone-publisher.ts";
import { ownAnnotations } from "../resources/gslb-annotations.ts";
import { legacyGslbs } from "../resources/legacy-gslb.ts";
import { ingressObjects, kindName, serviceObjects, type ObjectKind } from "../resources/object-kind.ts";
import { isGslbReference } from "../resources/owner.ts";
import { oncePerMicrotask } from "../tasks/once-per-microtask.ts";
import type { TaskScope } from "../tasks/task-scope.ts";
import type { GslbController } from "./gslb-controller.ts";
import { sameRelevantFields } from "./relevant-fields.ts";

export interface TriggerTargets {
  readonly tasks: TaskScope;
  readonly cache: ClusterCache;
  readonly gslbs: GslbController;
  readonly zones: Pick<ZoneDelegationController, "enqueueAll"> & {
    readonly controller: Pick<ZoneDelegationController["controller"], "enqueue">;
  };
  readonly publisher: Pick<ZonePublisher, "touch" | "enqueue">;
}

/**
 * Enqueues exactly the reconciles that an informer event affects. Events for the operator's own DNSEndpoint and status
 * writes are recognised by their content and trigger no reconcile.
 *
 * @param restoreZones recreates a ZoneDelegation from the settings after it was deleted
 */
export function watchCluster(targets: TriggerTargets, restoreZones: () => Promise<void>): void {
  watchGslbs(targets);
  watchEndpoints(targets);
  watchBackends(targets);
  watchReferences(targets);
  watchZones(targets, restoreZones);
}

function watchGslbs({ cache, gslbs }: TriggerTargets): void {
  cache.gslbs.addHandler({
    onAdd(gslb, { initial }) {
      if (!initial) gslbs.controller.enqueue(objectKey(gslb.metadata));
    },
    onUpdate(old, gslb) {
      const key = objectKey(gslb.metadata);
      gslbs.decoded.keep(key, { gslb });
      const isSame =
        old.metadata.generation === gslb.metadata.generation &&
        old.metadata.uid === gslb.metadata.uid &&
        deepEqual(ownAnnotations(old), ownAnnotations(gslb)) &&
        deepEqual(old.spec, gslb.spec);
      if (isSame) gslbs.stored.checkStatus(old, gslb);
      else gslbs.controller.enqueue(key);
    },
    onDelete: (gslb) => gslbs.controller.enqueue(objectKey(gslb.metadata)),
  });
}

function watchEndpoints({ cache, gslbs, publisher }: TriggerTargets): void {
  cache.endpoints.addHandler({
    // By key, because `onUpdate` would also decode the previous version.
    onKey({ key, event, initial }) {
      const gslb = cache.gslbs.lister.get(key);
      if (gslb === undefined) return publisher.enqueue(key);
      publisher.touch(key);
      const stored = event === "delete" || initial ? undefined : cache.endpoints.getOnce(key);
      if (stored === undefined) gslbs.controller.enqueue(key);
      else gslbs.stored.checkEndpoint(gslb, stored);
    },
  });
  // While the legacy Gslbs are unknown, the DNSEndpoints of deleted ones are served too.
  cache.optional.onState((kind) => {
    if (kindName(kind) !== kindName(legacyGslbs)) return;
    for (const key of cache.endpoints.lister.keys()) if (!gslbs.plans.has(key)) publisher.enqueue(key);
  });
}

/** Handles EndpointSlice changes that affect the readiness of their Service. */
function watchBackends({ cache, gslbs }: TriggerTargets): void {
  const enqueuerOf = (
    gslbsOf: (serviceKey: string) => Iterable<string>,
  ): ((slice: EndpointSlice) => void) => {
    const enqueue = oncePerMicrotask((serviceKey) => {
      for (const key of gslbsOf(serviceKey)) gslbs.enqueueUrgent(key, serviceKey);
    });
    return (slice) => serviceKeyOf(slice)?.forEach(enqueue);
  };
  // An unfinished plan may have a newer policy.
  const mayUseShare = (key: string): boolean =>
    gslbs.plans.get(key)?.plan.policy.policy?.minReady?.unit === "percent" || gslbs.slices.has(key);
  const enqueueForService = enqueuerOf((service) => gslbs.index.ofService(service));
  const enqueueForShare = enqueuerOf((service) => [...gslbs.index.ofService(service)].filter(mayUseShare));
  const enqueueForNodes = enqueuerOf((service) => gslbs.index.ofSlices(service, "nodes"));
  const enqueueForReadiness = enqueuerOf((service) => gslbs.index.ofSlices(service, "readiness"));
  const enqueueForSlice = (slice: EndpointSlice): void => {
    enqueueForService(slice);
    enqueueForReadiness(slice);
  };
  cache.slices.addHandler({
    onAdd: (slice, { initial }) => {
      if (!initial) enqueueForSlice(slice);
    },
    onUpdate(old, slice) {
      if (serviceKeyOf(old)?.[0] !== serviceKeyOf(slice)?.[0] || !deepEqual(old.ports, slice.ports)) {
        enqueueForSlice(old);
        enqueueForSlice(slice);
      }
      if (readyEndpoints(old) !== readyEndpoints(slice)) enqueueForService(slice);
      else if (!deepEqual(sizeOf(old), sizeOf(slice))) enqueueForShare(slice);
      if (!deepEqual(readyNodes(old), readyNodes(slice))) enqueueForNodes(slice);
      // Every Gslb behind a proxy reads its Service, so scaling the proxy must not reconcile them all.
      if (readinessOf(old) !== readinessOf(slice)) enqueueForReadiness(slice);
    },
    onDelete: enqueueForSlice,
  });
}

function sizeOf(slice: EndpointSlice): readonly number[] {
  const { all, terminating } = endpointCounts([endpointSummary(slice)]);
  return [all, terminating];
}

function readinessOf(slice: EndpointSlice): "ready" | "unready" | "empty" {
  if (readyEndpoints(slice) > 0) return "ready";
  return (slice.endpoints ?? []).length > 0 ? "unready" : "empty";
}

function watchReferences(targets: TriggerTargets): void {
  const { cache, gslbs, zones } = targets;
  const enqueue = (keys: Iterable<string>): void => {
    for (const key of keys) gslbs.controller.enqueue(key);
  };
  const changed = (kind: ObjectKind, { old, now }: ObjectPair): void => {
    const isSame = old !== undefined && now !== undefined && sameRelevantFields(kind, old, now);
    const keys = new Set(gslbs.index.ofChange(kind, { old, now, isSame }));
    if (!isSame) for (const object of [old, now]) for (const key of gslbOwners(object)) keys.add(key);
    // A change to a Service or a status can be a failover. An edit of a route's spec is not urgent.
    const isSameGeneration =
      !isSame &&
      old !== undefined &&
      now !== undefined &&
      old.metadata.generation === now.metadata.generation;
    if (kind !== serviceObjects && !isSameGeneration) return enqueue(keys);
    const changedKey = objectKey((now ?? old)!.metadata);
    for (const key of keys) gslbs.enqueueUrgent(key, changedKey);
  };
  cache.optional.onChange(changed);
  cache.budget?.on("change", (type, key) => {
    const old = { apiVersion: apiVersionOf(type), kind: type.kind, metadata: parseObjectKey(key) };
    changed({ ...type, versions: [type.version] }, { old });
  });
  cache.optional.onState((kind) => enqueue(gslbs.index.ofKind(kind)));

  const handlerOf = (kind: ObjectKind): InformerHandler => ({
    onAdd: (now, { initial }) => {
      if (initial) return;
      changed(kind, { now });
      if (exposesDnsServer(now)) zones.enqueueAll();
    },
    onUpdate(old, now) {
      changed(kind, { old, now });
      if ((exposesDnsServer(old) || exposesDnsServer(now)) && !sameAddresses(old, now)) zones.enqueueAll();
    },
    onDelete(old) {
      changed(kind, { old });
      if (exposesDnsServer(old)) zones.enqueueAll();
    },
  });
  cache.ingresses.addHandler(handlerOf(ingressObjects));
  cache.services.addHandler(handlerOf(serviceObjects));
}

function gslbOwners(object: KubeObject | undefined): readonly string[] {
  const owner = object && controllerOf(object);
  return isGslbReference(owner) ? [`${object?.metadata.namespace ?? ""}/${owner.name}`] : [];
}

/** Whether two versions of an object give this cluster's DNS server the same addresses. */
function sameAddresses(
  old: KubeObject & { readonly spec?: unknown; readonly status?: unknown },
  now: KubeObject & { readonly spec?: unknown; readonly status?: unknown },
): boolean {
  return (
    deepEqual(old.spec, now.spec) &&
    deepEqual(old.status, now.status) &&
    deepEqual(old.metadata.labels, now.metadata.labels)
  );
}

function exposesDnsServer(object: KubeObject): boolean {
  const labels = object.metadata.labels ?? {};
  return labels["app.kubernetes.io/name"] === "coredns" || labels["k8gb.io/ip-source"] === "true";
}

function watchZones({ tasks, cache, zones }: TriggerTargets, restoreZones: () => Promise<void>): void {
  cache.zones.addHandler({
    onAdd: (zone) => zones.controller.enqueue(zone.metadata.name ?? ""),
    onUpdate(old, zone) {
      const isSame =
        deepEqual(old.spec, zone.spec) &&
        deepEqual(old.metadata.finalizers, zone.metadata.finalizers) &&
        old.metadata.deletionTimestamp === zone.metadata.deletionTimestamp;
      if (!isSame) zones.controller.enqueue(zone.metadata.name ?? "");
    },
    onDelete(zone) {
      zones.controller.enqueue(zone.metadata.name ?? "");
      tasks.start("recreate ZoneDelegations", restoreZones);
    },
  });
}
