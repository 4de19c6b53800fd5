import assert from "node:assert/strict";
import { test } from "node:test";
import { dnsEndpointType, gslbType } from "@meridian/gslb";
import { ingressType, type KubeObject, type ResourceType } from "@meridian/kube";
import { createBackend } from "../testdata/demo-objects.ts";
import { openSingleCluster } from "../testdata/single-cluster.ts";

const zone = "cloud.example.com";
const ref = { namespace: "demo", name: "app" };
const longMap = (prefix: string) =>
  Object.fromEntries(Array.from({ length: 5_001 }, (_, index) => [`${prefix}${index}`, ""]));

function embedding(labels: readonly string[]) {
  const backend = { service: { name: "app", port: { number: 80 } } };
  const http = { paths: [{ path: "/", pathType: "Prefix", backend }] };
  return { ingress: { rules: labels.map((label) => ({ host: `${label}.${zone}`, http })) } };
}

/** One cluster under a memory limit, with a Gslb that embeds an Ingress for `a` and `b`. */
async function open() {
  const { fleet, cluster } = await openSingleCluster({ MERIDIAN_BUDGET_CACHE_MIB: "100" });
  await fleet.complete(createBackend(cluster().client, "app"));
  await fleet.complete(
    cluster().client.create<KubeObject & { spec: object }>(gslbType, {
      apiVersion: "k8gb.io/v1beta1",
      kind: "Gslb",
      metadata: { ...ref, annotations: { "k8gb.io/exposed-ip-addresses": "192.0.2.1" } },
      spec: { strategy: { type: "roundRobin" }, ...embedding(["a", "b"]) },
    }),
  );
  await fleet.pass(15_000);
  return {
    fleet,
    get: (type: ResourceType) => fleet.complete(cluster().client.get(type, ref)),
    patch: async (type: ResourceType, body: object) => {
      await fleet.complete(cluster().client.patch(type, ref, { type: "merge", body }));
      await fleet.pass(15_000);
    },
    served: () =>
      ["a", "b"].filter((label) =>
        cluster()
          .authority.zone(zone)!
          .recordSetsOf(`${label}.${zone}`)
          .some(({ data }) => data.length > 0),
      ),
  };
}

for (const type of [ingressType, dnsEndpointType])
  test(`a removed host is withdrawn although its ${type.kind} has long maps, without a lost entry or a write loop`, async () => {
    const { fleet, get, patch, served } = await open();
    await patch(type, { metadata: { labels: longMap("a"), annotations: longMap("a") } });
    const before = (await get(type)).metadata;
    assert.deepEqual(served(), ["a", "b"]);
    await patch(gslbType, { spec: embedding(["a"]) });
    assert.deepEqual(served(), ["a"]);
    const after = (await get(type)).metadata;
    assert.deepEqual([after.labels, after.annotations], [before.labels, before.annotations]);
    await fleet.complete((await fleet.restart("eu")).ready);
    assert.deepEqual(served(), ["a"]);
    await fleet.pass(120_000);
    assert.deepEqual([served(), (await get(type)).metadata.resourceVersion], [["a"], after.resourceVersion]);
  });

for (const prefix of ["k8gb.io/a", "meridian/a"])
  test(`annotations that start with ${prefix} do not displace a policy annotation`, async () => {
    const { patch, served } = await open();
    await patch(gslbType, { metadata: { annotations: { ...longMap("a"), ...longMap(prefix) } } });
    assert.deepEqual(served(), ["a", "b"]);
    await patch(gslbType, { metadata: { annotations: { "meridian/only-clusters": "us" } } });
    assert.deepEqual(served(), []);
  });
