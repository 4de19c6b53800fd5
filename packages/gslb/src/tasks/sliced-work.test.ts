import assert from "node:assert/strict";
import { test } from "node:test";
import { WorkSlices } from "@meridian/dns";
import { silentLogger } from "@meridian/runtime";
import { SlicedWork } from "./sliced-work.ts";

test("finishInSlices yields to the event loop only when the steps take long", async () => {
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

for (const [otherWorkMs, expected] of [
  [0, 5],
  [8, 8],
  [500, 10],
] as const)
  test(`a slice lasts ${expected} ms after ${otherWorkMs} ms of other work`, async () => {
    // In eighths of a millisecond, so that 200 steps are shorter than the longest slice.
    let ticks = 0;
    const sliceStarts: number[] = [];
    const clock = {
      now: () => ticks / 8,
      monotonicMs: () => ticks / 8,
      sleep: async () => void sliceStarts.push((ticks += otherWorkMs * 8)),
      after: () => () => {},
    };
    const stop = new AbortController();
    function* steps() {
      while (sliceStarts.length < 2) yield void (ticks += 1);
      stop.abort();
    }
    const work = new SlicedWork({ clock, log: silentLogger }, "test");
    work.start("tenant/large", steps());
    await work.run(stop.signal);
    assert.equal((sliceStarts[1]! - sliceStarts[0]!) / 8, expected + otherWorkMs);
  });
