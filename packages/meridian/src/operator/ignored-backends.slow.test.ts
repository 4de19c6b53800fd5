import assert from "node:assert/strict";
import { test } from "node:test";
import { gslbType, type Gslb } from "@meridian/gslb";
import {
  endpointSliceType,
  findCondition,
  ingressType,
  serviceType,
  type ResourceType,
} from "@meridian/kube";
import { createBackend, createGslb, createIngress, setBackendReady } from "../testdata/demo-objects.ts";
import { openSingleCluster } from "../testdata/single-cluster.ts";

// A host follows the health of its backends although the cache budget ignores them.

const ref = { namespace: "demo", name: "app" };
const address = "192.0.2.1";
/** More than the caches hold. */
const dense = { annotations: { "meridian/dense": ",".repeat(100_000) } };
const serviceLabel = "kubernetes.io/service-name";
/** Of the 16 large slices, the caches hold about 12. Those with the last names are ignored. */
const [firstSlice, ignoredSlice] = ["large10", "large25"];

function endpoints(slice: string, readyCount: number) {
  return Array.from({ length: 1_000 }, (_, at) => ({
    addresses: [`10.${slice.slice(-2)}.${at >> 8}.${at & 255}`],
    conditions: { ready: at < readyCount },
    nodeName: "node",
  }));
}

/** One cluster with 1 MiB for its informer caches, and the served Gslb `app`. */
async function open(annotations = {}) {
  const single = await openSingleCluster({ MERIDIAN_BUDGET_CACHE_MIB: "1" });
  const { fleet, cluster, client, settle } = single;
  await settle(createBackend(client(), "app"));
  await settle(createIngress(client(), "app", { targets: [address] }));
  await settle(createGslb(client(), "app", { strategy: { type: "roundRobin" }, annotations }));
  const patch = (type: ResourceType, name: string, body: object) =>
    settle(client().patch(type, { ...ref, name }, { type: "merge", body }), 500);
  return {
    ...single,
    patch,
    cachedCount: (kind: string) =>
      cluster().operator.copies.find(({ type }) => type.kind === kind)!.status.objects,
    setReadyCount: (name: string, count: number) =>
      patch(endpointSliceType, name, { endpoints: endpoints(name, count) }),
    createLargeSlices: async (ports: readonly { name: string; port: number }[] = []) => {
      for (let number = 10; number <= 25; number++) {
        const name = `large${number}`;
        const metadata = { ...ref, name, labels: { [serviceLabel]: "app" } };
        const slice = { apiVersion: "discovery.k8s.io/v1", kind: "EndpointSlice", metadata, ports } as const;
        await settle(
          client().create(endpointSliceType, {
            ...slice,
            addressType: "IPv4",
            endpoints: endpoints(name, 0),
          }),
        );
      }
      await settle(setBackendReady(client(), "app", false));
    },
    healthMessage: async () => {
      const { status } = await fleet.complete(client().get<Gslb>(gslbType, ref));
      return findCondition(status!.conditions, "Healthy")!.message;
    },
  };
}

test("a host follows the endpoints of an ignored EndpointSlice, also after a restart", async () => {
  const { fleet, answer, createLargeSlices, setReadyCount, cachedCount, healthMessage } = await open();
  await createLargeSlices();
  assert.ok(cachedCount("EndpointSlice") < 16);
  assert.match(await healthMessage(), /no ready endpoint in Service demo\/app/);
  await setReadyCount(ignoredSlice, 1);
  assert.deepEqual(answer("app"), [address]);
  await fleet.complete((await fleet.restart("eu")).ready);
  assert.deepEqual(answer("app"), [address]);
  await setReadyCount(ignoredSlice, 0);
  assert.deepEqual(answer("app"), []);
});

