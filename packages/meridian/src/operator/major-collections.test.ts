import assert from "node:assert/strict";
import { test } from "node:test";
import { constants, type PerformanceEntry } from "node:perf_hooks";
import { Simulation } from "@meridian/runtime/sim";
import { MajorCollections } from "./major-collections.ts";

function fixture() {
  const simulation = new Simulation({ seed: 1 });
  const { clock } = simulation.node({ name: "operator", addresses: [] }).runtime;
  const collections = new MajorCollections(clock);
  const recordAt = async (ms: number, name: "INCREMENTAL" | "MAJOR" | "MINOR") => {
    await simulation.complete(clock.sleep(ms - simulation.nowMs));
    collections.record([
      { detail: { kind: constants[`NODE_PERFORMANCE_GC_${name}`] } } as unknown as PerformanceEntry,
    ]);
    return { current: collections.current };
  };
  return { simulation, recordAt };
}

test("a collection lasts from the start of marking to the major pause", async () => {
  const { simulation, recordAt } = fixture();
  assert.equal((await recordAt(0, "MAJOR")).current, undefined);
  const endedAt = (await recordAt(10, "INCREMENTAL")).current!.then(() => simulation.nowMs);
  await recordAt(50, "MINOR");
  assert.equal((await recordAt(200, "MAJOR")).current, undefined);
  assert.equal(await endedAt, 200);
});

test("the wait for a collection that does not end times out", async () => {
  const { simulation, recordAt } = fixture();
  await simulation.complete((await recordAt(100, "INCREMENTAL")).current!);
  assert.equal(simulation.nowMs, 850);
});

test("work waits for half of the time if one collection follows another", async () => {
  const { recordAt } = fixture();
  const reported = [];
  for (let ms = 0; ms < 2_000; ms += 200) {
    if ((await recordAt(ms, "INCREMENTAL")).current !== undefined) reported.push(ms);
    await recordAt(ms + 200, "MAJOR");
  }
  assert.deepEqual(reported, [0, 400, 800, 1_200, 1_600]);
});
