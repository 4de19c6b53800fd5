import assert from "node:assert/strict";
import { test } from "node:test";
import type { Runtime } from "@meridian/runtime";
import { Simulation, type SimLogLine } from "@meridian/runtime/sim";
import { Registry } from "prom-client";
import { ControllerMetrics } from "../metrics/controller-metrics.ts";
import { Controller, type ControllerOptions, type ReconcileResult } from "./controller.ts";
import { terminalError } from "./reconcile-error.ts";

interface Fixture {
  readonly simulation: Simulation;
  readonly runtime: Runtime;
  readonly logged: readonly SimLogLine[];
  readonly controller: Controller;
  /** Each run as `key@ms`. */
  readonly runs: string[];
  readonly stop: () => void;
  readonly running: Promise<void>;
}

function setup(
  reconcile: (
    key: string,
    signal: AbortSignal,
    runtime: Runtime,
  ) => ReconcileResult | Promise<ReconcileResult>,
  options: Partial<ControllerOptions> = {},
): Fixture {
  return setupRaw(async (key, signal, runtime) => reconcile(key, signal, runtime), options);
}

/** Like `setup`, but `reconcile` is not wrapped in an async function. */
function setupRaw(
  reconcile: (key: string, signal: AbortSignal, runtime: Runtime) => Promise<ReconcileResult>,
  options: Partial<ControllerOptions> = {},
): Fixture {
  const logged: SimLogLine[] = [];
  const simulation = new Simulation({ seed: 1, onLog: (line) => logged.push(line) });
  const { runtime } = simulation.node({ name: "a", addresses: ["10.0.0.1"] });
  const runs: string[] = [];
  const controller = new Controller(runtime, {
    name: "test",
    ...options,
    reconcile: (key, signal) => {
      runs.push(`${key}@${Math.round(simulation.nowMs)}`);
      return reconcile(key, signal, runtime);
    },
  });
  const stopping = new AbortController();
  const running = controller.run(stopping.signal);
  return {
    simulation,
    runtime,
    logged,
    controller,
    runs,
    running,
    stop: () => stopping.abort(new Error("stop")),
  };
}

test("adds before a reconcile are deduplicated, and an add during it causes one more", async () => {
  const { simulation, controller, runs } = setup((_, __, { clock }) => clock.sleep(100));
  for (let count = 0; count < 5; count++) controller.enqueue("a");
  simulation.schedule(50, () => {
    controller.enqueue("a");
    controller.enqueue("a");
  });
  await simulation.complete(controller.idle());
  assert.deepEqual(runs, ["a@0", "a@100"]);
});

test("reconciles up to `concurrency` keys at once, but never one key concurrently", async () => {
  let most = 0;
  const now = new Set<string>();
  const { simulation, controller } = setup(
    async (key, _, { clock, random }) => {
      assert.ok(!now.has(key));
      now.add(key);
      most = Math.max(most, now.size);
      if (random.float() < 0.5) controller.enqueue(key);
      await clock.sleep(10);
      now.delete(key);
    },
    { concurrency: 3 },
  );
  for (const key of ["a", "b", "c", "d", "e", "f"]) controller.enqueue(key);
  await simulation.complete(controller.idle());
  assert.equal(most, 3);
});

test("a failing key is retried with exponential backoff and logged until it succeeds", async () => {
  let failures = 0;
  const cause = new Error("no peer");
  const { simulation, controller, runs, logged } = setup(() => {
    if (++failures <= 3) throw cause;
  });
  controller.enqueue("a");
  await simulation.run({ untilMs: 1000 });
  assert.deepEqual(runs, ["a@0", "a@5", "a@15", "a@35"]);
  assert.deepEqual(
    logged.map(({ level, message, fields }) => [
      level,
      message,
      fields["controller"],
      fields["object"],
      fields["attempt"],
      fields["error"],
    ]),
    [1, 2, 3].map((attempt) => ["warn", "reconcile failed", "test", "a", attempt, cause]),
  );
  assert.deepEqual(controller.counts, {
    succeeded: 1,
    failed: 3,
    running: 0,
    queued: 0,
    delayed: 0,
    stuck: 0,
  });
});

test("one failing key does not hold up the others", async () => {
  const { simulation, controller, runs } = setup((key) => {
    if (key === "bad") throw new Error("bad");
  });
  controller.enqueue("bad");
  controller.enqueue("good");
  await simulation.run({ untilMs: 3 });
  assert.deepEqual(runs, ["bad@0", "good@0"]);
});

