import assert from "node:assert/strict";
import { test } from "node:test";
import { createDnsService } from "../testdata/demo-objects.ts";
import { DrainTestFleet, type ClusterKind } from "../testdata/drain-fleet.ts";

const replicas = ["10.0.0.3", "10.0.0.4"];
const required = { MERIDIAN_PEER_AUTH: "required" };
const processStartMs = 1_000;

/** The primary `eu` has one replica, and `us` has three. The first of those shares a node with the API server, and is not in the DNS Service. */
async function open(kind: ClusterKind, settings = {}) {
  const fleet = await DrainTestFleet.open(
    { eu: kind, us: kind, us2: "replica", us3: "replica" },
    {},
    { us: settings },
  );
  const { client } = fleet.clusters.get("us")!;
  await fleet.complete(createDnsService(client, replicas));
  await fleet.pass(2_000);
  return fleet;
}

for (const [name, kind, settings] of [
  ["with the peer key", "keyed", {}],
  ["with a required peer key", "keyed", required],
  ["without the peer key", "keyless", {}],
] as const)
  test(`a replica that starts during the only peer's restart window keeps its targets, ${name}`, async () => {
    const fleet = await open(kind, settings);
    await fleet.stop("eu");
    fleet.kill("us2");
    await fleet.pass(processStartMs);
    await fleet.start("us2");
    assert.deepEqual(await fleet.answersDuring("main", () => fleet.pass(15_000)), ["eu"]);
    assert.deepEqual(fleet.answers("app"), ["eu+us"]);

    await fleet.pass(15_000);
    assert.deepEqual([fleet.answers("main"), fleet.answers("app")], [["us"], ["us"]]);
  });

test("a replica that missed the announcement keeps the peer's targets too", async () => {
  const fleet = await open("keyed");
  fleet.simulation.partition("eu", "us2");
  await fleet.stop("eu");
  fleet.simulation.heal();
  await fleet.pass(3_000);
  assert.deepEqual(await fleet.answersDuring("main", () => fleet.pass(15_000)), ["eu"]);
  await fleet.pass(15_000);
  assert.deepEqual(fleet.answers("main"), ["us"]);
});

test("a starting replica does not answer before it has copied the answers of all hosts", async () => {
  const fleet = await open("keyless", { MERIDIAN_PEER_DEADLINE_MS: "100" });
  await fleet.stop("eu");
  fleet.kill("us2");
  await fleet.pass(processStartMs);
  fleet.simulation.setLink("us2", "us3", { delayMs: { min: 200, max: 200 } });
  await fleet.start("us2");
  assert.deepEqual(fleet.answers("main"), ["eu"]);
  assert.deepEqual(await fleet.answersDuring("main", () => fleet.pass(5_000)), ["eu"]);
});
