import type { KubeClient } from "@meridian/controller";
import { forEachParallel } from "@meridian/runtime";
import { gslb, ingress, service, slice, types } from "../../test/simulation/fleet/application.ts";
import { benchZone } from "../gslb/fleet-addresses.ts";
import { create, indexes, tenantNamespace, type TenantLoad, type TenantStep } from "./tenant-loads.ts";

type Change = TenantStep["apply"];

const target = "192.0.2.10";
/** The Service of the tenant's small Gslbs. */
export const backend: { readonly namespace: string; readonly name: string } = {
  namespace: tenantNamespace,
  name: "backend",
};

/** Not all of these changes show in DNS, so each ends with a record in the tenant's oldest DNSEndpoint, which is never refused. */
export function loadOf(name: string, changes: Readonly<Record<string, Change>>): TenantLoad {
  const steps = Object.entries(changes).map(([step, change], index): TenantStep => {
    const dnsName = `step-${index}.${benchZone}`;
    const marker = { namespace: tenantNamespace, name: "a-marker" };
    const body = { spec: { endpoints: [{ dnsName, recordType: "A", targets: [target] }] } };
    return {
      name: step,
      apply: async (client) => {
        if (index === 0) await createRecords(client, marker.name, { names: [] });
        await change(client);
        await client.patch(types.endpoint, marker, { type: "merge", body });
      },
      answer: { name: dnsName, target },
    };
  });
  return { name, steps, followsPeers: false };
}

export function repeated(
  count: number,
  change: (client: KubeClient, index: number) => Promise<unknown>,
): Change {
  return (client) =>
    forEachParallel(indexes(Math.ceil(count)), 2, async (index) => {
      await change(client, index);
    });
}

interface Records {
  readonly names: readonly string[];
  readonly recordType?: string;
  readonly targets?: readonly string[];
}

export function createRecords(
  client: KubeClient,
  name: string,
  { names, recordType = "A", targets = [target] }: Records,
): Promise<unknown> {
  return create(client, types.endpoint, {
    apiVersion: "externaldns.k8s.io/v1alpha1",
    kind: "DNSEndpoint",
    metadata: { name, labels: { "k8gb.io/dnstype": "local" } },
    spec: { endpoints: names.map((dnsName) => ({ dnsName, recordType, targets })) },
  });
}

export async function createBackend(client: KubeClient): Promise<void> {
  await create(client, types.service, service(backend.name));
  await create(client, types.slice, slice(backend.name, true));
}

export async function createGslb(
  client: KubeClient,
  name: string,
  serviceName: string = backend.name,
): Promise<void> {
  await create(client, types.ingress, {
    ...ingress(serviceName, `tenant-${name}.${benchZone}`),
    metadata: { name },
  });
  await create(client, types.gslb, gslb(name, { type: "roundRobin" }));
}

export async function createRules(client: KubeClient, name: string, rules: readonly object[]): Promise<void> {
  await create(client, types.ingress, { ...ingress(name, ""), spec: { rules } });
  await create(client, types.gslb, gslb(name, { type: "roundRobin" }));
}

export function pathTo(name: string, number: number): object {
  return { path: "/", pathType: "Prefix", backend: { service: { name, port: { number } } } };
}
