import { gslb, ingress, types } from "../../test/simulation/fleet/application.ts";
import type { KubeClient } from "@meridian/controller";
import { benchZone } from "../gslb/fleet-addresses.ts";
import { backend, createBackend, createGslb, createRules, loadOf, pathTo, repeated } from "./load-steps.ts";
import {
  create,
  hostOf,
  indexes,
  tenantNamespace,
  type TenantLoad,
  type TenantStep,
} from "./tenant-loads.ts";

const addressesAnnotation = "k8gb.io/exposed-ip-addresses";

/**
 * Gslbs that fill the namespace's budget, and then unused objects that fill its share of the informer caches. Served hosts
 * enlarge that share, and these leave most of it free because their Services do not exist.
 *
 * @param scale 1,000 fills the budget under 256 MiB
 */
export function fullBudgetLoads(scale: number): readonly TenantLoad[] {
  const fillCaches = repeated(0.6 * scale, (client, index) => {
    const metadata = { name: `unused-${index}`, annotations: { padding: "x".repeat(200 * scale) } };
    return create(client, types.ingress, { ...ingress(backend.name, hostOf(index)), metadata });
  });
  const manyServices = loadOf("A full budget of Services", {
    "Gslbs name them": repeated(10, (client, gslb) => {
      const rules = indexes(20).map((host) => ({
        host: hostOf(20 * gslb + host),
        http: {
          paths: indexes(Math.ceil(0.4 * scale)).map((path) => pathTo(`s${gslb}-${host}-${path}`, 80)),
        },
      }));
      return createRules(client, `many-${gslb}`, rules);
    }),
    "large unused Ingresses": fillCaches,
  });
  const manyGslbs = loadOf("A full budget of Gslbs", {
    created: repeated(4.3 * scale, (client, index) => createGslb(client, `app-${index}`, `s${index}`)),
    "large unused Ingresses": fillCaches,
  });
  const manyAddresses = loadOf("A full budget of addresses", {
    "Gslbs answer with them": async (client) => {
      const addresses = indexes(100).map((index) => `fd12:3456:789a:bcde:1234:5678:9abc:${1000 + index}`);
      await createBackend(client);
      await repeated(scale / 100, (_, index) => {
        const hosts = indexes(250).map((host) => hostOf(250 * index + host));
        return createEmbedding(client, `app-${index}`, { hosts, addresses });
      })(client);
    },
    "large unused Ingresses": fillCaches,
  });
  return [manyServices, manyGslbs, manyAddresses, growingGslbs(scale)];
}

/** Served Gslbs that together grow far past the caches. Each step ends once the last of them has a new address. */
function growingGslbs(scale: number): TenantLoad {
  const forEach = (change: (client: KubeClient, name: string, host: string) => Promise<unknown>) =>
    repeated(scale / 20, (client, index) => change(client, `app-${index}`, hostOf(index)));
  const step = (name: string, target: string, bodyFor: (host: string) => object): TenantStep => ({
    name,
    apply: forEach(async (client, name, host) => {
      const exposing = { metadata: { annotations: { [addressesAnnotation]: target } } };
      for (const body of [bodyFor(host), exposing])
        await client.patch(types.gslb, { namespace: tenantNamespace, name }, { type: "merge", body });
    }),
    answer: { name: hostOf(Math.ceil(scale / 20) - 1), target },
  });
  const created: TenantStep = {
    name: "created",
    apply: async (client) => {
      await createBackend(client);
      const addresses = ["192.0.2.10"];
      await forEach((_, name, host) => createEmbedding(client, name, { hosts: [host], addresses }))(client);
    },
    answer: { name: hostOf(0), target: "192.0.2.10" },
  };
  const paths = indexes(5 * scale).map((index) => ({ ...pathTo(backend.name, 80), path: `/${index}` }));
  const padding = "x".repeat(250 * scale);
  const steps: readonly TenantStep[] = [
    created,
    step("get large annotations", "192.0.2.11", () => ({
      metadata: { annotations: { padding } },
    })),
    {
      name: "more are created with large annotations",
      apply: repeated(0.6 * scale, async (client, index) => {
        const name = `padded-${index}`;
        await create(client, types.ingress, {
          ...ingress(backend.name, `${name}.${benchZone}`),
          metadata: { name },
        });
        await create(client, types.gslb, {
          ...gslb(name, { type: "roundRobin" }),
          metadata: { name, annotations: { padding, [addressesAnnotation]: "192.0.2.13" } },
        });
      }),
      answer: { name: `padded-${Math.ceil(0.6 * scale) - 1}.${benchZone}`, target: "192.0.2.13" },
    },
    step("get many paths", "192.0.2.12", (host) => ({
      spec: { ingress: { rules: [{ host, http: { paths } }] } },
    })),
  ];
  return { name: "Served Gslbs that outgrow the caches", steps, followsPeers: false };
}

function createEmbedding(
  client: KubeClient,
  name: string,
  { hosts, addresses }: Readonly<Record<"hosts" | "addresses", readonly string[]>>,
): Promise<unknown> {
  const rules = hosts.map((host) => ({ host, http: { paths: [pathTo(backend.name, 80)] } }));
  return create(client, types.gslb, {
    ...gslb(name, { type: "roundRobin" }),
    metadata: { name, annotations: { [addressesAnnotation]: addresses.join() } },
    spec: { strategy: { type: "roundRobin" }, ingress: { rules } },
  });
}
