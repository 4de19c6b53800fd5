import assert from "node:assert/strict";
import { test, type TestContext } from "node:test";
import { endpointSliceType } from "@meridian/kube";
import { createGslbFixture } from "../testdata/gslb-fixture.ts";

async function started(t: TestContext) {
  const fixture = createGslbFixture();
  const { gslbs, truth, clock } = fixture;
  const put = (type: string, metadata: object, fields: object = {}) => {
    const [apiVersion = "", kind = ""] = type.split(" ");
    truth.put({ apiVersion, kind, metadata: { namespace: "demo", ...metadata }, ...fields });
  };
  const putSlice = (name: string, ready: boolean, ...addresses: string[]) =>
    put(
      "discovery.k8s.io/v1 EndpointSlice",
      { name, labels: { "kubernetes.io/service-name": "app" } },
      {
        addressType: "IPv4",
        endpoints: addresses.map((address) => ({ addresses: [address], conditions: { ready } })),
      },
    );
  const spec = { defaultBackend: { service: { name: "app" } }, rules: [{ host: "app.cloud.example.com" }] };
  const putIngress = (name: string, labels = {}) =>
    put("networking.k8s.io/v1 Ingress", { name, labels }, { spec });
  const putGslb = (reference: object) => {
    const resourceRef = { apiVersion: "networking.k8s.io/v1", kind: "Ingress", ...reference };
    put("k8gb.io/v1beta1 Gslb", { name: "app" }, { spec: { resourceRef, strategy: { type: "roundRobin" } } });
  };
  put("v1 Service", { name: "app" });
  await fixture.start();
  const stop = new AbortController();
  const running = gslbs.slices.run(stop.signal);
  t.after(async () => {
    stop.abort();
    await Promise.all([fixture.close(), running]);
  });
  const { mock } = t.mock.method(gslbs.slices, "start");
  const settle = async () => {
    mock.resetCalls();
    await clock.advance(5_000);
    const host = gslbs.plans.get("demo/app")?.plan.hosts[0];
    return { isSliced: mock.callCount() > 0, health: host?.health, ready: host?.services[0]?.readyEndpoints };
  };
  return { ...fixture, putSlice, putIngress, putGslb, settle };
}

test("a Service with over 10 EndpointSlices is read in steps, and repeated endpoints still count once", async (t) => {
  const { putSlice, putIngress, putGslb, settle } = await started(t);
  const putSlices = (count: number, ready: boolean) => {
    for (let index = 0; index < count; index++) putSlice(`s${index}`, ready, `10.0.0.${index}`, "10.1.0.0");
  };
  putIngress("app");
  putGslb({ name: "app" });
  putSlices(10, true);
  assert.deepEqual(await settle(), { isSliced: false, health: "Healthy", ready: 11 });
  putSlices(11, true);
  assert.deepEqual(await settle(), { isSliced: true, health: "Healthy", ready: 12 });
  putSlices(11, false);
  assert.deepEqual(await settle(), { isSliced: true, health: "Unhealthy", ready: 0 });
});

test("an EndpointSlice that replaces an unread one during the read is counted", async (t) => {
  const { putSlice, settle, cache, truth } = await started(t);
  for (let index = 0; index <= 10; index++) putSlice(`s${index}`, index === 10, `10.0.0.${index}`);
  await settle();
  const steps = cache.largeBackend({ namespace: "demo", name: "app" });
  let step = steps.next();
  putSlice("new", true, "10.0.0.10");
  truth.remove(endpointSliceType, { namespace: "demo", name: "s10" });
  await settle();
  while (step.done !== true) step = steps.next();
  assert.deepEqual(step.value, { state: "healthy", readyEndpoints: 1, unreadyEndpoints: 10 });
});

test("a selector with over 100 candidates is matched in steps, and follows a relabelled Ingress", async (t) => {
  const { putSlice, putIngress, putGslb, settle } = await started(t);
  putSlice("s", true, "10.0.0.1");
  for (let index = 0; index < 500; index++) putIngress(`i${index}`, index === 400 ? { live: "yes" } : {});
  putGslb({ matchExpressions: [{ key: "live", operator: "Exists" }] });
  assert.deepEqual(await settle(), { isSliced: true, health: "Healthy", ready: 1 });
  putIngress("i400");
  assert.equal((await settle()).health, "NotFound");
});
