import assert from "node:assert/strict";
import { test } from "node:test";
import { silentLogger } from "@meridian/runtime";
import { Simulation } from "@meridian/runtime/sim";
import { TaskScope } from "./task-scope.ts";

test("a loop that throws is restarted and counted, and closing the scope is no failure", async () => {
  const simulation = new Simulation({ seed: 1 });
  const { clock } = simulation.node({ name: "operator", addresses: [] }).runtime;
  const tasks = new TaskScope(silentLogger);
  const starts: number[] = [];
  tasks.child().startLoop("tick", clock, async (signal) => {
    if (starts.push(Math.round(simulation.nowMs / 1_000)) < 3) throw new Error("bad input");
    await clock.sleep(60_000, signal);
  });
  await simulation.run({ untilMs: 30_000 });
  await tasks.close();
  assert.deepEqual([starts, [...tasks.failures]], [[0, 5, 10], [["tick", 2]]]);
});
