import assert from "node:assert/strict";
import { test } from "node:test";
import { WorkSlices } from "./work-slices.ts";

for (const [name, otherWorkMs, expected] of [
  ["slices last 5 ms, and 20 ms once the work is overdue", 0, [5, 10, 30, 50, 70, 90, 110, 130]],
  ["overdue work gets half of a busy event loop", 30, [5, 65, 125]],
  ["an overdue slice lasts at most 50 ms", 70, [5, 125]],
] as const)
  test(name, async () => {
    let nowMs = 0;
    const yieldedAtMs: number[] = [];
    const clock = {
      now: () => nowMs,
      monotonicMs: () => nowMs,
      async sleep() {
        yieldedAtMs.push(nowMs);
        nowMs += otherWorkMs;
      },
      after: () => () => {},
    };
    const slices = new WorkSlices(clock, 12);
    for (; nowMs < 140; nowMs++) await slices.pause();
    assert.deepEqual(yieldedAtMs, expected);
  });

test("finish yields to the event loop only when the steps take long", async () => {
  const pausesFor = async (stepMs: number) => {
    let [nowMs, pauses] = [0, 0];
    const clock = {
      now: () => nowMs,
      monotonicMs: () => nowMs,
      sleep: async () => void (pauses += 1),
      after: () => () => {},
    };
    function* steps() {
      for (let count = 0; count < 640; count++) yield void (nowMs += stepMs);
      return "done";
    }
    assert.equal(await new WorkSlices(clock).finish(steps()), "done");
    return pauses;
  };
  assert.equal(await pausesFor(0.001), 0);
  assert.equal(await pausesFor(0.1), 10);
});
