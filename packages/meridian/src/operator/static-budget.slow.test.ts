import assert from "node:assert/strict";
import { test } from "node:test";
import { dnsEndpointType } from "@meridian/gslb";
import { configMapType, namespaceType } from "@meridian/kube";
import { createStaticRecords, numberedRecords } from "../testdata/demo-objects.ts";
import { openSingleCluster } from "../testdata/single-cluster.ts";

const fleetState = { namespace: "k8gb", name: "meridian-fleet-state" };

/** One cluster with room for about 1,130 static records. Namespace `a` has 800, and then `b` gets 600. */
async function open() {
  const { fleet, client, settle, answer } = await openSingleCluster({ MERIDIAN_BUDGET_MIB: "2" });
  const labels = (namespace: string, length: number) =>
    Array.from({ length }, (_, at) => `${namespace}${at}`);
  for (const [namespace, count] of [
    ["a", 800],
    ["b", 600],
  ] as const) {
    await fleet.complete(
      client().create(namespaceType, { apiVersion: "v1", kind: "Namespace", metadata: { name: namespace } }),
    );
    await settle(
      createStaticRecords(client(), "records", { namespace, endpoints: numberedRecords(namespace, count) }),
    );
  }
  return {
    fleet,
    client,
    settle,
    restart: async () => settle((await fleet.restart("eu")).ready),
    resize: (namespace: string, count: number, settleMs?: number) =>
      settle(
        client().patch(
          dnsEndpointType,
          { namespace, name: "records" },
          { type: "merge", body: { spec: { endpoints: numberedRecords(namespace, count) } } },
        ),
        settleMs,
      ),
    served: () =>
      ["a", "b"].map(
        (namespace) => labels(namespace, 1_000).filter((label) => answer(label).length > 0).length,
      ),
  };
}

test("another namespace's new DNSEndpoint displaces no served records, also after a restart", async () => {
  const { served, restart } = await open();
  const [a, b] = served();
  assert.equal(a, 800);
  assert.ok(b! > 300 && b! < 400, `${b}`);
  await restart();
  assert.deepEqual(served(), [a, b]);
});

test("records that are removed free their room, and those that are added displace none", async () => {
  const { served, resize } = await open();
  await resize("a", 100);
  assert.deepEqual(served(), [100, 600]);
  await resize("b", 900);
  await resize("a", 500);
  const [a, b] = served();
  assert.equal(b, 900);
  assert.ok(a! > 200 && a! < 300, `${a}`);
});

test("records that keep changing do not bypass the write limit of the stored state", async () => {
  const { fleet, client, resize } = await open();
  const versions = new Set<unknown>();
  for (let second = 0; second < 60; second += 1) {
    await resize("a", 1 + (second % 7), 1_000);
    versions.add((await fleet.complete(client().get(configMapType, fleetState))).metadata.resourceVersion);
  }
  assert.ok(versions.size <= 17, `${versions.size} writes`);
});

test("the same records stay served after the stored state was deleted or damaged", async () => {
  const { client, settle, served, restart } = await open();
  const before = served();
  const body = { data: { "servedStaticBytes.json": '[["b", -1]]' } };
  for (const damage of [
    () => client().delete(configMapType, fleetState),
    () => client().patch(configMapType, fleetState, { type: "merge", body }),
  ]) {
    await settle(damage());
    assert.deepEqual(served(), before);
    await restart();
    assert.deepEqual(served(), before);
  }
});
