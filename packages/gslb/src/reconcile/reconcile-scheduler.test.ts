import assert from "node:assert/strict";
import { test } from "node:test";
import { setImmediate } from "node:timers/promises";
import { ReconcileScheduler } from "./reconcile-scheduler.ts";

/** A scheduler on a manual clock. `calls` lists what it did, in order. */
function schedulerFixture(hostCount: number) {
  const state = { nowMs: 1000, isQueueEmpty: false, exists: true, hasWaitingFailover: false };
  const calls: string[] = [];
  const clock = { monotonicMs: () => state.nowMs, sleep: async () => void calls.push("yield") };
  const scheduler = new ReconcileScheduler(clock, {
    isQueueEmpty: () => state.isQueueEmpty,
    enqueueAfter: (key, ms) => calls.push(`requeue ${key} ${ms}`),
    hasWaitingFailover: () => state.hasWaitingFailover,
    exists: () => state.exists,
    hostCount: () => hostCount,
    reconcileEarly(key) {
      if (key === "broken/app") throw new Error("planning failed");
      state.nowMs += 5;
      scheduler.addToBatch(key);
    },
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
  return { scheduler, clock, state, calls, reconcile, isThrottled };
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

test("during a garbage collection, a batch ends after 2 ms unless a failover is waiting", async () => {
  const { clock, state, calls, reconcile } = schedulerFixture(1);
  Object.assign(clock, { garbageCollection: () => new Promise(() => {}) });
  await reconcile("a", 2);
  state.hasWaitingFailover = true;
  for (const key of ["b", "c"]) await reconcile(key, 5);
  assert.deepEqual(calls, ["publish a", "yield", "publish b", "publish c", "yield"]);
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

/** A scheduler whose first pause does not end. */
function pausedFixture() {
  const fixture = schedulerFixture(100);
  fixture.clock.sleep = () => new Promise(() => {});
  void fixture.scheduler.run("tenant/first", () => {});
  return fixture;
}

test("an expedited Gslb is published during the pause, unless it is throttled or its namespace has one waiting", async () => {
  const { scheduler, calls } = pausedFixture();
  scheduler.throttle("throttled/app", 100);
  for (const key of ["tenant/a", "tenant/b", "throttled/app", "broken/app", "demo/app"])
    scheduler.expedite(key);
  await setImmediate();
  assert.deepEqual(calls, ["publish tenant/a", "publish demo/app"]);
});

test("one pause spends at most 30 ms on expedited Gslbs", async () => {
  const { scheduler, calls } = pausedFixture();
  for (let at = 0; at < 20; at++) {
    scheduler.expedite(`team${at}/app`);
    await setImmediate();
  }
  assert.equal(calls.length, 6);
});

test("a Gslb that is expedited during a batch follows it, unless the batch includes it", async () => {
  const { scheduler, calls, reconcile } = schedulerFixture(50);
  for (const key of ["tenant/b", "demo/app"]) scheduler.expedite(key);
  for (const key of ["tenant/a", "tenant/b"]) await reconcile(key);
  assert.deepEqual(calls, ["publish tenant/a", "publish tenant/b", "publish demo/app", "yield"]);
});
