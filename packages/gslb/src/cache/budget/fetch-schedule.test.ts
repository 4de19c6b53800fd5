import assert from "node:assert/strict";
import { test } from "node:test";
import { FetchSchedule } from "./fetch-schedule.ts";

const crowd = Array.from({ length: 1_000 }, (_, index) => `large/${index}`);

test("while objects keep waiting, the interval between lists doubles up to three minutes", () => {
  const schedule = new FetchSchedule();
  const listedAt = [];
  for (let nowMs = 0; nowMs < 700_000; nowMs += schedule.delayMs(nowMs))
    if (schedule.start(crowd, nowMs) === undefined) listedAt.push(nowMs / 1_000);
  assert.deepEqual(listedAt, [0, 5, 15, 35, 75, 155, 315, 495, 675]);
});

test("between lists, a namespace's few objects do not wait for another's thousand", () => {
  const schedule = new FetchSchedule();
  for (const nowMs of [0, 5_000]) schedule.start(crowd, nowMs);
  const keys = schedule.start([...crowd, "small/a", "small/b"], 10_000)!;
  assert.deepEqual(
    [keys.length, keys.filter((key) => key.startsWith("small/"))],
    [50, ["small/a", "small/b"]],
  );
});

test("a few objects never cause a list", () => {
  assert.deepEqual(new FetchSchedule().start(crowd.slice(0, 50), 0), crowd.slice(0, 50));
});

test("a failed list is retried after 5 s", () => {
  const schedule = new FetchSchedule();
  for (const nowMs of [0, 5_000, 15_000]) schedule.start(crowd, nowMs);
  schedule.fail(16_000, { wasList: true });
  assert.deepEqual([schedule.delayMs(16_000), schedule.start(crowd, 21_000)], [5_000, undefined]);
});

test("a failed request by name does not shorten the wait for a list", () => {
  const schedule = new FetchSchedule();
  for (const nowMs of [0, 5_000, 15_000, 20_000]) schedule.start(crowd, nowMs);
  schedule.fail(21_000, { wasList: false });
  assert.deepEqual(schedule.start(crowd, 26_000), crowd.slice(0, 50));
});
