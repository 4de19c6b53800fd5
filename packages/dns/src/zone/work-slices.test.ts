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
