import assert from "node:assert/strict";
import { test } from "node:test";
import { nodeClock } from "./node-clock.ts";

test("tasks that yield with sleep(0) take turns, and the event loop polls between any two slices", async () => {
  let iteration = 0;
  const count = (): void => {
    iteration += 1;
    counter = setImmediate(count);
  };
  let counter = setImmediate(count);
  const slices: { name: string; iteration: number }[] = [];
  const work = async (name: string): Promise<void> => {
    for (let slice = 0; slice < 3; slice++) {
      await nodeClock.sleep(0);
      slices.push({ name, iteration });
      // Long enough for a timer of the other task to become due.
      Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 3);
    }
  };
  await Promise.all([work("a"), work("b")]);
  clearImmediate(counter);
  assert.equal(slices.map(({ name }) => name).join(""), "ababab");
  assert.equal(new Set(slices.map((slice) => slice.iteration)).size, 6);
});

test("cancelling a callback without a delay leaves the others, even those with the same function", async () => {
  let calls = 0;
  const callback = (): void => void (calls += 1);
  nodeClock.after(0, callback)();
  nodeClock.after(0, callback);
  nodeClock.after(-1, callback);
  await nodeClock.sleep(0);
  assert.equal(calls, 2);
});

test("input is read again after a long iteration, but constant input does not starve a callback", async () => {
  const iterationsUntilTurn = async (longIterations: number): Promise<number> => {
    let iterations = 0;
    const count = (): void => {
      if (iterations++ < longIterations) Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 25);
      counter = setImmediate(count);
    };
    let counter = setImmediate(count);
    await nodeClock.sleep(0);
    clearImmediate(counter);
    return iterations;
  };
  assert.ok((await iterationsUntilTurn(1)) >= 2);
  assert.equal(await iterationsUntilTurn(Infinity), 3);
});

test("work that yields with priority gets three of four turns", async () => {
  let turns = "";
  const work = async (name: string, count: number, pause: () => Promise<void>) => {
    for (let slice = 0; slice < count; slice++) {
      await pause();
      turns += name;
    }
  };
  await Promise.all([
    work("a", 2, () => nodeClock.sleep(0)),
    work("b", 1, () => nodeClock.sleep(0)),
    work("P", 14, () => nodeClock.yieldWithPriority!()),
  ]);
  assert.equal(turns, "PPPaPPPbPPPaPPPPP");
});
