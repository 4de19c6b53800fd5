import assert from "node:assert/strict";
import { test } from "node:test";
import { gslbType } from "@meridian/gslb";
import { createGslb } from "../testdata/demo-objects.ts";
import { DrainTestFleet } from "../testdata/drain-fleet.ts";

// What happens to the standbys while the primary waits for a manual failback.

const manual = { "meridian/failback-delay": "manual" };
const ordered = { ...manual, "meridian/failover-order": "eu,us,za" };
const addresses = { eu: "192.0.2.1", us: "192.0.2.2", za: "192.0.2.3" };
type Tag = keyof typeof addresses;

async function expect(fleet: DrainTestFleet, answer: string, context = ""): Promise<void> {
  await fleet.pass(5000);
  const answers = await fleet.answersDuring("main", () => fleet.pass(10_000));
  assert.deepEqual({ context, answers }, { context, answers: [answer] });
}

async function failAndRecover(fleet: DrainTestFleet, tag: Tag): Promise<void> {
  await fleet.setReady(tag, "main", false);
  await fleet.pass(4000);
  await fleet.setReady(tag, "main", true);
}

async function recreate(
  fleet: DrainTestFleet,
  tags: readonly Tag[],
  { gapMs = 0, absentMs = 2000, isReady = true },
) {
  for (const tag of tags) {
    await fleet.complete(
      fleet.clusters.get(tag)!.client.delete(gslbType, { namespace: "demo", name: "main" }),
    );
    await fleet.pass(gapMs);
  }
  await fleet.pass(absentMs);
  for (const tag of tags) {
    await fleet.setReady(tag, "main", isReady);
    // Watches of different kinds are not ordered, so a replica could otherwise see the Gslb with the previous endpoints.
    if (!isReady) await fleet.pass(100);
    const strategy = { type: "failover", primaryGeoTag: "eu" };
    const annotations = { ...manual, "k8gb.io/exposed-ip-addresses": addresses[tag] };
    await fleet.complete(createGslb(fleet.clusters.get(tag)!.client, "main", { strategy, annotations }));
    await fleet.pass(gapMs);
  }
}

for (const kind of ["keyed", "keyless"] as const) {
  for (const [name, clusters, standbys] of [
    ["three clusters", { eu: kind, us: kind, za: kind }, ["us", "za"]],
    ["two replicas", { eu: kind, us: kind, eu2: "replica", us2: "replica" }, ["us"]],
  ] as const) {
    const open = async (): Promise<DrainTestFleet> => {
      const fleet = await DrainTestFleet.open(clusters, manual);
      await failAndRecover(fleet, "eu");
      await expect(fleet, standbys.join("+"));
      return fleet;
    };

    test(`${kind}, ${name}: the delay survives Gslbs that are applied again in any order`, async () => {
      const fleet = await open();
      for (const tags of [["eu", ...standbys], [...standbys, "eu"], standbys] as const)
        for (const gapMs of [0, 4000]) {
          await recreate(fleet, tags, { gapMs, absentMs: tags[0] === "eu" ? 40_000 : 2000 });
          await expect(fleet, standbys.join("+"), `${tags.join()}, ${gapMs} ms apart`);
        }
    });

    test(`${kind}, ${name}: the delay survives a standby that is applied again and needs time to start`, async () => {
      const fleet = await open();
      await recreate(fleet, standbys, { isReady: false });
      await fleet.pass(15_000);
      await fleet.setReady("us", "main", true);
      await expect(fleet, "us");
    });

    test(`${kind}, ${name}: traffic stays on a primary that has replaced deleted standbys for 30 s`, async () => {
      const fleet = await open();
      await recreate(fleet, standbys, { absentMs: 35_000 });
      await expect(fleet, "eu");
    });

    test(`${kind}, ${name}: a standby that recovers just before the primary keeps the traffic`, async () => {
      const fleet = await open();
      for (const tag of ["eu", ...standbys]) await fleet.setReady(tag, "main", false);
      await fleet.pass(4000);
      await fleet.setReady("us", "main", true);
      await fleet.pass(300);
      await fleet.setReady("eu", "main", true);
      await expect(fleet, "us");
    });
  }

  test(`${kind}: with one standby drained and one deleted, the one that was serving decides`, async () => {
    const fleet = await DrainTestFleet.open({ eu: kind, us: kind, za: kind }, manual);
    await failAndRecover(fleet, "eu");
    await fleet.drain("za", { cluster: "za" });
    await expect(fleet, "us");
    await recreate(fleet, ["us"], {});
    await expect(fleet, "us");

    await recreate(fleet, ["za"], { isReady: false });
    await fleet.drain("us", { cluster: "us", forMs: 10_000 });
    await expect(fleet, "eu");
  });

  test(`${kind}: the delay survives a long cut of the serving standby while the other is drained`, async () => {
    const fleet = await DrainTestFleet.open({ eu: kind, us: kind, za: kind }, ordered);
    await failAndRecover(fleet, "eu");
    await fleet.drain("za", { cluster: "za" });
    await expect(fleet, "us");
    await fleet.isolate(["us"], 45_000);
    await expect(fleet, "us");
  });

  test(`${kind}: the delay survives a standby that is applied again while the other is flapping`, async () => {
    const fleet = await DrainTestFleet.open({ eu: kind, us: kind, za: kind }, manual);
    await failAndRecover(fleet, "eu");
    for (let crashes = 0; crashes < 3; crashes++) {
      fleet.kill("za");
      await fleet.pass(4000);
      await fleet.start("za");
      await fleet.pass(4000);
    }
    await expect(fleet, "us");
    await recreate(fleet, ["us"], {});
    await fleet.pass(5000);
    assert.deepEqual(fleet.answers("main"), ["us"]);
  });

  test(`${kind}: the delay survives a short cut while the standby's Gslb is deleted`, async () => {
    const fleet = await DrainTestFleet.open({ eu: kind, us: kind }, manual);
    await failAndRecover(fleet, "eu");
    await expect(fleet, "us");
    await recreate(fleet, ["us"], { isReady: false });
    await fleet.pass(3000);
    await fleet.isolate(["us"], 4000);
    await fleet.pass(5000);
    await fleet.setReady("us", "main", true);
    await expect(fleet, "us");
  });

  test(`${kind}: a standby rejoins another of equal rank while the primary waits`, async () => {
    const fleet = await DrainTestFleet.open({ eu: kind, us: kind, za: kind }, manual);
    for (const tag of ["eu", "za"] as const) {
      await failAndRecover(fleet, tag);
      await expect(fleet, "us+za");
    }
  });
}
