import assert from "node:assert/strict";
import { test } from "node:test";
import { startupFlags } from "./startup-flags.ts";

const limits = { given: "", memoryLimitBytes: 256 * 2 ** 20, heapLimitBytes: 259 * 2 ** 20, cores: 2 };

test("V8 gets fewer threads on few cores, but at least two", () => {
  assert.deepEqual(
    [1, 2, 4, 5, 64].map((cores) => startupFlags({ ...limits, cores, given: "--max-old-space-size=200" })),
    [["--v8-pool-size=2"], ["--v8-pool-size=2"], ["--v8-pool-size=3"], [], []],
  );
});

test("the heap of a small container leaves room for the rest, but gets at least half", () => {
  assert.deepEqual(
    [64, 128, 256].flatMap((mib) => startupFlags({ ...limits, cores: 8, memoryLimitBytes: mib * 2 ** 20 })),
    ["--max-old-space-size=32", "--max-old-space-size=80", "--max-old-space-size=179"],
  );
});

test("V8 chooses the heap of a very large container", () => {
  const large = { ...limits, cores: 8, memoryLimitBytes: 64 * 2 ** 30, heapLimitBytes: 4 * 2 ** 30 };
  assert.deepEqual(startupFlags(large), []);
});

test("flags that are set are kept, so the process restarts at most once", () => {
  const large = { ...limits, memoryLimitBytes: 512 * 2 ** 20 };
  const flags = startupFlags(large);
  assert.deepEqual(flags, ["--max-old-space-size=358", "--v8-pool-size=2"]);
  assert.deepEqual(startupFlags({ ...large, given: flags.join(" ") }), []);
  assert.deepEqual(startupFlags({ ...large, given: "--v8_pool_size 8" }), ["--max-old-space-size=358"]);
  assert.deepEqual(startupFlags({ ...large, given: "--max-heap-size=300" }), ["--v8-pool-size=2"]);
});

test("a process without a memory limit does not restart", () => {
  assert.deepEqual(startupFlags({ ...limits, memoryLimitBytes: 0 }), []);
});
