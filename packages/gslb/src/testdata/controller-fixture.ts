import { notFound, type KubeObject } from "@meridian/kube";
import type { Runtime } from "@meridian/runtime";
import { GslbAdmission } from "../budget/gslb-admission.ts";
import { embeddedIngress } from "../resources/embedded-ingress.ts";
import type { Gslb } from "../resources/gslb.ts";
import type { GslbControllerOptions } from "../reconcile/gslb-controller-options.ts";
import { GslbController } from "../reconcile/gslb-controller.ts";
import { SnapshotBuilder, type SnapshotSources } from "../reconcile/snapshot-builder.ts";

export const echo = async <T extends KubeObject>(_type: unknown, object: T): Promise<T> => object;

/** A controller with one Gslb and no peers. */
export function controllerFixture(
  runtime: Runtime,
  parts: {
    readonly cached: (key: string) => Gslb;
    readonly keys?: readonly string[];
    readonly updateStatus: GslbControllerOptions["client"]["updateStatus"];
    readonly onPlan: () => void;
    readonly onDecide?: (host: string) => void;
    readonly onEvent?: (reason: string) => void;
    readonly onRead?: (key: string) => void;
    readonly onRemoveHost?: () => void;
    readonly admission?: GslbAdmission;
  },
): GslbController {
  const cache: GslbControllerOptions["cache"] & SnapshotSources["cache"] = {
    gslbs: { lister: { get: parts.cached, keys: () => (parts.keys ?? []).values() } },
    endpoints: { lister: { get: () => undefined } },
    ingresses: { lister: { get: () => undefined } },
    state: () => ({ is: "complete" }),
    get: ({ kind }, key) => {
      parts.onRead?.(key);
      return (kind === "Ingress" ? embeddedIngress(parts.cached(key)) : undefined) as never;
    },
    matching: () => [],
    slicesOf: () => [],
    sliceSummaries: () => [],
    exposedServices: () => [],
    backend: () => ({ state: "healthy", readyEndpoints: 1 }),
  };
  const zones = () => ["cloud.example.com"];
  return new GslbController(runtime, {
    client: {
      create: echo,
      update: echo,
      updateStatus: parts.updateStatus,
      get: async (type, { name }) => {
        throw notFound(type, name);
      },
    },
    cache,
    zones,
    peers: { addHost() {}, removeHost: () => parts.onRemoveHost?.() },
    admission: parts.admission,
    events: { record: (_about, { reason }) => parts.onEvent?.(reason) },
    snapshots: new SnapshotBuilder(runtime.clock, {
      cache,
      zones,
      views: {
        of: (host) => {
          parts.onDecide?.(host);
          return [];
        },
      },
      addresses: {
        forget() {},
        reading: (_key, read) => {
          parts.onPlan();
          return read(() => ({ state: "pending" }));
        },
      },
      geoTag: "eu",
      geoTags: () => ["eu"],
      exposedOverride: ["192.0.2.1"],
      addressGraceSeconds: 300,
    }),
  });
}

export const gslbOf = (key: string): Gslb => ({
  apiVersion: "k8gb.io/v1beta1",
  kind: "Gslb",
  metadata: { namespace: key.split("/")[0]!, name: key.split("/")[1]!, uid: key },
  spec: {
    strategy: { type: "roundRobin" },
    ingress: { rules: [{ host: hostOf(key), http: { paths: [] } }] },
  },
});
export const hostOf = (key: string): string => `${key.split("/")[1]}.cloud.example.com`;

export function gslbWith(key: string, length: number): Gslb {
  const [namespace = "", name = ""] = key.split("/");
  const rules = Array.from({ length }, (_, at) => ({ host: `h${at}.${hostOf(key)}`, http: { paths: [] } }));
  const spec = { strategy: { type: "roundRobin" }, ingress: { rules } };
  return { apiVersion: "k8gb.io/v1beta1", kind: "Gslb", metadata: { namespace, name, uid: key }, spec };
}