test("requeueAfterMs requeues the key, and an earlier add takes precedence", async () => {
  const { simulation, controller, runs } = setup(() => ({ requeueAfterMs: 1000 }));
  controller.enqueue("a");
  simulation.schedule(300, () => controller.enqueue("a"));
  await simulation.run({ untilMs: 1500 });
  assert.deepEqual(runs, ["a@0", "a@300", "a@1300"]);
});

test("shutdown aborts and awaits running reconciles, and starts no more", async () => {
  const { simulation, controller, runs, logged, stop, running } = setup(async (_, signal, { clock }) => {
    await clock.sleep(100);
    assert.ok(signal.aborted);
    signal.throwIfAborted();
  });
  controller.enqueue("a");
  controller.enqueue("b");
  controller.enqueueAfter("c", 10);
  simulation.schedule(50, stop);
  await simulation.complete(running);
  controller.enqueue("d");
  await simulation.run({ untilMs: 10_000 });
  assert.deepEqual(runs, ["a@0"]);
  assert.deepEqual([logged.length, simulation.pendingTimers], [0, 0]);
});

test("a reconcile that times out is aborted and counts as failed", async () => {
  const { simulation, controller, logged } = setup((_, signal, { clock }) => clock.sleep(10_000, signal), {
    deadlineMs: 100,
  });
  controller.enqueue("a");
  await simulation.run({ untilMs: 101 });
  assert.equal((logged[0]?.fields["error"] as { code?: string } | undefined)?.code, "DeadlineExceeded");
});

test("each reconcile gets its full timeout, independently of the others", async () => {
  const aborted: string[] = [];
  const { simulation, controller, stop, running } = setup(
    async (key, signal, { clock }) => {
      const lastsMs = key.startsWith("short") ? 300 : 10_000;
      await clock.sleep(lastsMs, signal).catch(() => aborted.push(`${key}@${Math.round(simulation.nowMs)}`));
    },
    { deadlineMs: 1_000, concurrency: 10 },
  );
  const begins = { first: 0, "short-1": 100, second: 400, "short-2": 900, third: 1_200, last: 5_000 };
  for (const [key, atMs] of Object.entries(begins)) simulation.schedule(atMs, () => controller.enqueue(key));
  await simulation.run({ untilMs: 5_500 });
  assert.deepEqual(aborted, ["first@1000", "second@1400", "third@2200"]);
  stop();
  await simulation.complete(running);
  assert.deepEqual(aborted.slice(3), ["last@5500"]);
  assert.equal(simulation.pendingTimers, 0);
});

test("a controller runs once", async () => {
  const { controller } = setup(() => {});
  await assert.rejects(controller.run(new AbortController().signal), { code: "AlreadyRunning" });
});

test("synchronous throws and non-Error rejections affect only their own key", async () => {
  const thrown = [
    () => {
      throw new TypeError("at once");
    },
    () => Promise.reject(undefined),
    () => Promise.reject("text"),
  ];
  const { simulation, controller, runs, logged } = setupRaw((key) =>
    (thrown[Number(key)] ?? (async () => {}))(),
  );
  for (const key of ["0", "1", "2", "well"]) controller.enqueue(key);
  await simulation.run({ untilMs: 3 });
  assert.deepEqual(runs, ["0@0", "1@0", "2@0", "well@0"]);
  assert.deepEqual(
    [controller.counts.succeeded, controller.counts.failed, controller.counts.delayed],
    [1, 3, 3],
  );
  assert.deepEqual(
    logged.map(({ fields }) => String(fields["error"])),
    ["TypeError: at once", "rejected without an error value", "text"],
  );
});

test("a stuck reconcile frees its worker but keeps its key locked", async () => {
  let end = (): void => {};
  const { simulation, controller, runs, logged, stop, running } = setupRaw(
    (key) => (key === "endless" ? new Promise((resolve) => (end = resolve)) : Promise.resolve()),
    { deadlineMs: 1000 },
  );
  controller.enqueue("endless");
  controller.enqueue("other");
  await simulation.run({ untilMs: 5_999 });
  assert.deepEqual(runs, ["endless@0"]);
  await simulation.run({ untilMs: 100_000 });
  assert.deepEqual(runs, ["endless@0", "other@6000"]);
  assert.deepEqual(controller.counts, {
    succeeded: 1,
    failed: 1,
    running: 1,
    queued: 0,
    delayed: 0,
    stuck: 1,
  });
  assert.match(logged[0]?.message ?? "", /still running after its timeout/);
  end();
  await simulation.run({ untilMs: 100_001 });
  assert.deepEqual(runs.slice(2), ["endless@100000"], "it runs again, once the first run has ended");
  end();
  stop();
  await simulation.complete(running);
  assert.deepEqual([controller.counts.stuck, simulation.pendingTimers], [0, 0]);
});

