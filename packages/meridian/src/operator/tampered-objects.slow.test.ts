import assert from "node:assert/strict";
import { test } from "node:test";
import { dnsEndpointType, dnsKeysLabel, gslbType, readFleet } from "@meridian/gslb";
import { configMapType, secretType, type ConfigMap, type ResourceType, type Secret } from "@meridian/kube";
import { createGslb } from "../testdata/demo-objects.ts";
import { DrainTestFleet, zone } from "../testdata/drain-fleet.ts";

const main = { namespace: "demo", name: "main" };

async function open(annotations = {}) {
  const fleet = await DrainTestFleet.open({ eu: "keyed", us: "keyed", eu2: "replica" }, annotations);
  const { client } = fleet.clusters.get("eu")!;
  const sources = ["eu", "us"].map((name) => ({ name, client: fleet.clusters.get(name)!.client }));
  return {
    fleet,
    client,
    addFinalizer: (type: ResourceType, ref: typeof main) =>
      fleet.complete(
        client.patch(type, ref, { type: "merge", body: { metadata: { finalizers: ["example.com/hold"] } } }),
      ),
    read: () => fleet.complete(readFleet(fleet.nodes.get("us")!.runtime, sources)),
  };
}

test("a recreated Gslb is served although a finalizer holds its previous DNSEndpoint", async () => {
  const { fleet, client, addFinalizer } = await open();
  await addFinalizer(dnsEndpointType, main);
  await fleet.complete(client.delete(gslbType, main));
  await fleet.pass(5_000);
  const strategy = { type: "failover", primaryGeoTag: "eu" };
  const annotations = { "k8gb.io/exposed-ip-addresses": "192.0.2.1" };
  await fleet.complete(createGslb(client, "main", { strategy, annotations }));
  await fleet.pass(5_000);
  assert.deepEqual(fleet.answers("main"), ["eu"]);
});

test("a terminating Gslb that has lost its DNSEndpoint is not shown as served", async () => {
  const { fleet, client, addFinalizer, read } = await open();
  await addFinalizer(gslbType, main);
  await fleet.complete(client.delete(gslbType, main));
  await fleet.complete(client.delete(dnsEndpointType, main));
  await fleet.pass(30_000);
  assert.deepEqual(fleet.answers("main"), ["us"]);
  const view = await read();
  assert.equal(view.fleet().clusters.find(({ name }) => name === "eu")?.hosts.declared, 1);
  assert.match((await fleet.complete(view.host(`main.${zone}`))).answer, /is answered from us: 192.0.2.2$/);
});

test("a drain is refused while its ConfigMap is being deleted", async () => {
  const { fleet, addFinalizer } = await open();
  await fleet.drain("eu", { cluster: "eu" });
  await addFinalizer(configMapType, { namespace: "k8gb", name: "meridian-drain-eu" });
  await fleet.undrain("eu", { cluster: "eu" });
  await assert.rejects(fleet.drain("eu", { cluster: "eu" }), /no effect: .* is being deleted; remove/);
});

for (const leader of ["runs", "has stopped"])
  test(`an older standing ConfigMap does not end a failback delay while the leader ${leader}`, async () => {
    const { fleet, client } = await open({ "meridian/failback-delay": "manual" });
    const selection = { namespace: "k8gb", labelSelector: "meridian/standing" };
    const list = async () => (await fleet.complete(client.list<ConfigMap>(configMapType, selection))).items;
    const contents = async () => (await list()).map(({ data }) => data?.["standing.json"]);
    const backup = await list();
    const before = await contents();
    for (const isReady of [false, true]) {
      await fleet.setReady("eu", "main", isReady);
      await fleet.pass(10_000);
    }
    const current = await contents();
    assert.notDeepEqual(current, before);
    if (leader === "has stopped") await fleet.complete(fleet.clusters.get("eu")!.operator.stop());
    const answers = await fleet.answersDuring("main", async () => {
      for (const pauseMs of [1_000, 20_000]) {
        for (const { metadata, data } of backup) {
          const ref = { namespace: "k8gb", name: metadata.name! };
          const body = { metadata: { annotations: metadata.annotations }, data };
          await fleet.complete(client.patch(configMapType, ref, { type: "merge", body }));
        }
        await fleet.pass(pauseMs);
      }
    });
    assert.deepEqual(answers, ["us"]);
    assert.deepEqual(await contents(), current);
    const settled = await list();
    await fleet.pass(30_000);
    assert.deepEqual(await list(), settled, "the replicas stop writing");
  });

test("a copy of a standing ConfigMap is left alone", async () => {
  const { fleet, client } = await open({ "meridian/failback-delay": "manual" });
  const { items } = await fleet.complete(client.list(configMapType, { labelSelector: "meridian/standing" }));
  const ref = { namespace: "k8gb", name: "copy" };
  const copy = { ...items[0]!, metadata: { ...ref, labels: { "meridian/standing": "true" } } };
  await fleet.complete(client.create(configMapType, copy));
  await fleet.pass(10_000);
  assert.deepEqual((await fleet.complete(client.get(configMapType, ref))).data, copy.data);
});

test("an invalid key Secret is a problem until it is deleted", async () => {
  const { fleet, client, read } = await open();
  const ref = { namespace: "k8gb", name: "broken" };
  const problemsAfter = async (action: Promise<unknown>) => {
    await fleet.complete(action);
    await fleet.pass(3_000);
    return (await read()).fleet().problems.map(({ message }) => message);
  };
  const secret: Secret = {
    apiVersion: "v1",
    kind: "Secret",
    metadata: { ...ref, labels: { [dnsKeysLabel]: "tsig" } },
    stringData: { key: "nonsense" },
  };
  assert.deepEqual(await problemsAfter(client.create(secretType, secret)), [
    "the keys in the Secret k8gb/broken of eu are invalid",
  ]);
  assert.deepEqual(await problemsAfter(client.delete(secretType, ref)), []);
});
