import assert from "node:assert/strict";
import { test } from "node:test";
import { Simulation } from "@meridian/runtime/sim";
import { NotifyThrottle } from "./notify-throttle.ts";

test("the first NOTIFY runs at once, later ones at most once per second, and the last is never lost", async () => {
  const simulation = new Simulation({ seed: 1 });
  const { clock } = simulation.node({ name: "eu", addresses: ["10.0.0.1"] }).runtime;
  const acted: number[] = [];
  const gate = new NotifyThrottle(clock, () => acted.push(Math.round(simulation.nowMs)));
  for (const at of [0, 10, 20, 990, 1500, 1700, 5000]) simulation.schedule(at, () => gate.trigger());
  await simulation.run({ untilMs: 10_000 });
  assert.deepEqual(acted, [0, 1000, 2000, 5000]);
  gate.trigger();
  gate.trigger();
  gate.close();
  await simulation.run({ untilMs: 20_000 });
  assert.deepEqual(acted, [0, 1000, 2000, 5000, 10_000]);
});

test("authenticated NOTIFYs run up to ten times per second, and absorb a pending unauthenticated one", async () => {
  const simulation = new Simulation({ seed: 1 });
  const { clock } = simulation.node({ name: "eu", addresses: ["10.0.0.1"] }).runtime;
  const acted: number[] = [];
  const gate = new NotifyThrottle(clock, () => acted.push(Math.round(simulation.nowMs)));
  for (const at of [0, 10, 350]) simulation.schedule(at, () => gate.trigger());
  for (const at of [320, 330, 340, 360])
    simulation.schedule(at, () => gate.trigger({ isAuthenticated: true }));
  await simulation.run({ untilMs: 10_000 });
  assert.deepEqual(acted, [0, 320, 420]);
});

test("only an authenticated NOTIFY with a new serial shortens the interval to 20 ms", async () => {
  const simulation = new Simulation({ seed: 1 });
  const { clock } = simulation.node({ name: "eu", addresses: ["10.0.0.1"] }).runtime;
  const acted: number[] = [];
  const gate = new NotifyThrottle(clock, () => acted.push(Math.round(simulation.nowMs)));
  simulation.schedule(2, () => gate.trigger({ serial: 99 }));
  for (const [at, serial] of [
    [0, 7],
    [5, 8],
    [25, 8],
    [30, 7],
    [125, 9],
  ] as const)
    simulation.schedule(at, () => gate.trigger({ isAuthenticated: true, serial }));
  simulation.schedule(145, () => gate.trigger({ serial: 100 }));
  await simulation.run({ untilMs: 10_000 });
  assert.deepEqual(acted, [0, 20, 120, 140, 1140]);
});
