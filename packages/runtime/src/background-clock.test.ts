import assert from "node:assert/strict";
import { test } from "node:test";
import { backgroundClock } from "./background-clock.ts";
import { Simulation } from "./sim/simulation.ts";

test("a sleep waits for one garbage collection, even if another follows", async () => {
  const simulation = new Simulation({ seed: 1 });
  const { clock } = simulation.node({ name: "operator", addresses: [] }).runtime;
  const garbageCollection = () => (simulation.nowMs < 20 ? undefined : clock.sleep(300));
  const background = backgroundClock(Object.assign(clock, { garbageCollection }));
  await simulation.complete(background.sleep(10));
  assert.equal(simulation.nowMs, 10);
  await simulation.complete(background.sleep(10));
  assert.equal(simulation.nowMs, 321, "the last yield takes 1 ms of virtual time");
});
