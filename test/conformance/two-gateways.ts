/* A cluster with a small cache budget, and a Gslb whose route has two Gateways. */

import assert from "node:assert/strict";
import type { TestContext } from "node:test";
import type { ResourceType } from "@meridian/kube";
import { ClusterFixture, foreignType } from "./cluster-fixture.ts";
import { createBackends, createProxy, hostOf, refTo } from "./routing-helpers.ts";

export interface Api {
  readonly gateway: ResourceType;
  readonly route: ResourceType;
  readonly gatewaySpec: (name: string, label?: string) => object;
  readonly routeSpec: (labels: readonly string[]) => object;
}

/** Each Gateway has a proxy of its name, and accepts only the host of its name. */
export const addresses = { left: "192.0.2.1", right: "192.0.2.2" };
export const names: readonly string[] = Object.keys(addresses);
/** Makes an object too large for the caches. Dense JSON costs more than its size. */
export const padding: string = ",".repeat(100_000);

export const apis: readonly Api[] = [
  {
    gateway: foreignType("gateway.networking.k8s.io", "v1", "Gateway"),
    route: foreignType("gateway.networking.k8s.io", "v1", "HTTPRoute"),
    gatewaySpec: (name, label = name) => ({
      listeners: [{ name, port: 80, protocol: "HTTP", hostname: hostOf(label) }],
    }),
    routeSpec: (labels) => ({
      hostnames: labels.map(hostOf),
      parentRefs: names.map((name) => ({ name })),
      rules: [{ backendRefs: [{ name: "up", port: 80 }] }],
    }),
  },
  {
    gateway: foreignType("networking.istio.io", "v1", "Gateway"),
    route: foreignType("networking.istio.io", "v1", "VirtualService"),
    gatewaySpec: (name, label = name) => ({
      selector: { proxy: name },
      servers: [{ port: { number: 80, protocol: "HTTP" }, hosts: [hostOf(label)] }],
    }),
    routeSpec: (labels) => ({
      hosts: labels.map(hostOf),
      gateways: names,
      http: [{ route: [{ destination: { host: "up" } }] }],
    }),
  },
];

export interface TwoGateways {
  readonly fixture: ClusterFixture;
  /** Makes the route `app` or Gateways too large for the caches. */
  readonly ignore: (objects: readonly string[]) => Promise<void>;
  readonly answers: (hosts?: readonly string[]) => Promise<string[]>;
}

export async function open(
  t: TestContext,
  api: Api,
  {
    labels = names,
    annotations = {},
  }: { readonly labels?: readonly string[]; readonly annotations?: Record<string, string> } = {},
): Promise<TwoGateways> {
  const fixture = await ClusterFixture.open({ MERIDIAN_BUDGET_CACHE_MIB: "1" });
  t.after(() => fixture.close());
  for (const type of [api.gateway, api.route]) await fixture.define(type);
  await createBackends(fixture);
  for (const [name, ip] of Object.entries(addresses)) {
    await createProxy(fixture, name, { ip });
    await fixture.create(api.gateway, name, { spec: api.gatewaySpec(name) });
    await fixture.patchStatus(api.gateway, name, { addresses: [{ value: ip }] });
  }
  await fixture.create(api.route, "app", { spec: api.routeSpec(labels) });
  await fixture.gslb("app", refTo(api.route, "app"), { annotations });
  await fixture.settle();
  return {
    fixture,
    ignore: async (objects: readonly string[]) => {
      const metadata = { annotations: { padding } };
      for (const name of objects)
        await fixture.patch(name === "app" ? api.route : api.gateway, name, { metadata });
      await fixture.settle(15_000);
      assert.equal(await fixture.condition("app", "ResolvedRefs"), "False KindUnreadable");
    },
    answers: async (hosts = names) => {
      await fixture.settle();
      const answers: string[] = [];
      for (const label of hosts) answers.push(await fixture.dig(hostOf(label)));
      return answers;
    },
  };
}
