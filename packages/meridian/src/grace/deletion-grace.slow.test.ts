import assert from "node:assert/strict";
import { test } from "node:test";
import { customResourceDefinitions, dnsEndpointType, gslbType, type Gslb } from "@meridian/gslb";
import { configMapType, customResourceDefinitionType, ingressType } from "@meridian/kube";
import { readStore } from "../drain/drain-store.ts";
import { DrainTestFleet, zone } from "../testdata/drain-fleet.ts";
import { main, openReaderFleet, reasons, rowOf } from "../testdata/reader-fleet.ts";
import { endGrace } from "./end-grace.ts";

const grace = { "meridian/deletion-grace": "5m" };
const ref = { namespace: "demo", name: "main" };

function prune(fleet: DrainTestFleet, tags: readonly string[], options = {}): Promise<unknown> {
  return fleet.complete(
    Promise.all(tags.map((tag) => fleet.clusters.get(tag)!.client.delete(gslbType, ref, options))),
  );
}

async function end(fleet: DrainTestFleet, tag: string): Promise<readonly string[]> {
  const store = await fleet.complete(readStore(fleet.clusters.get(tag)!.client, "k8gb", {}));
  return (await fleet.complete(endGrace(store, { hosts: [main], now: fleet.now, warn: assert.fail }))).map(
    ({ gslb }) => gslb,
  );
}

async function leftovers(fleet: DrainTestFleet, tag: string): Promise<readonly string[]> {
  const { client } = fleet.clusters.get(tag)!;
  const lists = await fleet.complete(
    Promise.all([configMapType, dnsEndpointType].map((type) => client.list(type, { namespace: "k8gb" }))),
  );
  return lists.flatMap(({ items }) =>
    items.flatMap(({ metadata: { name = "" } }) => (/grace|deleted/.test(name) ? name : [])),
  );
}

for (const kind of ["keyed", "keyless"] as const)
  for (const propagationPolicy of ["Background", "Foreground"])
    test(`a pruned host is answered by its health until the period ends, also across a crash (${kind}, ${propagationPolicy})`, async () => {
      const { fleet, read } = await openReaderFleet({ eu: kind, us: kind }, grace);
      const seen = await fleet.answersDuring("main", async () => {
        await prune(fleet, ["eu", "us"], { propagationPolicy });
        await fleet.pass(10_000);
      });
      assert.ok(!seen.includes(""), seen.join());
      assert.deepEqual(fleet.answers("main"), ["eu"]);
      assert.deepEqual(
        (await fleet.complete(fleet.clusters.get("eu")!.client.list(gslbType))).items.length,
        1,
      );
      const view = await read();
      assert.deepEqual(reasons(view), ["DeletionGrace eu", "DeletionGrace us"]);
      const { answer, reason } = await fleet.complete(view.host(main));
      assert.match(answer, /is answered from eu/);
      const row = rowOf(view, main);
      const { until = "", ...where } = row.grace ?? {};
      const note = `its Gslb was deleted in eu and us, and the grace period ends at ${until}`;
      assert.deepEqual(
        [row.state, row.note, where],
        ["degraded", note, { clusters: ["eu", "us"], namespaces: ["demo"] }],
      );
      assert.equal(Math.round((Date.parse(until) - fleet.now) / 10_000), 29);
      assert.equal(reason, `eu is healthy and is the primary; ${note}`);

      fleet.kill("eu");
      await fleet.start("eu");
      await fleet.pass(35_000);
      assert.deepEqual(fleet.answers("main"), ["eu"]);
      await fleet.setReady("eu", "main", false);
      await fleet.pass(3_000);
      assert.deepEqual(fleet.answers("main"), ["us"]);

      await fleet.pass(240_000);
      assert.deepEqual(fleet.answers("main"), ["us"]);
      await fleet.pass(25_000);
      assert.deepEqual(
        [fleet.answers("main"), reasons(await read()), await leftovers(fleet, "eu")],
        [[""], ["HostRemoved"], []],
      );
      assert.equal((await fleet.complete((await read()).host(main))).answer, `${main} is no longer served`);
    });

test("deleting a Gslb in one cluster still moves its traffic, and the last deletion keeps the host", async () => {
  const fleet = await DrainTestFleet.open({ eu: "keyed", us: "keyed" }, grace);
  await prune(fleet, ["eu"]);
  await fleet.pass(2_000);
  assert.deepEqual(fleet.answers("main"), ["us"]);
  const seen = await fleet.answersDuring("main", async () => {
    await prune(fleet, ["us"]);
    await fleet.pass(2_000);
  });
  assert.deepEqual([seen, fleet.answers("main")], [["eu", "us"], ["eu"]]);
});

