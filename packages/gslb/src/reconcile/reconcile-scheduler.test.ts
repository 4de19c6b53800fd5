import assert from "node:assert/strict";
import { test } from "node:test";
import { setImmediate } from "node:timers/promises";
import { ReconcileScheduler } from "./reconcile-scheduler.ts";

/** A scheduler on a manual clock. `calls` lists what it did, in order. */
function schedulerFixture(hostCount: number) {
  const state = { nowMs: 1000, isQueueEmpty: false, exists: true };
  const calls: string[] = [];
  const clock = { monotonicMs: () => state.nowMs, sleep: async () => void calls.push("yield") };
  const scheduler = new ReconcileScheduler(clock, {
    isQueueEmpty: () => state.isQueueEmpty,
    enqueueAfter: (key, ms) => calls.push(`requeue ${key} ${ms}`),
    exists: () => state.exists,
    hostCount: () => hostCount,
    publish: (key) => calls.push(`publish ${key}`),
  });
  const reconcile = (key: string, durationMs = 0): Promise<void> =>
    scheduler.run(key, () => {
      scheduler.addToBatch(key);
      scheduler.throttle(key, hostCount);
      state.nowMs += durationMs;
    });
  const isThrottled = async (key: string): Promise<boolean> => {
    let hasRun = false;
    await scheduler.run(key, () => void (hasRun = true));
    return !hasRun;
  };
  return { scheduler, state, calls, reconcile, isThrottled };
}

test("a batch is published without yielding when the queue is empty, with each Gslb once", async () => {
  const { state, calls, reconcile } = schedulerFixture(1);
  await reconcile("a");
  await reconcile("b");
  assert.equal(calls.length, 0);
  state.isQueueEmpty = true;
  await reconcile("a");
  assert.deepEqual(calls, ["publish a", "publish b"]);
});

test("a batch ends at 100 hosts, and the next one starts empty", async () => {
  const { calls, reconcile } = schedulerFixture(50);
  for (const key of ["a", "b", "c"]) await reconcile(key);
  assert.deepEqual(calls, ["publish a", "publish b", "yield"]);
});

test("a Gslb without hosts counts as one host", async () => {
  const { calls, reconcile } = schedulerFixture(0);
  for (let count = 0; count < 99; count += 1) await reconcile("a");
  assert.equal(calls.length, 0);
  await reconcile("a");
  assert.deepEqual(calls, ["publish a", "yield"]);
});

test("a batch ends after 10 ms of reconciles", async () => {
  const { calls, reconcile } = schedulerFixture(1);
  await reconcile("a", 9);
  await reconcile("b", 1);
  await reconcile("c", 9);
  assert.deepEqual(calls, ["publish a", "publish b", "yield"]);
});

test("reconciles that each empty the queue also yield after 10 ms", async () => {
  const { state, calls, reconcile } = schedulerFixture(1);
  state.isQueueEmpty = true;
  for (const key of ["a", "b", "c"]) await reconcile(key, 6);
  assert.deepEqual(calls, ["publish a", "publish b", "yield", "publish c"]);
});

test("a reconcile that throws still publishes the batch", async () => {
  const { scheduler, state, calls, reconcile } = schedulerFixture(1);
  await reconcile("a");
  state.isQueueEmpty = true;
  await assert.rejects(
    scheduler.run("b", () => assert.fail("planning failed")),
    /planning failed/,
  );
  assert.deepEqual(calls, ["publish a"]);
});

test("a Gslb is throttled by 0.5 ms for each host beyond 20, and requeued for the remaining time", async () => {
  const { scheduler, state, calls, isThrottled } = schedulerFixture(1);
  scheduler.throttle("small", 20);
  scheduler.throttle("large", 2020);
  assert.equal(await isThrottled("small"), false);
  state.nowMs += 400;
  await scheduler.run("large", () => assert.fail("reconciled while throttled"));
  assert.deepEqual(calls, ["requeue large 600"]);
  state.nowMs += 600;
  assert.equal(await isThrottled("large"), false);
});

test("a deleted Gslb is reconciled immediately, and forgetting it clears its throttle", async () => {
  const { scheduler, state, isThrottled } = schedulerFixture(1);
  scheduler.throttle("large", 2020);
  assert.equal(scheduler.hasReconciled("large"), true);
  state.exists = false;
  await scheduler.run("large", () => scheduler.forget("large"));
  assert.equal(scheduler.hasReconciled("large"), false);
  state.exists = true;
  assert.equal(await isThrottled("large"), false);
});

test("a change in another namespace ends the pause between batches, and the next batch ends with it", async () => {
  const sleep = (_ms: number, signal?: AbortSignal): Promise<void> =>
    new Promise((_, reject) => signal!.addEventListener("abort", () => reject(signal!.reason as Error)));
  const published: string[] = [];
  const scheduler = new ReconcileScheduler(
    { monotonicMs: () => 0, sleep },
    {
      isQueueEmpty: () => false,
      enqueueAfter() {},
      exists: () => true,
      hostCount: (key) => (key === "tenant/a" ? 100 : 1),
      publish: (key) => published.push(key),
    },
  );
  let running = scheduler.run("tenant/a", () => {});
  const isPaused = (): Promise<boolean> => Promise.race([running.then(() => false), setImmediate(true)]);
  scheduler.endPauseFor("tenant/b");
  assert.equal(await isPaused(), true);
  scheduler.endPauseFor("demo/app");
  assert.equal(await isPaused(), false);
  running = scheduler.run("demo/app", () => scheduler.addToBatch("demo/app"));
  assert.deepEqual([published, await isPaused()], [["demo/app"], true]);
});
