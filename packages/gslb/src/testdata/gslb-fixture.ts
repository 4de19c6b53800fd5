import { testApi, type TestApi } from "@meridian/controller/testing";
import {
  configMapType,
  customResourceDefinitionType,
  endpointSliceType,
  ingressType,
  serviceType,
  type KubeObject,
  type ResourceType,
} from "@meridian/kube";
import { ClusterCache } from "../cache/cluster-cache.ts";
import { watchCluster } from "../reconcile/triggers.ts";
import { GslbController } from "../reconcile/gslb-controller.ts";
import { registerInitialClaims } from "../reconcile/initial-claims.ts";
import { SnapshotBuilder } from "../reconcile/snapshot-builder.ts";
import type { AddressLookupState } from "../references/addresses/exposed-addresses.ts";
import { dnsEndpointType, gslbType, zoneDelegationType } from "../resources/resource-types.ts";
import { kindName, type ObjectKind } from "../resources/object-kind.ts";
import { TaskScope } from "../tasks/task-scope.ts";

/** The Gslb controller of a cluster without peers, on an in-memory API server. */
export interface GslbFixture extends TestApi {
  readonly gslbs: GslbController;
  readonly cache: ClusterCache;
  /** Returns and clears the keys of the Gslbs that were reconciled. */
  readonly takeReconciled: () => readonly string[];
  /** Returns and clears the hosts that were added to (`+host`) or removed from (`-host`) peer tracking. */
  readonly takeTrackingChanges: () => readonly string[];
  /** The reasons of the recorded events. */
  readonly reasons: string[];
  /** Lookup results by hostname. A hostname without an entry is pending. */
  readonly names: Map<string, AddressLookupState>;
  /** Starts the informers and the controller. Resolves when each Gslb has been reconciled once. */
  readonly start: () => Promise<void>;
  /** Installs a CRD that serves the kind in these versions. */
  readonly define: (kind: ObjectKind, ...versions: readonly string[]) => void;
  /** Deletes the kind's CRD and its objects. */
  readonly undefine: (kind: ObjectKind) => void;
  readonly close: () => Promise<void>;
}

/** Creates a fixture whose only zone is `cloud.example.com`. */
export function createGslbFixture(): GslbFixture {
  const types: ResourceType[] = [
    gslbType,
    zoneDelegationType,
    dnsEndpointType,
    customResourceDefinitionType,
    ingressType,
    serviceType,
    endpointSliceType,
    configMapType,
  ];
  const api = testApi({ types });
  const tasks = new TaskScope(api.runtime.log);
  const cache = new ClusterCache(api.runtime, { client: api.client, tasks });
  const names = new Map<string, AddressLookupState>();
  const reasons: string[] = [];
  let reconciled: string[] = [];
  const hosts = new Set<string>();
  let trackingChanges: string[] = [];
  const servedZones = () => ["cloud.example.com"];
  const gslbs = new GslbController(api.runtime, {
    client: api.client,
    cache,
    zones: servedZones,
    events: { record: (_about, { reason }) => void reasons.push(reason) },
    peers: {
      addHost(host) {
        if (!hosts.has(host)) trackingChanges.push(`+${host}`);
        hosts.add(host);
      },
      removeHost(host) {
        if (hosts.delete(host)) trackingChanges.push(`-${host}`);
      },
    },
    snapshots: new SnapshotBuilder(api.runtime.clock, {
      cache,
      zones: servedZones,
      geoTag: "eu",
      geoTags: () => ["eu"],
      exposedOverride: [],
      addressGraceSeconds: 300,
      views: { of: () => [] },
      addresses: {
        forget() {},
        reading(key, read) {
          reconciled.push(key);
          return read((name) => names.get(name) ?? { state: "pending" });
        },
      },
    }),
  });
  const definition = (kind: ObjectKind, served: readonly string[]): KubeObject =>
    ({
      apiVersion: "apiextensions.k8s.io/v1",
      kind: "CustomResourceDefinition",
      metadata: { name: kindName(kind) },
      spec: { versions: served.map((name) => ({ name, served: true, storage: false })) },
      status: { conditions: [{ type: "Established", status: "True" }] },
    }) as KubeObject;
  return {
    ...api,
    gslbs,
    cache,
    reasons,
    names,
    takeReconciled() {
      const taken = reconciled.toSorted();
      reconciled = [];
      return taken;
    },
    takeTrackingChanges() {
      const taken = trackingChanges;
      trackingChanges = [];
      return taken;
    },
    async start() {
      await api.clock.outcome(cache.start(tasks));
      await api.clock.outcome(registerInitialClaims(cache, gslbs, api.runtime.log));
      const zones = { isRelevantUpdate: () => true, enqueueAll() {}, controller: { enqueue() {} } };
      watchCluster(
        { clock: api.clock, tasks, cache, gslbs, zones, publisher: { touch() {}, enqueue() {} } },
        async () => {},
      );
      for (const gslb of cache.gslbs.lister.keys()) gslbs.controller.enqueue(gslb);
      tasks.start("gslbs", (signal) => gslbs.run(signal));
      await api.clock.advance(1000);
    },
    define(kind, ...versions) {
      for (const version of versions) types.push({ ...kind, version });
      api.truth.put(definition(kind, versions));
    },
    undefine(kind) {
      const served = types.find((type) => kindName(type) === kindName(kind));
      for (const { metadata } of served === undefined ? [] : api.truth.list(served))
        api.truth.remove(served!, { name: metadata.name ?? "", namespace: metadata.namespace ?? "" });
      const others = types.filter((type) => kindName(type) !== kindName(kind));
      types.splice(0, types.length, ...others);
      api.truth.remove(customResourceDefinitionType, { name: kindName(kind) });
    },
    close: () => api.clock.outcome(tasks.close()),
  };
}
