import assert from "node:assert/strict";
import { test } from "node:test";
import { finishInSlices } from "./sliced-work.ts";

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
    assert.equal(await finishInSlices(steps(), clock), "done");
    return pauses;
  };
  assert.equal(await pausesFor(0.001), 0);
  assert.equal(await pausesFor(0.1), 10);
});
