import assert from "node:assert/strict";
import { test } from "node:test";
import { Simulation } from "@meridian/runtime/sim";
import { FanOut } from "./fan-out.ts";

test("events that are delivered together enqueue each Gslb of their large groups once", async () => {
  const enqueued: string[] = [];
  const fanOut = new FanOut((key, namespace) => enqueued.push(`${key} for ${namespace}`));
  const keys = Array.from({ length: 100 }, (_, at) => `team${at}/app`);
  const readers = [new Set(keys), new Set(keys.slice(50))];
  for (let delivery = 0; delivery < 2; delivery++) {
    for (let event = 0; event < 1_000; event++) fanOut.add(readers, "tenant");
    fanOut.add([new Set(["demo/app"])], "demo");
    await Promise.resolve();
    assert.deepEqual(enqueued.splice(0), ["demo/app for demo", ...keys.map((key) => `${key} for tenant`)]);
  }
});

test("a namespace that keeps changing what 1,000 Gslbs read is throttled, but no other namespace or group is", async () => {
  const simulation = new Simulation({ seed: 1 });
  const { clock } = simulation.node({ name: "eu", addresses: ["10.0.0.1"] }).runtime;
  const enqueued: string[] = [];
  const fanOut = new FanOut((key, namespace) => {
    if (key === "team0/app") enqueued.push(`${namespace} at ${simulation.nowMs}`);
  }, clock);
  const readers = [new Set(Array.from({ length: 1_000 }, (_, at) => `team${at}/app`))];
  for (const ms of [5, 10, 20, 150, 350]) clock.after(ms, () => fanOut.add(readers, "tenant"));
  clock.after(30, () => fanOut.add(readers, "proxy"));
  clock.after(40, () => fanOut.add([new Set([...readers[0]!].slice(0, 300))], "tenant"));
  await simulation.run({ untilMs: 1_000 });
  assert.deepEqual(enqueued, [
    "tenant at 5",
    "proxy at 30",
    "tenant at 40",
    "tenant at 105",
    "tenant at 205",
    "tenant at 350",
  ]);
});
