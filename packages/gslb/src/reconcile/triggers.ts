import type { InformerHandler } from "@meridian/controller";
import { controllerOf, deepEqual, objectKey, type EndpointSlice, type KubeObject } from "@meridian/kube";
import { readyEndpoints, readyNodes } from "../decide/health.ts";
import type { SlicePart } from "../references/reference-source.ts";
import { ingressObjects, serviceObjects } from "../resources/core-kinds.ts";
import type { DnsEndpoint } from "../resources/dns-endpoint.ts";
import type { GslbStatus } from "../resources/gslb.ts";
import { readAnnotations } from "../resources/gslb-annotations.ts";
import type { ObjectKind } from "../resources/object-kind.ts";
import { isGslbReference } from "../resources/owner.ts";
import type { TaskScope } from "../tasks/task-scope.ts";
import type { ZonePublisher } from "../publish/zone-publisher.ts";
import { serviceKeyOf, type ClusterCache } from "../cache/cluster-cache.ts";
import { isUpToDate } from "../status/endpoint-object.ts";
import type { GslbController } from "./gslb-controller.ts";
import type { ObjectPair } from "../cache/optional-informers.ts";
import { sameRelevantFields } from "./relevant-fields.ts";
import type { ZoneDelegationController } from "../delegation/zone-delegation-controller.ts";

/** What changes in the cluster wake. */
export interface TriggerTargets {
  readonly tasks: TaskScope;
  readonly cache: ClusterCache;
  readonly gslbs: GslbController;
  readonly zones: Pick<ZoneDelegationController, "enqueueAll"> & {
    readonly controller: Pick<ZoneDelegationController["controller"], "enqueue">;
  };
  readonly publisher: Pick<ZonePublisher, "touch">;
}

/**
 * Wakes exactly the reconciles that a change in the cluster concerns. DNSEndpoints and statuses that we wrote come back as changes too; they are
 * told by their content and wake nobody.
 *
 * @param restoreZones puts a configured ZoneDelegation back that was deleted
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
      const isSame =
        old.metadata.generation === gslb.metadata.generation &&
        old.metadata.uid === gslb.metadata.uid &&
        readAnnotations.every(
          (name) => old.metadata.annotations?.[name] === gslb.metadata.annotations?.[name],
        ) &&
        deepEqual(old.spec, gslb.spec);
      // Another replica may have written the status, or anybody.
      const isNews = ![old.status, gslbs.latest(key)?.plan.status].some((known) =>
        tellSame(known, gslb.status),
      );
      if (!isSame || isNews) gslbs.controller.enqueue(key);
    },
    onDelete: (gslb) => gslbs.controller.enqueue(objectKey(gslb.metadata)),
  });
}

/** Whether two statuses are alike in what every CRD keeps of them. A plan takes hosts and last known addresses from there. */
function tellSame(a: GslbStatus | undefined, b: GslbStatus | undefined): boolean {
  const fields = ["servers", "loadBalancer", "serviceHealth", "healthyRecords"] as const;
  return fields.every((field) => deepEqual(a?.[field], b?.[field]));
}

function watchEndpoints({ cache, gslbs, publisher }: TriggerTargets): void {
  const wake = (object: DnsEndpoint, isGone: boolean): void => {
    const key = objectKey(object.metadata);
    publisher.touch(key);
    const gslb = cache.gslbs.lister.get(key);
    if (gslb !== undefined && (isGone || !isUpToDate(object, gslb, gslbs.latest(key)?.plan.records)))
      gslbs.controller.enqueue(key);
  };
  cache.endpoints.addHandler({
    onAdd: (object) => wake(object, false),
    onUpdate: (_old, object) => wake(object, false),
    onDelete: (object) => wake(object, true),
  });
}

/** EndpointSlices, where a change affects the readiness of their Service. */
function watchBackends({ cache, gslbs }: TriggerTargets): void {
  const wakeService = (key: string | undefined): void => {
    if (key !== undefined) for (const gslb of gslbs.index.ofService(key)) gslbs.controller.enqueue(gslb);
  };
  const wakeReaders = (slice: EndpointSlice, part: SlicePart): void => {
    for (const key of gslbs.index.ofSlices(serviceKeyOf(slice)?.[0] ?? "", part))
      gslbs.controller.enqueue(key);
  };
  const wakeSlice = (slice: EndpointSlice): void => {
    wakeService(serviceKeyOf(slice)?.[0]);
    wakeReaders(slice, "readiness");
  };
  cache.slices.addHandler({
    onAdd: (slice, { initial }) => {
      if (!initial) wakeSlice(slice);
    },
    onUpdate(old, slice) {
      if (serviceKeyOf(old)?.[0] !== serviceKeyOf(slice)?.[0]) {
        wakeSlice(old);
        wakeSlice(slice);
      }
      if (readyEndpoints(old) !== readyEndpoints(slice)) wakeService(serviceKeyOf(slice)?.[0]);
      if (!deepEqual(readyNodes(old), readyNodes(slice))) wakeReaders(slice, "nodes");
      // Every Gslb behind a proxy reads its Service, so scaling the proxy must not reconcile them all.
      if (readinessOf(old) !== readinessOf(slice)) wakeReaders(slice, "readiness");
    },
    onDelete: wakeSlice,
  });
}

function readinessOf(slice: EndpointSlice): "ready" | "unready" | "empty" {
  if (readyEndpoints(slice) > 0) return "ready";
  return (slice.endpoints ?? []).length > 0 ? "unready" : "empty";
}

function watchReferences(targets: TriggerTargets): void {
  const { cache, gslbs, zones } = targets;
  const wake = (keys: Iterable<string>): void => {
    for (const key of keys) gslbs.controller.enqueue(key);
  };
  const changed = (kind: ObjectKind, { old, now }: ObjectPair): void => {
    const isSame = old !== undefined && now !== undefined && sameRelevantFields(kind, old, now);
    const keys = new Set(gslbs.index.ofChange(kind, { ...(old && { old }), ...(now && { now }), isSame }));
    if (!isSame) for (const object of [old, now]) for (const key of gslbOwners(object)) keys.add(key);
    wake(keys);
  };
  cache.optional.onChange(changed);
  cache.optional.onState((kind) => wake(gslbs.index.ofKind(kind)));

  const handlerOf = (kind: ObjectKind): InformerHandler => ({
    onAdd: (now, { initial }) => {
      if (initial) return;
      changed(kind, { now });
      if (isOwnAddressSource(now)) zones.enqueueAll();
    },
    onUpdate(old, now) {
      changed(kind, { old, now });
      if ((isOwnAddressSource(old) || isOwnAddressSource(now)) && !sameAddresses(old, now))
        zones.enqueueAll();
    },
    onDelete(old) {
      changed(kind, { old });
      if (isOwnAddressSource(old)) zones.enqueueAll();
    },
  });
  cache.ingresses.addHandler(handlerOf(ingressObjects));
  cache.services.addHandler(handlerOf(serviceObjects));
}

function gslbOwners(object: KubeObject | undefined): readonly string[] {
  const owner = object && controllerOf(object);
  return isGslbReference(owner) ? [`${object?.metadata.namespace ?? ""}/${owner.name}`] : [];
}

/** Whether two states of an object make the same of the addresses of the own DNS server. */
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

function isOwnAddressSource(object: KubeObject): boolean {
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
