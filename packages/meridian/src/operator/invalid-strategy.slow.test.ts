import assert from "node:assert/strict";
import { test } from "node:test";
import { gslbType, type Gslb } from "@meridian/gslb";
import { findCondition } from "@meridian/kube";
import { DrainTestFleet, zone } from "../testdata/drain-fleet.ts";

const ref = (name: string) => ({ namespace: "demo", name });

async function patchStrategy(fleet: DrainTestFleet, tag: string, name: string, strategy: object) {
  const body = { spec: { strategy } };
  await fleet.complete(fleet.clusters.get(tag)!.client.patch(gslbType, ref(name), { type: "merge", body }));
}

async function answersAfter(fleet: DrainTestFleet, name: string, isReadyInEu: boolean) {
  await fleet.setReady("eu", name, isReadyInEu);
  await fleet.pass(5_000);
  return fleet.answers(name);
}

for (const kind of ["keyed", "keyless"] as const)
  for (const invalidIn of [["eu"], ["eu", "us"]])
    test(`${kind}: hosts fail over and back while their strategy is invalid in ${invalidIn.join(" and ")}`, async () => {
      const fleet = await DrainTestFleet.open({ eu: kind, us: kind, eu2: "replica" });
      for (const tag of invalidIn) {
        await patchStrategy(fleet, tag, "main", { type: "Failover", primaryGeoTag: "us" });
        await patchStrategy(fleet, tag, "app", { weight: { eu: 2_000 } });
      }
      for (const restarted of [undefined, "eu", "eu2"]) {
        if (restarted !== undefined) await fleet.restart(restarted);
        await fleet.pass(30_000);
        assert.deepEqual(await answersAfter(fleet, "main", false), ["us"]);
        assert.deepEqual(await answersAfter(fleet, "main", true), ["eu"]);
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
        await patchStrategy(fleet, tag, "main", { type: "failover", primaryGeoTag: "us" });
      assert.deepEqual(await answersAfter(fleet, "main", true), ["us"]);
    });

test("replicas agree on the strategy if an invalid edit follows a valid one at any interval", async () => {
  const fleet = await DrainTestFleet.open({ eu: "keyed", us: "keyed", eu2: "replica" });
  for (const gapMs of [0, 20, 150, 160, 200, 2_000]) {
    await patchStrategy(fleet, "eu", "main", { type: "failover", primaryGeoTag: "eu" });
    await fleet.pass(5_000);
    await patchStrategy(fleet, "eu", "main", { primaryGeoTag: "us" });
    await fleet.pass(gapMs);
    await patchStrategy(fleet, "eu", "main", { type: "nearest" });
    await fleet.pass(5_000);
    assert.equal(fleet.answer("eu2", "main"), fleet.answer("eu", "main"), `${gapMs} ms`);
  }
  assert.equal(fleet.answer("eu", "main"), "us");
});

test("weights from the spec or an annotation stay in effect", async () => {
  const fleet = await DrainTestFleet.open({ eu: "keyed", us: "keyed" }, { "meridian/weights": "eu=3,us=1" });
  await patchStrategy(fleet, "eu", "app", { weight: { eu: 3, us: 1 }, dnsTtlSeconds: 7 });
  await fleet.pass(5_000);
  const served = () =>
    ["app", "main"].map((name) =>
      fleet.clusters.get("eu")!.authority.zone(zone)!.recordSetsOf(`${name}.${zone}`),
    );
  const before = served();
  for (const name of ["app", "main"]) {
    await patchStrategy(fleet, "eu", name, { dnsTtlSeconds: -1, weight: { us: 9 } });
    await answersAfter(fleet, name, false);
    await answersAfter(fleet, name, true);
  }
  assert.deepEqual(served(), before);
});