test("a terminal error is logged and not retried until the key is enqueued again", async () => {
  const { simulation, controller, runs, logged } = setup(() => {
    throw terminalError("spec.size is negative");
  });
  controller.enqueue("a");
  await simulation.run({ untilMs: 10_000_000 });
  assert.deepEqual([runs, controller.counts.delayed], [["a@0"], 0]);
  assert.deepEqual(
    [logged[0]?.level, logged[0]?.message],
    ["error", "reconcile failed with a terminal error; not retrying"],
  );
  controller.enqueue("a");
  await simulation.run({ untilMs: 10_000_001 });
  assert.equal(runs.length, 2);
});

test("a draining shutdown processes queued keys until its timeout, then drops the rest", async () => {
  const { simulation, controller, runs, stop, running } = setup(
    (_, signal, { clock }) => clock.sleep(100, signal),
    {
      onStop: "drain",
      stopMs: 250,
    },
  );
  for (const key of ["a", "b", "c", "d"]) controller.enqueue(key);
  controller.enqueueAfter("late", 20);
  simulation.schedule(50, stop);
  await simulation.complete(running);
  assert.deepEqual(runs, ["a@0", "b@100", "c@200"]);
  assert.deepEqual([simulation.nowMs, simulation.pendingTimers], [300, 0]);
});

test("shutdown waits for running reconciles only until stopMs", async () => {
  const { simulation, controller, stop, running } = setupRaw(() => new Promise(() => {}), { stopMs: 2000 });
  controller.enqueue("n/a");
  simulation.schedule(50, stop);
  await assert.rejects(simulation.complete(running), { code: "DeadlineExceeded", message: /n\/a/ });
  assert.equal(simulation.nowMs, 2050);
});

test("a failing key keeps its priority, so that initial failures do not delay new changes", async () => {
  const { simulation, controller, runs } = setup(async (key, _, { clock }) => {
    await clock.sleep(10);
    if (key === "bad") throw new Error("bad");
  });
  controller.enqueue("bad", { priority: -100 });
  await simulation.run({ untilMs: 11 });
  controller.enqueue("x");
  controller.enqueue("y");
  controller.enqueue("z");
  await simulation.run({ untilMs: 45 });
  assert.deepEqual(runs, ["bad@0", "x@11", "y@21", "z@31", "bad@41"]);
});

test("no enqueue is lost under heavy load", async () => {
  const { simulation, controller, runtime } = setup(
    async (key, _, { clock, random }) => {
      seen.set(key, wanted.get(key) ?? 0);
      await clock.sleep(random.float() * 30);
      if (random.float() < 0.2) throw new Error("bad luck");
    },
    { concurrency: 3, retryMsMax: 50 },
  );
  const wanted = new Map<string, number>();
  const seen = new Map<string, number>();
  for (let step = 0; step < 500; step++) {
    const key = `n${step % 3}/${Math.floor(runtime.random.float() * 8)}`;
    simulation.schedule(step * 7, () => {
      wanted.set(key, step);
      controller.enqueue(key);
    });
  }
  await simulation.run({ untilMs: 6000 });
  assert.deepEqual([...seen].sort(), [...wanted].sort());
  assert.deepEqual([controller.counts.queued, controller.counts.running], [0, 0]);
});

test("a failing metrics provider affects neither retries nor the controller", async () => {
  const registry = new Registry();
  const { queues } = new ControllerMetrics(registry);
  const onReconcile = (): never => {
    throw new Error("meter");
  };
  const { simulation, controller, runs, stop, running, logged } = setup(() => {}, {
    meter: { queues, observe: () => ({ onReconcile }) },
  });
  controller.enqueue("a");
  await simulation.run({ untilMs: 100 });
  controller.enqueue("b");
  await simulation.run({ untilMs: 200 });
  assert.deepEqual(runs, ["a@0", "b@100"]);
  assert.deepEqual(controller.counts.failed, 0);
  assert.equal(logged.filter(({ message }) => message === "failed to record reconcile metrics").length, 2);
  stop();
  await simulation.complete(running);
});
