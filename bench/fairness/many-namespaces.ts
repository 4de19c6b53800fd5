import { setTimeout as sleep } from "node:timers/promises";
import type { KubeClient } from "@meridian/controller";
import { gslb, ingress, service, slice, types } from "../../test/simulation/fleet/application.ts";
import { ownTag } from "../footprint/image-cluster.ts";
import { benchZone, targetOf } from "../gslb/fleet-addresses.ts";
import { createGslb, createRecords, loadOf, repeated } from "./load-steps.ts";
import { create, indexes, tenantNamespace, type TenantLoad } from "./tenant-loads.ts";

/** Longer than the operator waits before it divides the cache budget again. */
const cacheSettleMs = 6_000;

/**
 * Changes whose cost could grow with the objects of all other namespaces.
 *
 * @param scale 1,000 gives the sizes that the documentation states
 */
export function besideManyNamespaces(scale: number): TenantLoad {
  const placeOf = (name: string): { namespace: string; name: string } => ({
    namespace: tenantNamespace,
    name,
  });
  return loadOf("Beside many namespaces", {
    "the namespaces are created": repeated(2 * scale, createTeam),
    "a Service takes their proxy's address": (client) => createProxyLookalike(client, 0),
    "that Service gets EndpointSlices": repeated(scale, (client, index) => {
      const { metadata, ...rest } = slice("lookalike-0", true);
      return create(client, types.slice, { ...rest, metadata: { ...metadata, name: `part-${index}` } });
    }),
    "Gslbs are created beside a wildcard": async (client) => {
      await createRecords(client, "wildcard", { names: [`*.tenant.${benchZone}`], recordType: "TXT" });
      await repeated(scale / 5, (_, index) => createGslb(client, `app-${index}`))(client);
    },
    "DNSEndpoints for one name": repeated(3 * scale, (client, index) =>
      createRecords(client, `same-${index}`, { names: [`same.${benchZone}`] }),
    ),
    "more Services take that address": repeated(scale, (client, index) =>
      createProxyLookalike(client, index + 1),
    ),
    "EndpointSlices overflow the cache": repeated(4 * scale, (client, index) => {
      const ports = indexes(100).map((at) => ({ name: `p${at}`, port: at + 1 }));
      return create(client, types.slice, { ...slice(`unused-${index}`, true), ports });
    }),
    "ignored EndpointSlices return": async (client) => {
      await repeated(scale / 5, (_, index) => client.delete(types.slice, placeOf(`unused-${index}`)))(client);
      await sleep(cacheSettleMs);
    },
  });
}

/** A namespace with one small application. */
async function createTeam(client: KubeClient, index: number): Promise<void> {
  const namespace = `team-${index}`;
  await client.create(types.namespace, {
    apiVersion: "v1",
    kind: "Namespace",
    metadata: { name: namespace },
  });
  for (const [type, object] of [
    [types.service, service("app")],
    [types.slice, slice("app", true)],
    [types.ingress, ingress("app", `${namespace}.${benchZone}`)],
    [types.gslb, gslb("app", { type: "roundRobin" })],
  ] as const)
    await client.create(type, { ...object, metadata: { ...object.metadata, namespace } });
}

/** Every Gslb reads the Services that have its address. */
function createProxyLookalike(client: KubeClient, index: number): Promise<unknown> {
  const spec = { externalIPs: [targetOf(ownTag)], ports: [{ name: "http", port: 80 }] };
  return create(client, types.service, { ...service(`lookalike-${index}`), spec });
}
