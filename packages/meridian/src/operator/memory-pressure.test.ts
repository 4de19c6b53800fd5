import assert from "node:assert/strict";
import { test } from "node:test";
import { heapGrowthPercent, MemoryPressure } from "./memory-pressure.ts";

const MiB = 2 ** 20;

test("V8 optimizes for size from when memory is short until a minute after that", () => {
  const pressure = new MemoryPressure(256 * MiB);
  const at = (seconds: number, freeMiB: number) =>
    pressure.shouldOptimizeForSize({ freeBytes: freeMiB * MiB, isStarting: false, nowMs: seconds * 1000 });
  assert.deepEqual(
    [at(0, 88), at(1, 87), at(30, 87), at(89, 150), at(90, 150)],
    [false, true, true, true, false],
  );
});

test("V8 always optimizes for size under 128 MiB, and during a start under less than 512 MiB", () => {
  const byLimit = (isStarting: boolean) =>
    [128, 256, 512].map((limit) =>
      new MemoryPressure(limit * MiB).shouldOptimizeForSize({ freeBytes: 100 * MiB, isStarting, nowMs: 0 }),
    );
  assert.deepEqual(byLimit(false), [true, false, false]);
  assert.deepEqual(byLimit(true), [true, true, false]);
});

test("the heap may grow into half of the memory above the reserve, by 10% to 50%", () => {
  assert.deepEqual(
    [0, 88, 127, 128, 400].map((freeMiB) => heapGrowthPercent(freeMiB * MiB, 50 * MiB)),
    [10, 10, 30, 40, 50],
  );
});