test("a grace period is reported again after the DNSEndpoint CRD was missing", async () => {
  const { fleet, read } = await openReaderFleet({ eu: "keyed", us: "keyed" }, grace);
  const { client } = fleet.clusters.get("eu")!;
  const crd = customResourceDefinitions.find(({ spec }) => spec.names.kind === dnsEndpointType.kind)!;
  await prune(fleet, ["eu", "us"]);
  await fleet.pass(20_000);
  await fleet.complete(client.delete(customResourceDefinitionType, { name: crd.metadata.name! }));
  await fleet.pass(20_000);
  await fleet.complete(client.create(customResourceDefinitionType, crd));
  await fleet.pass(60_000);
  assert.deepEqual(reasons(await read()), ["DeletionGrace eu", "DeletionGrace us"]);
});

test("a deleted Gslb does not give way to a drained or unhealthy peer", async () => {
  const fleet = await DrainTestFleet.open({ eu: "keyed", us: "keyed" }, grace);
  const answersAfter = async (change: Promise<unknown>) => {
    await change;
    await fleet.pass(3_000);
    return fleet.answers("main");
  };
  await answersAfter(fleet.drain("us", { cluster: "us" }));
  assert.deepEqual(await answersAfter(prune(fleet, ["eu"])), ["eu"]);
  assert.deepEqual(await answersAfter(fleet.undrain("us", { cluster: "us" })), ["us"]);
  assert.deepEqual(await answersAfter(fleet.setReady("us", "main", false)), ["eu"]);
});

test("a period can be ended before the operator has stored the deletion", async () => {
  const fleet = await DrainTestFleet.open({ eu: "keyed", us: "static" }, grace);
  await fleet.complete(fleet.clusters.get("eu")!.operator.stop());
  await prune(fleet, ["eu"]);
  assert.deepEqual(await end(fleet, "eu"), ["demo/main"]);
  await fleet.restart("eu");
  await fleet.pass(5_000);
  assert.deepEqual(fleet.answers("main"), [""]);
});

test("the period ends at once in every replica, and stays ended after a restart", async () => {
  const fleet = await DrainTestFleet.open({ eu: "keyed", us: "static", eu2: "replica" }, grace);
  assert.deepEqual(await end(fleet, "eu"), []);
  await prune(fleet, ["eu"]);
  await fleet.pass(2_000);
  assert.deepEqual(fleet.answers("main"), ["eu"]);
  assert.deepEqual(await end(fleet, "eu"), ["demo/main"]);
  await fleet.pass(1_000);
  assert.deepEqual(fleet.answers("main"), [""]);
  await fleet.restart("eu2");
  await fleet.pass(10_000);
  assert.deepEqual(fleet.answers("main"), [""]);
});

test("the fleet's default covers a deletion while no operator runs, unless the annotation is 0", async () => {
  const fleet = await DrainTestFleet.open(
    { eu: "keyed", us: "static" },
    { "meridian/deletion-grace": "0" },
    { eu: { MERIDIAN_DELETION_GRACE_SECONDS: "600" } },
  );
  const { client, operator } = fleet.clusters.get("eu")!;
  await fleet.complete(operator.stop());
  for (const name of ["app", "main"]) await fleet.complete(client.delete(gslbType, { ...ref, name }));
  await fleet.pass(2_000);
  await fleet.restart("eu");
  await fleet.pass(5_000);
  assert.deepEqual([fleet.answers("app"), fleet.answers("main")], [["eu"], [""]]);
});

test("a deleted Gslb follows its Ingress, but gains no host from it", async () => {
  const fleet = await DrainTestFleet.open({ eu: "keyed", us: "static" }, grace);
  const { client } = fleet.clusters.get("eu")!;
  await prune(fleet, ["eu"]);
  const { spec } = await fleet.complete(client.get(ingressType, ref));
  const rules = [...spec!.rules!, { ...spec!.rules![0], host: `new.${zone}` }];
  await fleet.complete(client.patch(ingressType, ref, { type: "merge", body: { spec: { rules } } }));
  await fleet.pass(2_000);
  assert.deepEqual([fleet.answers("main"), fleet.answers("new")], [["eu"], [""]]);
  await fleet.complete(client.delete(ingressType, ref));
  await fleet.pass(2_000);
  assert.deepEqual(fleet.answers("main"), [""]);
});

for (const name of ["main", "renamed"])
  test(`a new Gslb named ${name} takes the host over without a gap`, async () => {
    const { fleet, read, all } = await openReaderFleet({ eu: "keyed", us: "keyed" }, grace);
    await prune(fleet, ["eu", "us"]);
    await fleet.pass(5_000);
    const seen = await fleet.answersDuring("main", async () => {
      for (const [index, { client }] of all.entries()) {
        const spec = {
          strategy: { type: "roundRobin" },
          resourceRef: { apiVersion: "networking.k8s.io/v1", kind: "Ingress", name: "main" },
        };
        const metadata = {
          namespace: "demo",
          name,
          annotations: { "k8gb.io/exposed-ip-addresses": `192.0.2.${index + 1}` },
        };
        await fleet.complete(
          client.create<Gslb>(gslbType, { apiVersion: "k8gb.io/v1beta1", kind: "Gslb", metadata, spec }),
        );
      }
      await fleet.pass(20_000);
    });
    assert.ok(!seen.includes(""), seen.join());
    assert.deepEqual([fleet.answers("main"), reasons(await read())], [["eu+us"], []]);
  });
