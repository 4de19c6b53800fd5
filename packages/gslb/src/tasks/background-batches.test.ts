import assert from "node:assert/strict";
import { test } from "node:test";
import { BackgroundBatches } from "./background-batches.ts";

test("a batch ends at its size or after 5 ms, and the pause does not count", async () => {
  let nowMs = 0;
  const clock = { monotonicMs: () => nowMs, sleep: async (ms: number) => void (nowMs += ms) };
  const batches = new BackgroundBatches(clock, { size: 3, gslbs: { isInBurst: true } });
  const ends = [];
  for (const [index, ms] of [0, 0, 0, 5, 3, 3, 1].entries()) {
    nowMs += ms;
    if (!batches.add()) continue;
    ends.push(index);
    await batches.pause(new AbortController().signal);
  }
  assert.deepEqual([ends, nowMs], [[2, 3, 5], 762]);
});
