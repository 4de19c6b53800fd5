import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { test } from "node:test";
import { heapFlags, heapGrowthPercent, MemoryPressure } from "./memory-pressure.ts";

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

const short = {
  limitBytes: 256 * MiB,
  freeBytes: 44 * MiB,
  heapBytes: 100 * MiB,
  isStarting: false,
  optimizesForSize: true,
};

for (const [when, change, compactionMiB] of [
  ["half of the reserve is free", {}, 1],
  ["less is free", { freeBytes: 43 * MiB }, 12],
  ["the operator starts", { isStarting: true }, 12],
] as const)
  test(`a collection moves up to ${compactionMiB} MiB when ${when}`, () => {
    assert.deepEqual(heapFlags({ ...short, ...change }, 26), [
      "--optimize-for-size",
      "--heap-growing-percent=10",
      `--compaction-max-evacuated-bytes-mb-for-reduce-memory=${compactionMiB}`,
    ]);
  });

test("while V8 optimizes for size, the heap may grow into the memory above half of the reserve, by 10% to 30%", () => {
  const growth = (freeMiB: number, change = {}) =>
    Number(heapFlags({ ...short, freeBytes: freeMiB * MiB, ...change }, 26)[1]!.split("=")[1]);
  assert.deepEqual(
    [0, 58, 59, 70, 87].map((freeMiB) => growth(freeMiB)),
    [10, 10, 15, 25, 30],
  );
  assert.deepEqual([growth(87, { isStarting: true }), growth(87, { limitBytes: 176 * MiB })], [10, 10]);
});

test("V8 compiles later only under a limit of up to 176 MiB", () => {
  const compilesLater = (limitMiB: number) =>
    heapFlags({ ...short, limitBytes: limitMiB * MiB }, 26).includes("--invocation-count-for-maglev=3000");
  assert.deepEqual([128, 176, 177].map(compilesLater), [true, true, false]);
});

test("this version of Node accepts its flags", () => {
  const flags = heapFlags({ ...short, limitBytes: 128 * MiB }, Number.parseInt(process.versions.node));
  assert.equal(spawnSync(process.execPath, [...flags, "-e", "0"]).status, 0);
});
