import assert from "node:assert/strict";
import { test } from "node:test";
import { setImmediate } from "node:timers/promises";
import { silentLogger } from "@meridian/runtime";
import { SlicedWork } from "./sliced-work.ts";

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

test("only a namespace with much work waits for a garbage collection", async () => {
  let nowMs = 0;
  let end = () => {};
  let collection: Promise<void> | undefined = new Promise((resolve) => (end = resolve));
  const clock = {
    now: () => nowMs,
    monotonicMs: () => nowMs,
    sleep: async () => {},
    after: () => () => {},
    garbageCollection: () => collection,
  };
  const doneMs = { large: 0, small: 0 };
  function* steps(name: keyof typeof doneMs, ms: number) {
    for (let count = 0; count < ms; count++) {
      doneMs[name] += 1;
      yield void (nowMs += 1);
    }
  }
  const stop = new AbortController();
  const work = new SlicedWork({ clock, log: silentLogger }, "test");
  const running = work.run(stop.signal);
  work.start("tenant/large", steps("large", 200));
  for (let round = 0; round < 3; round++) {
    await setImmediate();
    work.start("demo/small", steps("small", 40));
  }
  await setImmediate();
  assert.deepEqual(doneMs, { large: 55, small: 120 });
  collection = undefined;
  end();
  await setImmediate();
  assert.equal(doneMs.large, 200);
  stop.abort();
  await running;
});