for (const how of ["is deleted", "is moved to another Service", "gets another port"])
  test(`a host is withdrawn when its only ready EndpointSlice, which is ignored, ${how}`, async () => {
    const { client, settle, patch, answer, createLargeSlices, setReadyCount } = await open();
    const ports = [80, 81].map((port) => ({ name: `p${port}`, port }));
    await patch(serviceType, "app", { spec: { ports } });
    await createLargeSlices();
    await patch(endpointSliceType, ignoredSlice, { ports: [ports[0]] });
    await setReadyCount(ignoredSlice, 1);
    assert.deepEqual(answer("app"), [address]);
    if (how === "is deleted")
      await settle(client().delete(endpointSliceType, { ...ref, name: ignoredSlice }), 500);
    else if (how === "gets another port") await patch(endpointSliceType, ignoredSlice, { ports: [ports[1]] });
    else await patch(endpointSliceType, ignoredSlice, { metadata: { labels: { [serviceLabel]: "other" } } });
    assert.deepEqual(answer("app"), []);
  });

test("meridian/min-ready counts the endpoints of a slice once while it is ignored, and after it has returned", async () => {
  const running = await open({ "meridian/min-ready": "10" });
  const { client, settle, answer, createLargeSlices, setReadyCount, cachedCount } = running;
  const before = cachedCount("EndpointSlice");
  await createLargeSlices();
  await setReadyCount(firstSlice, 5);
  const assertMinimum = async () => {
    for (const count of [5, 4]) {
      await setReadyCount(ignoredSlice, count);
      assert.deepEqual(answer("app"), count === 5 ? [address] : []);
    }
  };
  await assertMinimum();
  for (let number = 11; number < 25; number++) {
    await settle(client().delete(endpointSliceType, { ...ref, name: `large${number}` }));
    assert.deepEqual(answer("app"), []);
  }
  assert.equal(cachedCount("EndpointSlice"), before + 2);
  await assertMinimum();
});

test("a host that is moved to an ignored Service keeps its answer", async () => {
  const { fleet, client, settle, patch, answer, cachedCount } = await open();
  for (let number = 0; number < 40; number++) {
    const metadata = { ...ref, name: `old${number}`, labels: { size: "large" } };
    const ports = Array.from({ length: 600 }, (_, at) => ({ name: `p${at}`, port: at + 1 }));
    await fleet.complete(
      client().create(serviceType, { apiVersion: "v1", kind: "Service", metadata, spec: { ports } }),
    );
  }
  await fleet.pass(15_000);
  const before = cachedCount("Service");
  await settle(createBackend(client(), "next"));
  assert.equal(cachedCount("Service"), before);

  const answers = new Set<string>();
  fleet.simulation.onStep(() => void answers.add(answer("app").join()));
  const backend = { service: { name: "next", port: { number: 80 } } };
  const http = { paths: [{ path: "/", pathType: "Prefix", backend }] };
  await patch(ingressType, "app", { spec: { rules: [{ host: "app.cloud.example.com", http }] } });
  await settle(setBackendReady(client(), "app", false), 30_000);
  assert.deepEqual([...answers], [address]);
  await settle(setBackendReady(client(), "next", false), 500);
  assert.deepEqual(answer("app"), []);
});

test("a host follows the ports of its ignored Service", async () => {
  const { patch, answer, cachedCount } = await open();
  const before = cachedCount("Service");
  await patch(serviceType, "app", { metadata: dense });
  for (const port of [80, 81, 80]) {
    await patch(serviceType, "app", { spec: { ports: [{ port }] } });
    assert.deepEqual([answer("app"), cachedCount("Service")], [port === 80 ? [address] : [], before - 1]);
  }
});

test("an ignored EndpointSlice with too many ports to keep counts for a named target port", async () => {
  const { patch, answer, createLargeSlices, setReadyCount } = await open();
  const ports = Array.from({ length: 40 }, (_, at) => ({ name: `p${at}`, port: 80 + at }));
  await patch(serviceType, "app", { spec: { ports: [{ ...ports[0], targetPort: "web" }] } });
  await createLargeSlices(ports);
  await setReadyCount(ignoredSlice, 1);
  assert.deepEqual(answer("app"), [address]);
});
