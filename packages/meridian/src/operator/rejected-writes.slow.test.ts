import assert from "node:assert/strict";
import { test } from "node:test";
import type { KubeClient } from "@meridian/controller";
import { dnsEndpointType, gslbType, readFleet, type Gslb } from "@meridian/gslb";
import { badRequest, configMapType, findCondition, type ResourceType } from "@meridian/kube";
import { setBackendReady } from "../testdata/demo-objects.ts";
import { createDownWebhook, deleteDownWebhook } from "../testdata/down-webhook.ts";
import { DrainTestFleet } from "../testdata/drain-fleet.ts";
import { playgroundFleet } from "../testdata/playground-fleet.ts";

const crdType: ResourceType = {
  group: "apiextensions.k8s.io",
  version: "v1",
  kind: "CustomResourceDefinition",
  plural: "customresourcedefinitions",
  namespaced: false,
};

async function open() {
  const { simulation, clusters, registries } = await playgroundFleet(3, {
    rbac: true,
    renewsLease: true,
  });
  const client = () => clusters.get("eu")!.client;
  const { runtime } = simulation.node({ name: "laptop", addresses: ["10.9.9.9"] });
  const settle = async (action: Promise<unknown>, ms = 30_000): Promise<void> => {
    await simulation.complete(action);
    await simulation.run({ untilMs: simulation.nowMs + ms });
  };
  const status = async () =>
    (await simulation.complete(readFleet(runtime, [{ name: "eu", client: client() }]))).fleet();
  await settle(Promise.resolve());
  return {
    client,
    settle,
    status,
    block: (resource: string) => settle(createDownWebhook(client(), [resource]), 0),
    unblock: () => settle(deleteDownWebhook(client()), 120_000),
    setReady: (isReady: boolean) => settle(setBackendReady(client(), "failover", isReady)),
    rejections: async () => {
      const { problems } = await status();
      return problems
        .filter(({ reason }) => reason === "WritesRejected")
        .map(({ severity, message }) => `${severity}: ${message}`);
    },
    reasons: async (...types: readonly string[]) => {
      const gslb = await simulation.complete(
        client().get<Gslb>(gslbType, { namespace: "demo", name: "failover" }),
      );
      return types.map((type) => findCondition(gslb.status?.conditions ?? [], type)?.reason);
    },
    metric: () =>
      simulation.complete(registries.get("eu")!.getSingleMetricAsString("meridian_operator_rejected_writes")),
  };
}

test("rejected statuses are reported until they are written", async () => {
  const { block, unblock, setReady, rejections, metric } = await open();
  await block("gslbs/status");
  await setReady(false);
  assert.match(
    (await rejections()).join("\n"),
    /^error: the report for eu may be out of date, because the API server rejects writes to gslbs.k8gb.io\/status \(demo\/failover\): .*failed calling webhook.*$/,
  );
  assert.match(await metric(), /\{resource="gslbs.k8gb.io\/status"\} 1$/);
  await unblock();
  assert.deepEqual(await rejections(), []);
  assert.doesNotMatch(await metric(), /\{resource=/);
});

test("rejected ConfigMaps are reported each time, although the state cannot be published", async () => {
  const { block, unblock, setReady, rejections } = await open();
  for (const isReady of [false, true]) {
    await block("configmaps");
    await setReady(isReady);
    assert.match(
      (await rejections()).join("\n"),
      /^error: the report for eu may be out of date, because the API server rejects writes to configmaps \(k8gb\/.*$/,
    );
    await unblock();
    assert.deepEqual(await rejections(), [], "although the Event remains");
  }
});

test("an operator that cannot create its state is not taken for k8gb", async () => {
  const { client, settle, block, status, rejections } = await open();
  await block("configmaps");
  await settle(client().delete(configMapType, { namespace: "k8gb", name: "meridian-fleet-state" }));
  assert.equal((await status()).clusters.find(({ name }) => name === "eu")?.detail, "full");
  assert.equal((await rejections()).length, 1);
});

for (const cause of ["a webhook is down", "the CRD is missing"])
  test(`conditions follow health while the DNSEndpoint cannot be written, because ${cause}`, async () => {
    const { client, settle, block, setReady, reasons, rejections } = await open();
    const { plural, group } = dnsEndpointType;
    if (cause === "a webhook is down") await block(plural);
    else await settle(client().delete(crdType, { name: `${plural}.${group}` }));
    await setReady(false);
    assert.deepEqual(await reasons("Healthy", "Programmed"), ["Unhealthy", "WriteRefused"]);
    await setReady(true);
    assert.deepEqual(await reasons("Healthy"), ["Healthy"]);
    assert.deepEqual(await rejections(), [], "the condition reports it");
  });

/** @returns a function that allows the writes again */
function rejectConfigMaps(client: KubeClient): () => void {
  const allowed = { create: client.create.bind(client), update: client.update.bind(client) };
  const rejecting =
    (write: typeof allowed.update): typeof write =>
    (type, ...rest) =>
      type.kind === "ConfigMap" ? Promise.reject(badRequest("denied by policy")) : write(type, ...rest);
  Object.assign(client, { create: rejecting(allowed.create), update: rejecting(allowed.update) });
  return () => Object.assign(client, allowed);
}

for (const kind of ["keyed", "keyless"] as const)
  test(`a ${kind} peer follows within 2 s while the serial cannot be stored`, async () => {
    const fleet = await DrainTestFleet.open({ eu: kind, us: kind });
    rejectConfigMaps(fleet.clusters.get("eu")!.client);
    for (const isReady of [false, true, false, true, false]) {
      await fleet.setReady("eu", "main", isReady);
      await fleet.pass(2_000);
      assert.deepEqual(fleet.answers("main"), [isReady ? "eu" : "us"]);
      await fleet.pass(15_000);
    }
  });

for (const kind of ["keyed", "keyless"] as const)
  test(`${kind} replicas keep the same failback delay while the standing cannot be stored`, async () => {
    const delay = { "meridian/failback-delay": "60s" };
    const fleet = await DrainTestFleet.open({ eu: kind, us: kind, eu2: "replica" }, delay);
    const allow = ["eu", "eu2"].map((name) => rejectConfigMaps(fleet.clusters.get(name)!.client));
    await fleet.setReady("eu", "main", false);
    await fleet.pass(20_000);
    await fleet.setReady("eu", "main", true);
    const answers = await fleet.answersDuring("main", async () => {
      await fleet.pass(25_000);
      for (const each of allow) each();
      await fleet.pass(30_000);
    });
    assert.deepEqual(answers, ["us"]);
    await fleet.pass(12_000);
    assert.deepEqual(fleet.answers("main"), ["eu"]);
  });
