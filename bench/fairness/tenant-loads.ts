import type { KubeClient } from "@meridian/controller";
import type { KubeObject, ResourceType } from "@meridian/kube";
import { forEachParallel } from "@meridian/runtime";
import { gslb, ingress, service, slice, types } from "../../test/simulation/fleet/application.ts";
import { benchZone, targetOf } from "../gslb/fleet-addresses.ts";
import { ownTag } from "../footprint/footprint-fleet.ts";

export const tenantNamespace = "tenant";

/** A change that a tenant makes, and the answer that shows that it is served. */
export interface TenantStep {
  readonly name: string;
  readonly apply: (client: KubeClient) => Promise<unknown>;
  readonly answer: { readonly name: string; readonly target: string | undefined };
}

export interface TenantLoad {
  readonly name: string;
  readonly steps: readonly TenantStep[];
  /** Whether the loss of a peer affects its answers. */
  readonly followsPeers: boolean;
}

const shared = "shared";
const hostOf = (index: number): string => `h${index}.${benchZone}`;
const counted = (count: number): string => count.toLocaleString("en-US");
const indexes = (count: number): number[] => [...Array(count).keys()];

export function largeGslb(hosts: number): TenantLoad {
  const spec = {
    defaultBackend: { service: { name: shared, port: { name: "http" } } },
    rules: indexes(hosts).map((index) => ({ host: hostOf(index) })),
  };
  const steps = gslbSteps(hostOf(hosts - 1), async (client) => {
    await create(client, types.ingress, { ...ingress(shared, ""), spec });
    await create(client, types.gslb, gslb(shared, { type: "roundRobin" }));
  });
  const handover: TenantStep = {
    name: "another Gslb takes its hosts",
    apply: async (client) => {
      const metadata = { name: "successor", annotations: { "k8gb.io/exposed-ip-addresses": "192.0.2.12" } };
      await create(client, types.gslb, { ...gslb(shared, { type: "roundRobin" }), metadata });
      await client.delete(types.gslb, { namespace: tenantNamespace, name: shared });
    },
    answer: { name: hostOf(hosts - 1), target: "192.0.2.12" },
  };
  return { name: `One Gslb with ${counted(hosts)} hosts`, steps: [...steps, handover], followsPeers: true };
}

export function gslbsByLabel(count: number): TenantLoad {
  const steps = gslbSteps(hostOf(count - 1), (client) =>
    forEachParallel(indexes(count), 8, async (index) => {
      const name = `app-${index}`;
      const matchLabels = { app: name };
      const resourceRef = { apiVersion: "networking.k8s.io/v1", kind: "Ingress", matchLabels };
      const metadata = { name, labels: matchLabels };
      await create(client, types.ingress, { ...ingress(shared, hostOf(index)), metadata });
      const { spec, ...rest } = gslb(name, { type: "roundRobin" });
      await create(client, types.gslb, { ...rest, spec: { ...spec, resourceRef } });
    }),
  );
  return { name: `${counted(count)} Gslbs that select Ingresses by label`, steps, followsPeers: true };
}

export function largeEndpoint(names: number): TenantLoad {
  const place = { namespace: tenantNamespace, name: shared };
  const specOf = (target: string): object => ({
    endpoints: indexes(names).map((index) => ({
      dnsName: hostOf(index),
      recordType: "A",
      targets: [target],
    })),
  });
  const step = (name: string, target: string | undefined, apply: TenantStep["apply"]): TenantStep => ({
    name,
    apply,
    answer: { name: hostOf(names - 1), target },
  });
  const object = {
    apiVersion: "externaldns.k8s.io/v1alpha1",
    kind: "DNSEndpoint",
    metadata: { ...place, labels: { "k8gb.io/dnstype": "local" } },
    spec: specOf("192.0.2.10"),
  };
  const steps = [
    step("created", "192.0.2.10", (client) => create(client, types.endpoint, object)),
    step("changed", "192.0.2.11", (client) =>
      client.patch(types.endpoint, place, { type: "merge", body: { spec: specOf("192.0.2.11") } }),
    ),
    step("deleted", undefined, (client) => client.delete(types.endpoint, place)),
  ];
  return { name: `One DNSEndpoint with ${counted(names)} names`, steps, followsPeers: false };
}

export function setReady(
  client: KubeClient,
  place: { readonly namespace: string; readonly name: string },
  isReady: boolean,
): Promise<unknown> {
  const { endpoints } = slice(place.name, isReady);
  return client.patch(types.slice, place, { type: "merge", body: { endpoints } });
}

/** All hosts share one Service, so that one write changes the health of all. */
function gslbSteps(name: string, createGslbs: TenantStep["apply"]): readonly TenantStep[] {
  const place = { namespace: tenantNamespace, name: shared };
  const healthy = { name, target: targetOf(ownTag) };
  const createAll = async (client: KubeClient): Promise<void> => {
    await create(client, types.service, service(shared));
    await create(client, types.slice, slice(shared, true));
    await createGslbs(client);
  };
  return [
    { name: "created", apply: createAll, answer: healthy },
    { name: "fails", apply: (client) => setReady(client, place, false), answer: { name, target: undefined } },
    { name: "recovers", apply: (client) => setReady(client, place, true), answer: healthy },
  ];
}

function create<T extends KubeObject>(client: KubeClient, type: ResourceType, object: T): Promise<unknown> {
  return client.create(type, { ...object, metadata: { ...object.metadata, namespace: tenantNamespace } });
}
