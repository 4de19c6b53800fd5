import assert from "node:assert/strict";
import { test } from "node:test";
import type { Clock } from "@meridian/runtime";
import { QueryBatches } from "./query-batches.ts";

test("a batch grows with the time that other work took, from 12 to 64 hosts", () => {
  let nowMs = 0;
  let resume = () => {};
  const clock = { monotonicMs: () => nowMs, after: (_ms, callback) => (resume = callback) } as Clock;
  const batches = new QueryBatches(clock, () => {});
  const sizes = [0, 80, 500, 1].map((busyMs) => {
    nowMs += busyMs;
    resume();
    let size = 0;
    for (; !batches.isPaused; size++) batches.add();
    return size;
  });
  assert.deepEqual(sizes, [12, 40, 64, 12]);
});

test("hosts with large responses go in smaller batches, with a pause for each record", () => {
  const batchOf = (records: number) => {
    let pauseMs;
    const clock = { monotonicMs: () => 0, after: (ms: number) => (pauseMs = ms) } as unknown as Clock;
    const batches = new QueryBatches(clock, () => {});
    let size = 0;
    for (; !batches.isPaused; size++) batches.add(records);
    return `${size} hosts, ${pauseMs} ms`;
  };
  assert.deepEqual([8, 28, 208].map(batchOf), ["12 hosts, 0 ms", "4 hosts, 8 ms", "1 hosts, 20 ms"]);
});

test("the batches of eight busy peers are together about as large as those of one", () => {
  const resumes: (() => void)[] = [];
  const clock = {
    monotonicMs: () => 0,
    after: (_ms: number, resume: () => void) => resumes.push(resume),
  } as unknown as Clock;
  const busy = new Set<QueryBatches>();
  let hosts = 0;
  for (let queue = 0; queue < 16; queue++) {
    const fill = () => {
      for (; !batches.isPaused; hosts++) batches.add();
    };
    const batches = new QueryBatches(clock, fill, busy);
    fill();
  }
  hosts = 0;
  for (const resume of resumes.splice(0)) resume();
  assert.equal(hosts, 32);
});
