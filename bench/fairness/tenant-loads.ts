import type { KubeClient } from "@meridian/controller";
import type { KubeObject, ResourceType } from "@meridian/kube";
import { forEachParallel } from "@meridian/runtime";
import { gslb, ingress, service, slice, types } from "../../test/simulation/fleet/application.ts";
import { benchZone, targetOf } from "../gslb/fleet-addresses.ts";
import { ownTag, peerTag } from "../footprint/image-cluster.ts";

export const tenantNamespace = "tenant";

/** A change that a tenant makes, and the answer that shows that it is served. */
export interface TenantStep {
  readonly name: string;
  readonly apply: (client: KubeClient) => Promise<unknown>;
  readonly answer: { readonly name: string; readonly target: string | undefined };
  /** Whether `apply` changes the peer cluster instead of the measured one. */
  readonly isAtPeer?: boolean;
  /** Whether the change is only seen in a zone transfer. */
  readonly needsKey?: boolean;
}

export interface TenantLoad {
  readonly name: string;
  readonly steps: readonly TenantStep[];
  /** Whether the loss of a peer affects its answers. */
  readonly followsPeers: boolean;
  /** Whether the operator lacks the peer key, and must query the peer for each host. */
  readonly isPolled?: boolean;
  /** Whether a failover is timed until the peer's answer changes, instead of this cluster's. */
  readonly isTimedAtPeer?: boolean;
  /** Default 1. */
  readonly replicas?: 1 | 2;
}

const shared = "shared";
export const sharedPlace: Readonly<Record<"namespace" | "name", string>> = {
  namespace: tenantNamespace,
  name: shared,
};
export const hostOf = (index: number): string => `h${index}.${benchZone}`;
const counted = (count: number): string => count.toLocaleString("en-US");
export const indexes = (count: number): number[] => [...Array(count).keys()];

export function largeGslb(hosts: number): TenantLoad {
  const name = hostOf(hosts - 1);
  const rules = indexes(hosts).map((index) => ({ host: hostOf(index) }));
  const spec = { defaultBackend: { service: { name: shared, port: { name: "http" } } }, rules };
  const roundRobin = gslb(shared, { type: "roundRobin" });
  const exposing = (address: string): Record<string, string> => ({ "k8gb.io/exposed-ip-addresses": address });
  const healthSteps = gslbSteps(name, async (client) => {
    await create(client, types.ingress, { ...ingress(shared, ""), spec });
    await create(client, types.gslb, roundRobin);
  });
  const ownerSteps: readonly TenantStep[] = [
    {
      name: "another Gslb takes its hosts",
      apply: async (client) => {
        const metadata = { name: "successor", annotations: exposing("192.0.2.12") };
        await create(client, types.gslb, { ...roundRobin, metadata });
        await client.delete(types.gslb, sharedPlace);
      },
      answer: { name, target: "192.0.2.12" },
    },
    {
      name: "deleted, while the peer keeps it",
      apply: (client) => client.delete(types.gslb, { ...sharedPlace, name: "successor" }),
      answer: { name: `localtargets-${name}`, target: undefined },
    },
    {
      name: "fails at the peer, without a local Gslb",
      apply: (client) => setReady(client, sharedPlace, false),
      answer: { name, target: undefined },
      isAtPeer: true,
      needsKey: true,
    },
    {
      name: "created again",
      apply: (client) => create(client, types.gslb, roundRobin),
      answer: { name, target: targetOf(ownTag) },
    },
    {
      name: "becomes a failover with a failback delay",
      apply: (client) => {
        const annotations = { ...exposing("192.0.2.13"), "meridian/failback-delay": "1m" };
        const strategy = { type: "failover", primaryGeoTag: ownTag };
        const body = { metadata: { annotations }, spec: { strategy } };
        return client.patch(types.gslb, sharedPlace, { type: "merge", body });
      },
      answer: { name, target: "192.0.2.13" },
    },
    {
      name: "loses half of its hosts",
      apply: (client) =>
        client.patch(types.ingress, sharedPlace, {
          type: "merge",
          body: { spec: { rules: rules.slice(0, hosts / 2) } },
        }),
      answer: { name: `localtargets-${name}`, target: undefined },
    },
  ];
  const steps = [...healthSteps, ...ownerSteps];
  return { name: `One Gslb with ${counted(hosts)} hosts`, steps, followsPeers: true };
}

export function withoutKey({ name, steps, ...rest }: TenantLoad): TenantLoad {
  return {
    ...rest,
    name: `${name}, without the peer key`,
    steps: steps.filter(({ needsKey = false }) => !needsKey),
    isPolled: true,
  };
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
    metadata: { ...sharedPlace, labels: { "k8gb.io/dnstype": "local" } },
    spec: specOf("192.0.2.10"),
  };
  const steps = [
    step("created", "192.0.2.10", (client) => create(client, types.endpoint, object)),
    step("changed", "192.0.2.11", (client) =>
      client.patch(types.endpoint, sharedPlace, { type: "merge", body: { spec: specOf("192.0.2.11") } }),
    ),
    step("deleted", undefined, (client) => client.delete(types.endpoint, sharedPlace)),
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
  const createAll = async (client: KubeClient): Promise<void> => {
    await create(client, types.service, service(shared));
    await create(client, types.slice, slice(shared, true));
    await createGslbs(client);
  };
  const stepsAt = (tag: string): readonly [TenantStep, TenantStep, TenantStep] => {
    const isAtPeer = tag === peerTag;
    const step = (
      what: string,
      isReady: boolean,
      apply: TenantStep["apply"] = (client) => setReady(client, sharedPlace, isReady),
    ): TenantStep => ({
      name: isAtPeer ? `${what} at the peer` : what,
      apply,
      answer: { name, target: isReady ? targetOf(tag) : undefined },
      isAtPeer,
    });
    return [step("created", true, createAll), step("fails", false), step("recovers", true)];
  };
  // The peer's changes come while the local application is down, so that each one changes the answer.
  const [created, fails, recovers] = stepsAt(ownTag);
  return [created, fails, ...stepsAt(peerTag), recovers];
}

export function create<T extends KubeObject>(
  client: KubeClient,
  type: ResourceType,
  object: T,
): Promise<unknown> {
  return client.create(type, { ...object, metadata: { ...object.metadata, namespace: tenantNamespace } });
}
