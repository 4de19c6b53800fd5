import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import test from "node:test";
import { HugePages } from "./huge-pages.ts";
import { mmsgAvailability } from "./mmsg-availability.ts";

const sizeBytes = 2 ** 23;
const setting = "/sys/kernel/mm/transparent_hugepage/enabled";
const availability = mmsgAvailability();
const skip = availability.available ? false : availability.reason;

function growable(): SharedArrayBuffer & { grow(sizeBytes: number): void } {
  const memory = Reflect.construct(SharedArrayBuffer, [
    sizeBytes,
    { maxByteLength: 4 * sizeBytes },
  ]) as unknown;
  return memory as SharedArrayBuffer & { grow(sizeBytes: number): void };
}

function hugeKibibytes(): number {
  return Number(/AnonHugePages:\s+(\d+)/.exec(readFileSync("/proc/self/smaps_rollup", "utf8"))?.[1]);
}

function isOffered(): boolean {
  try {
    return /\[(madvise|always)\]/.test(readFileSync(setting, "utf8"));
  } catch {
    return false;
  }
}

test("collapsing and growing the memory preserves its content", { skip }, () => {
  const memory = growable();
  const written = Int32Array.from({ length: sizeBytes / 4 }, (_, index) => index * 7);
  new Int32Array(memory).set(written);
  const pages = new HugePages(memory);
  let steps = 0;
  while (!pages.areGathered) {
    pages.gather();
    assert.ok(++steps <= sizeBytes / 2 ** 21, "no more steps than huge pages fit");
  }
  memory.grow(2 * sizeBytes);
  new Int32Array(memory, sizeBytes).set(written);
  assert.deepEqual(new Int32Array(memory, 0, sizeBytes / 4), written);
  assert.deepEqual(new Int32Array(memory, sizeBytes), written);
});

test("memory smaller than a huge page has nothing to collapse", { skip }, () => {
  const memory = new SharedArrayBuffer(65_536);
  assert.equal(new HugePages(memory).areGathered, true);
});

test(
  "the kernel backs new growth with huge pages",
  { skip: skip || (isOffered() ? false : `${setting} offers none`) },
  () => {
    const before = hugeKibibytes();
    const memory = growable();
    const pages = new HugePages(memory);
    memory.grow(4 * sizeBytes);
    new Int32Array(memory).fill(1);
    assert.ok(hugeKibibytes() > before);
    assert.equal(pages.areGathered, false);
  },
);
