import assert from "node:assert/strict";
import { test } from "node:test";
import { dnsEndpointType, gslbType, type Gslb } from "@meridian/gslb";
import { findCondition, internalError, type ResourceType } from "@meridian/kube";
import { createGslb } from "../testdata/demo-objects.ts";
import { DrainTestFleet, zone } from "../testdata/drain-fleet.ts";

const ref = (name: string) => ({ namespace: "demo", name });

async function patchStrategy(
  fleet: DrainTestFleet,
  [tag, name]: readonly [string, string],
  strategy: object,
) {
  const body = { spec: { strategy } };
  await fleet.complete(fleet.clusters.get(tag)!.client.patch(gslbType, ref(name), { type: "merge", body }));
}

async function answersAfter(fleet: DrainTestFleet, name: string, isReadyInEu: boolean) {
  await fleet.setReady("eu", name, isReadyInEu);
  await fleet.pass(5_000);
  return fleet.answers(name);
}

async function assertFailsOverAndBack(fleet: DrainTestFleet): Promise<void> {
  assert.deepEqual(await answersAfter(fleet, "main", false), ["us"]);
  assert.deepEqual(await answersAfter(fleet, "main", true), ["eu"]);
}

for (const kind of ["keyed", "keyless"] as const)
  for (const invalidIn of [["eu"], ["eu", "us"]])
    test(`${kind}: hosts fail over and back while their strategy is invalid in ${invalidIn.join(" and ")}`, async () => {
      const fleet = await DrainTestFleet.open({ eu: kind, us: kind, eu2: "replica" });
      for (const tag of invalidIn) {
        await patchStrategy(fleet, [tag, "main"], { type: "Failover", primaryGeoTag: "us" });
        await patchStrategy(fleet, [tag, "app"], { weight: { eu: 2_000 } });
      }
      for (const restarted of [undefined, "eu", "eu2"]) {
        if (restarted !== undefined) await fleet.restart(restarted);
        await fleet.pass(30_000);
        await assertFailsOverAndBack(fleet);
        assert.deepEqual(await answersAfter(fleet, "app", false), ["us"]);
        assert.deepEqual(await answersAfter(fleet, "app", true), ["eu+us"]);
      }
      const { status } = await fleet.complete(
        fleet.clusters.get("eu")!.client.get<Gslb>(gslbType, ref("main")),
      );
      const { reason, message } = findCondition(status?.conditions, "Accepted")!;
      assert.match(
        `${reason}: ${message}`,
        /^InvalidSpec: .*"Failover".*; the last valid strategy stays in effect$/,
      );

      for (const tag of ["eu", "us"])
        await patchStrategy(fleet, [tag, "main"], { type: "failover", primaryGeoTag: "us" });
      assert.deepEqual(await answersAfter(fleet, "main", true), ["us"]);
    });

test("replicas agree on the strategy if an invalid edit follows a valid one at any interval", async () => {
  const fleet = await DrainTestFleet.open({ eu: "keyed", us: "keyed", eu2: "replica" });
  for (const gapMs of [0, 20, 150, 160, 200, 2_000]) {
    await patchStrategy(fleet, ["eu", "main"], { type: "failover", primaryGeoTag: "eu" });
    await fleet.pass(5_000);
    await patchStrategy(fleet, ["eu", "main"], { primaryGeoTag: "us" });
    await fleet.pass(gapMs);
    await patchStrategy(fleet, ["eu", "main"], { type: "nearest" });
    await fleet.pass(5_000);
    assert.equal(fleet.answer("eu2", "main"), fleet.answer("eu", "main"), `${gapMs} ms`);
  }
  assert.equal(fleet.answer("eu", "main"), "us");
});

test("weights from the spec or an annotation stay in effect", async () => {
  const fleet = await DrainTestFleet.open({ eu: "keyed", us: "keyed" }, { "meridian/weights": "eu=3,us=1" });
  await patchStrategy(fleet, ["eu", "app"], { weight: { eu: 3, us: 1 }, dnsTtlSeconds: 7 });
  await fleet.pass(5_000);
  const served = () =>
    ["app", "main"].map((name) =>
      fleet.clusters.get("eu")!.authority.zone(zone)!.recordSetsOf(`${name}.${zone}`),
    );
  const before = served();
  for (const name of ["app", "main"]) {
    await patchStrategy(fleet, ["eu", name], { dnsTtlSeconds: -1, weight: { us: 9 } });
    await answersAfter(fleet, name, false);
    await answersAfter(fleet, name, true);
  }
  assert.deepEqual(served(), before);
});

for (const restarted of [[], ["eu", "eu2", "us"]])
  test(`a deleted Gslb keeps its last valid strategy in its grace period, after ${restarted.length} restarts`, async () => {
    const grace = { "meridian/deletion-grace": "10m" };
    const fleet = await DrainTestFleet.open({ eu: "keyed", us: "keyed", eu2: "replica" }, grace);
    for (const tag of ["eu", "us"]) await patchStrategy(fleet, [tag, "main"], { type: "Failover" });
    await fleet.pass(5_000);
    for (const name of restarted) await fleet.restart(name);
    await fleet.pass(30_000);
    for (const tag of ["eu", "us"])
      await fleet.complete(fleet.clusters.get(tag)!.client.delete(gslbType, ref("main")));
    await assertFailsOverAndBack(fleet);
  });

