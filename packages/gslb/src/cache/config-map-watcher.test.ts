import assert from "node:assert/strict";
import { test } from "node:test";
import { Informer } from "@meridian/controller";
import { Simulation } from "@meridian/runtime/sim";
import { ConfigMapWatcher, type ConfigMapWatcherOptions } from "./config-map-watcher.ts";

test("a burst of changes is reported in a few batches, with the first at once and the last not lost", async (t) => {
  const simulation = new Simulation({ seed: 1 });
  const { runtime } = simulation.node({ name: "replica", addresses: [] });
  t.mock.method(Informer.prototype, "addSummaries", () => ({ size: 2000 }));
  const addHandler = t.mock.method(Informer.prototype, "addHandler");
  const options = { namespace: "k8gb", selector: { labelSelector: "a" }, batchesChanges: true };
  const watcher = new ConfigMapWatcher(runtime, options as ConfigMapWatcherOptions);
  const { onDelete: change } = addHandler.mock.calls[0]!.arguments[0] as { onDelete: () => void };
  const times: number[] = [];
  const start = runtime.clock.monotonicMs() + 1;
  watcher.on("change", () => times.push(Math.round(runtime.clock.monotonicMs() - start)));
  for (const ms of [...Array(900).keys(), 3000]) runtime.clock.after(ms + 1, change);
  await simulation.run({ untilMs: 5000 });
  assert.deepEqual(times, [0, 500, 1000, 3000]);
});
