import assert from "node:assert/strict";
import { test } from "node:test";
import { Simulation } from "@meridian/runtime/sim";
import { RetryingWriter } from "./retrying-writer.ts";

test("a first write is immediate, changes do not shorten the backoff, and a success resets it", async () => {
  const simulation = new Simulation({ seed: 1 });
  const { clock } = simulation.node({ name: "operator", addresses: [] }).runtime;
  const attempts: number[] = [];
  const writer = new RetryingWriter(clock, {
    firstRetryMs: 100,
    retryMsMax: 300,
    onFailure: () => {},
    write: async () => {
      attempts.push(simulation.nowMs);
      if (attempts.length !== 4) throw new Error("unavailable");
    },
  });
  const stopping = new AbortController();
  const running = writer.run(stopping.signal);
  for (const untilMs of [50, 150, 1_000, 1_150]) {
    writer.enqueue("a");
    await simulation.run({ untilMs });
  }
  stopping.abort();
  await running;
  assert.deepEqual(attempts, [0, 100, 300, 600, 1_000, 1_100]);
});