/** Makes eu's updates of DNSEndpoints fail. @returns a function that ends that */
function rejectEndpoints(fleet: DrainTestFleet): () => void {
  const { client } = fleet.clusters.get("eu")!;
  const update = client.update.bind(client);
  Object.assign(client, {
    update: (type: ResourceType, object: Gslb, options?: object) =>
      type.kind === "DNSEndpoint"
        ? Promise.reject(internalError("etcdserver: request is too large"))
        : update(type, object, options),
  });
  return () => void Object.assign(client, { update });
}

test("the last valid strategy outlasts rejected writes of the DNSEndpoint", async () => {
  const fleet = await DrainTestFleet.open({ eu: "keyed", us: "keyed" });
  await patchStrategy(fleet, ["eu", "main"], { type: "Failover" });
  await fleet.pass(5_000);
  const allow = rejectEndpoints(fleet);
  assert.deepEqual(await answersAfter(fleet, "main", false), ["us"]);
  allow();
  await fleet.pass(40_000);
  assert.deepEqual(await answersAfter(fleet, "main", true), ["eu"]);
});

for (const addressCount of [1, 5_000])
  test(`a strategy that was replaced while writes were rejected does not return, with ${addressCount} addresses`, async () => {
    const fleet = await DrainTestFleet.open({ eu: "keyed", us: "keyed" });
    rejectEndpoints(fleet);
    const addresses = Array.from({ length: addressCount }, (_, at) => `198.18.${at >> 8}.${at & 255}`);
    await fleet.annotate("eu", "main", { "k8gb.io/exposed-ip-addresses": addresses.join() });
    for (const tag of ["eu", "us"]) await patchStrategy(fleet, [tag, "main"], { primaryGeoTag: "us" });
    await fleet.pass(10_000);
    await patchStrategy(fleet, ["eu", "main"], { dnsTtlSeconds: -1 });
    await fleet.pass(10_000);
    assert.deepEqual(fleet.answers("main"), ["us"]);
  });

test("the spec's primary applies again once a failover order is removed", async () => {
  const fleet = await DrainTestFleet.open(
    { eu: "keyed", us: "keyed" },
    { "meridian/failover-order": "us,eu" },
  );
  await patchStrategy(fleet, ["eu", "main"], { dnsTtlSeconds: -1 });
  await fleet.pass(5_000);
  assert.deepEqual(fleet.answers("main"), ["us"]);
  for (const tag of ["eu", "us"]) await fleet.annotate(tag, "main", { "meridian/failover-order": null });
  assert.deepEqual(await answersAfter(fleet, "main", true), ["eu"]);
});

test("the last valid strategy outlasts the deletion of the DNSEndpoint", async () => {
  const fleet = await DrainTestFleet.open({ eu: "keyed", us: "keyed", eu2: "replica" });
  await patchStrategy(fleet, ["eu", "main"], { type: "Failover" });
  await fleet.pass(5_000);
  await fleet.complete(fleet.clusters.get("eu")!.client.delete(dnsEndpointType, ref("main")));
  await fleet.pass(5_000);
  await fleet.restart("eu2");
  await fleet.pass(30_000);
  await assertFailsOverAndBack(fleet);
});

test("a Gslb that is applied again with an invalid strategy in its grace period keeps the previous one", async () => {
  const grace = { "meridian/deletion-grace": "10m" };
  const fleet = await DrainTestFleet.open({ eu: "keyed", us: "keyed", eu2: "replica" }, grace);
  for (const [index, tag] of ["eu", "us"].entries()) {
    const { client } = fleet.clusters.get(tag)!;
    await fleet.complete(client.delete(gslbType, ref("main")));
    await fleet.pass(5_000);
    const annotations = { ...grace, "k8gb.io/exposed-ip-addresses": `192.0.2.${index + 1}` };
    await fleet.complete(createGslb(client, "main", { strategy: { type: "Failover" }, annotations }));
  }
  await assertFailsOverAndBack(fleet);
  await assertFailsOverAfterDeletionAndRestart(fleet);
});

async function assertFailsOverAfterDeletionAndRestart(fleet: DrainTestFleet): Promise<void> {
  for (const tag of ["eu", "us"])
    await fleet.complete(fleet.clusters.get(tag)!.client.delete(gslbType, ref("main")));
  await fleet.pass(5_000);
  await fleet.restart("eu2");
  await fleet.pass(30_000);
  await assertFailsOverAndBack(fleet);
}

test("a grace period that is added to an invalid Gslb has the last valid strategy", async () => {
  const fleet = await DrainTestFleet.open({ eu: "keyed", us: "keyed", eu2: "replica" });
  for (const tag of ["eu", "us"]) {
    await patchStrategy(fleet, [tag, "main"], { type: "Failover" });
    await fleet.pass(2_000);
    await fleet.annotate(tag, "main", { "meridian/deletion-grace": "10m" });
  }
  await fleet.pass(2_000);
  await assertFailsOverAfterDeletionAndRestart(fleet);
});

test("a replica that restarted during rejected writes gets the leader's strategy once they succeed", async () => {
  const fleet = await DrainTestFleet.open({ eu: "keyed", us: "keyed", eu2: "replica" });
  const allow = rejectEndpoints(fleet);
  for (const tag of ["eu", "us"]) await patchStrategy(fleet, [tag, "main"], { primaryGeoTag: "us" });
  await fleet.pass(5_000);
  await patchStrategy(fleet, ["eu", "main"], { dnsTtlSeconds: -1 });
  await fleet.restart("eu2");
  await fleet.pass(30_000);
  allow();
  await fleet.pass(40_000);
  assert.deepEqual(fleet.answers("main"), ["us"]);
});
