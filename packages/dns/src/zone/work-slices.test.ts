import assert from "node:assert/strict";
import { test } from "node:test";
import { WorkSlices } from "./work-slices.ts";

test("work yields after each slice, until its time for yielding is over", async () => {
  let nowMs = 0;
  const yieldedAtMs: number[] = [];
  const clock = {
    now: () => nowMs,
    monotonicMs: () => nowMs,
    sleep: async () => void yieldedAtMs.push(nowMs),
    after: () => () => {},
  };
  const slices = new WorkSlices(clock, 12);
  for (; nowMs < 30; nowMs++) await slices.pause();
  assert.deepEqual(yieldedAtMs, [5, 10]);
});
