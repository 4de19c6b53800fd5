import assert from "node:assert/strict";
import { test } from "node:test";
import type { Clock } from "@meridian/runtime";
import { QueryBatches } from "./query-batches.ts";

test("a batch grows with the time that other work took, from 12 to 64 hosts", () => {
  let nowMs = 0;
  let resume = () => {};
  const clock = { monotonicMs: () => nowMs, after: (_ms, callback) => (resume = callback) } as Clock;
  const batches = new QueryBatches(clock, () => {});
  const sizes = [0, 80, 500, 1].map((busyMs) => {
    nowMs += busyMs;
    resume();
    let size = 0;
    for (; !batches.isPaused; size++) batches.add();
    return size;
  });
  assert.deepEqual(sizes, [12, 40, 64, 12]);
});
