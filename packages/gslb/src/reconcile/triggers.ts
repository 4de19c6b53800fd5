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
import type { Clock } from "@meridian/runtime";
import { serviceKeyOf } from "../cache/cache-transforms.ts";
import type { ClusterCache } from "../cache/cluster-cache.ts";
import type { ObjectPair } from "../cache/optional-informers.ts";
import { endpointCounts, endpointSummary, readyEndpoints, readyNodes } from "../decide/health/health.ts";
import type { ZoneDelegationController } from "../delegation/zone-delegation-controller.ts";
import type { ZonePublisher } from "../publish/zone-publisher.ts";
import { ownAnnotations } from "../resources/gslb-annotations.ts";
import type { Gslb } from "../resources/gslb.ts";
import { legacyGslbs } from "../resources/legacy-gslb.ts";
import { ingressObjects, kindName, serviceObjects, type ObjectKind } from "../resources/object-kind.ts";
import { isGslbReference } from "../resources/owner.ts";
import { isTrimmed } from "../resources/trimmed-gslb.ts";
import { namespaceOf } from "../tasks/namespace-of.ts";
import type { TaskScope } from "../tasks/task-scope.ts";
import { FanOut } from "./fan-out.ts";
import type { GslbController } from "./gslb-controller.ts";
import { sameRelevantFields } from "./relevant-fields.ts";

/** If an object has more readers, they do not count as claimants, because they would displace the likely ones. */
const claimingReadersMax = 16;

export interface TriggerTargets {
  readonly clock: Pick<Clock, "after">;
  readonly tasks: TaskScope;
  readonly cache: ClusterCache;
  readonly gslbs: GslbController;
  readonly zones: Pick<ZoneDelegationController, "enqueueAll" | "isRelevantUpdate"> & {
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
  // Throttled, because any namespace can make all Gslbs read its Service, by giving it the address of their proxy.
  const urgent = new FanOut((key, namespace) => targets.gslbs.enqueueUrgent(key, namespace), targets.clock);
  watchBackends(targets, urgent);
  watchReferences(targets, urgent);
  watchZones(targets, restoreZones);
}

/** Calls `changed` for every change after the initial list, including those that the informer merges. */
function onEveryChange<T>(changed: (old: T | undefined, now: T | undefined) => void): InformerHandler<T> {
  return {
    onAdd: (now, { initial }) => (initial ? undefined : changed(undefined, now)),
    onUpdate: changed,
    onDelete: (old) => changed(old, undefined),
    onMerge: ({ old, object }) => changed(old, object),
  };
}

function watchGslbs({ cache, gslbs }: TriggerTargets): void {
  const changed = (old: Gslb | undefined, gslb: Gslb | undefined): void => {
    const key = objectKey((gslb ?? old)!.metadata);
    if (gslb !== undefined && old?.metadata.generation !== gslb.metadata.generation) gslbs.addClaimant(key);
    if (old === undefined || gslb === undefined) return gslbs.controller.enqueue(key);
    gslbs.decoded.keep(key, { gslb });
    // A new primary or a drain annotation is a manual failover.
    if (!deepEqual([old.spec?.strategy, ownAnnotations(old)], [gslb.spec?.strategy, ownAnnotations(gslb)]))
      return gslbs.enqueueUrgent(key);
    const isSame =
      old.metadata.generation === gslb.metadata.generation &&
      old.metadata.uid === gslb.metadata.uid &&
      deepEqual(old.spec, gslb.spec) &&
      deepEqual(unboundedMetadata(old), unboundedMetadata(gslb));
    if (isSame) gslbs.stored.checkStatus(old, gslb);
    else gslbs.enqueueEdited(key);
  };
  // By key, because `onMerge` cannot decode a large status in slices.
  cache.gslbs.addHandler({
    ...onEveryChange(changed),
    onMerge({ key }) {
      gslbs.addClaimant(key);
      gslbs.controller.enqueue(key);
    },
  });
}

/** A plan holds its Gslb's metadata, but the budget counts only the cached version. So a plan is replaced when a large part may shrink. */
function unboundedMetadata(gslb: Gslb): unknown {
  return [gslb.metadata.finalizers, gslb.metadata.ownerReferences, isTrimmed(gslb, "metadata")];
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
    // `onKey` is not called for an add and a delete that cancel each other.
    onMerge({ key }) {
      if (cache.endpoints.lister.has(key)) return;
      publisher.enqueue(key);
      if (gslbs.plans.has(key)) gslbs.controller.enqueue(key);
    },
  });
  // While the legacy Gslbs are unknown, the DNSEndpoints of deleted ones are served too.
  cache.optional.onState((kind) => {
    if (kindName(kind) !== kindName(legacyGslbs)) return;
    for (const key of cache.endpoints.lister.keys()) if (!gslbs.plans.has(key)) publisher.enqueue(key);
  });
}

