import assert from "node:assert/strict";
import { test } from "node:test";
import { playgroundFleet } from "../testdata/playground-fleet.ts";

const host = "failover.cloud.example.com";
const primary = ["192.0.2.1", "192.0.2.2"];

/** The playground's `eu` and `us`, as seen from `us`. */
async function open() {
  const fleet = await playgroundFleet(1);
  const { simulation } = fleet;
  await fleet.answers(primary);
  const pass = (ms: number): Promise<void> => simulation.run({ untilMs: simulation.nowMs + ms });
  await pass(5_000);
  const metric = async (name: string, state?: string): Promise<number | undefined> => {
    const { values } = await fleet.registries.get("us")!.getSingleMetric(`meridian_peer_${name}`)!.get();
    return values.find(({ labels }) => labels["state"] === state)?.value;
  };
  const explain = () => fleet.clusters.get("us")!.operator.explain(host);
  return { ...fleet, pass, metric, explain };
}

test("a cluster that announces its shutdown stays the primary until its restart window ends", async () => {
  const { simulation, clusters, pass, metric, explain } = await open();
  const eu = clusters.get("eu")!;
  const startMs = simulation.nowMs;
  await simulation.complete(eu.announceRestart(new AbortController().signal));
  assert.equal(
    Math.round(simulation.nowMs - startMs),
    2_000,
    "it keeps answering, even without a shutdown delay",
  );
  await simulation.complete(Promise.resolve(eu[Symbol.asyncDispose]()));
  await pass(28_000);
  assert.deepEqual(
    [explain().decision?.picked, explain().peers[0]?.heartbeat?.state],
    [["eu"], "restarting"],
  );
  assert.deepEqual([await metric("state", "restarting"), await metric("verdicts_total")], [1, 0]);

  await pass(2_500);
  assert.deepEqual(explain().decision?.picked, ["us"]);
  assert.match(explain().peers[0]!.views[0]!.verdict, /its restart window has ended/);
  assert.deepEqual(
    [await metric("state", "dead"), await metric("verdicts_total"), await metric("up")],
    [1, 1, 0],
  );
});

test("a primary that keeps crashing gets its traffic back only once it has been stable", async () => {
  const { simulation, clusters, restart, pass, metric, explain } = await open();
  let eu = clusters.get("eu")!;
  const picked: unknown[] = [];
  for (let outages = 0; outages < 3; outages++) {
    await simulation.complete(Promise.resolve(eu[Symbol.asyncDispose]()));
    await pass(3_000);
    assert.deepEqual(explain().decision?.picked, ["us"]);
    eu = await restart("eu");
    await pass(3_000);
    assert.deepEqual(eu.operator.explain(host).decision?.picked, explain().decision?.picked);
    picked.push(explain().decision?.picked);
  }
  assert.deepEqual(picked, [["eu"], ["eu"], ["us"]]);
  assert.deepEqual([await metric("flapping"), await metric("suspicions_total")], [1, 3]);
  const dampedUntil = (): string | undefined => explain().peers[0]?.heartbeat?.dampedUntil;
  // The last decision followed the recovery. Its time is rounded down to a second, and the published end up.
  const holdMs = Date.parse(dampedUntil() ?? "") - Date.parse(explain().decision!.at);
  assert.equal(Math.floor(holdMs / 1000), 31);
  await pass(30_000);
  assert.equal(dampedUntil(), undefined);
  assert.deepEqual([explain().decision?.picked, await metric("flapping")], [["eu"], 0]);
  assert.ok((await metric("round_trip_seconds"))! < 0.025);
});