/** Handles EndpointSlice changes that affect the readiness of their Service. */
function watchBackends({ cache, gslbs }: TriggerTargets, urgent: FanOut): void {
  const { index } = gslbs;
  const byShare = new FanOut((key, namespace) => {
    // An unfinished plan may have a newer policy.
    if (gslbs.plans.get(key)?.plan.policy.policy?.minReady?.unit === "percent" || gslbs.slices.has(key))
      gslbs.enqueueUrgent(key, namespace);
  });
  const serviceOf = (slice: EndpointSlice | undefined): string | undefined =>
    slice && serviceKeyOf(slice)?.[0];
  const replanReaders = (service: string): void =>
    urgent.add([index.ofService(service), ...index.ofSlices(service, "readiness")], namespaceOf(service));
  const changed = (old: EndpointSlice | undefined, slice: EndpointSlice | undefined): void => {
    const { namespace = "" } = (slice ?? old)!.metadata;
    const service = serviceOf(slice);
    if (serviceOf(old) !== service || !deepEqual(old?.ports, slice?.ports))
      for (const each of [serviceOf(old), service]) if (each !== undefined) replanReaders(each);
    if (old === undefined || slice === undefined || service === undefined) return;
    if (readyEndpoints(old) !== readyEndpoints(slice)) urgent.add([index.ofService(service)], namespace);
    else if (!deepEqual(sizeOf(old), sizeOf(slice))) byShare.add([index.ofService(service)], namespace);
    if (!deepEqual(readyNodes(old), readyNodes(slice)))
      urgent.add(index.ofSlices(service, "nodes"), namespace);
    // Every Gslb behind a proxy reads its Service, so scaling the proxy must not reconcile them all.
    if (readinessOf(old) !== readinessOf(slice)) urgent.add(index.ofSlices(service, "readiness"), namespace);
  };
  cache.slices.addHandler(onEveryChange(changed));
  cache.budget?.on("slices", (service, isScaling) =>
    isScaling ? urgent.add([index.ofService(service)], namespaceOf(service)) : replanReaders(service),
  );
}

function sizeOf(slice: EndpointSlice): readonly number[] {
  const { all, terminating } = endpointCounts([endpointSummary(slice)]);
  return [all, terminating];
}

function readinessOf(slice: EndpointSlice): "ready" | "unready" | "empty" {
  if (readyEndpoints(slice) > 0) return "ready";
  return (slice.endpoints ?? []).length > 0 ? "unready" : "empty";
}

function watchReferences({ cache, gslbs, zones }: TriggerTargets, urgent: FanOut): void {
  const enqueue = (keys: Iterable<string>): void => {
    for (const key of keys) gslbs.controller.enqueue(key);
  };
  const created = new FanOut((key) => gslbs.controller.enqueue(key));
  const edited = new FanOut((key) => gslbs.enqueueEdited(key));
  const changed = (kind: ObjectKind, { old, now }: ObjectPair): void => {
    const isSame = old !== undefined && now !== undefined && sameRelevantFields(kind, old, now);
    const owners = new Set(isSame ? [] : [old, now].flatMap(gslbOwners));
    const readers = [...gslbs.index.ofChange(kind, { old, now, isSame }), owners];
    for (const group of readers)
      if (now !== undefined && group.size <= claimingReadersMax)
        for (const key of group) gslbs.addClaimant(key);
    // A change to a Service or a status can be a failover, and so can a deletion.
    const isStatusChange =
      !isSame && old !== undefined && old.metadata.generation === now?.metadata.generation;
    const ordinary = old === undefined ? created : edited;
    const fanOut = kind === serviceObjects || isStatusChange || now === undefined ? urgent : ordinary;
    fanOut.add(readers, (now ?? old)?.metadata.namespace ?? "");
  };
  cache.optional.onChange(changed);
  cache.budget?.on("change", (type, key) => {
    const old = { apiVersion: apiVersionOf(type), kind: type.kind, metadata: parseObjectKey(key) };
    changed(type === cache.services.type ? serviceObjects : { ...type, versions: [type.version] }, { old });
  });
  cache.optional.onState((kind) => enqueue(gslbs.index.ofKind(kind)));

  const handlerOf = (kind: ObjectKind): InformerHandler =>
    onEveryChange((old, now) => {
      changed(kind, { old, now });
      if ([old, now].some(exposesDnsServer) && !(old && now && sameAddresses(old, now))) zones.enqueueAll();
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

function exposesDnsServer(object: KubeObject | undefined): boolean {
  const labels = object?.metadata.labels ?? {};
  return labels["app.kubernetes.io/name"] === "coredns" || labels["k8gb.io/ip-source"] === "true";
}

function watchZones({ tasks, cache, zones }: TriggerTargets, restoreZones: () => Promise<void>): void {
  cache.zones.addHandler({
    onAdd: (zone) => zones.controller.enqueue(zone.metadata.name ?? ""),
    onUpdate(old, zone) {
      if (zones.isRelevantUpdate(old, zone)) zones.controller.enqueue(zone.metadata.name ?? "");
    },
    onMerge: ({ key }) => zones.controller.enqueue(key),
    onDelete(zone) {
      zones.controller.enqueue(zone.metadata.name ?? "");
      tasks.start("recreate ZoneDelegations", restoreZones);
    },
  });
}
