import assert from "node:assert/strict";
import { test, type TestContext } from "node:test";
import { Simulation } from "@meridian/runtime/sim";
import { controllerFixture, gslbOf, hostOf } from "../testdata/controller-fixture.ts";

const keysOf = (namespace: string, length: number) =>
  Array.from({ length }, (_, at) => `${namespace}/${namespace}${at}`);
const [noisy, quiet] = [keysOf("noisy", 150), keysOf("quiet", 300)];

/** A controller whose batches take a second, and in which the namespace `noisy` changes faster than that. */
async function withChurn(t: TestContext, source: "local" | "peer") {
  const simulation = new Simulation({ seed: 1 });
  const { runtime } = simulation.node({ name: "eu", addresses: ["10.0.0.1"] });
  const { clock } = runtime;
  const sleep = clock.sleep.bind(clock);
  // Only the pause between batches has no signal.
  t.mock.method(clock, "sleep", (ms: number, signal?: AbortSignal) =>
    sleep(signal === undefined ? 1_000 : ms, signal),
  );
  const [decided, written] = [new Set<string>(), new Set<string>()];
  const gslbs = controllerFixture(runtime, {
    cached: gslbOf,
    keys: [...noisy, ...quiet],
    updateStatus: async (_type, object) => {
      written.add(`${object.metadata.namespace}/${object.metadata.name}`);
      return object;
    },
    onPlan() {},
    onDecide: (host) => void decided.add(host),
  });
  void gslbs.run(new AbortController().signal);
  const churn = () => {
    for (const key of noisy)
      if (source === "local" || gslbs.enqueueHost(hostOf(key)) === undefined) gslbs.controller.enqueue(key);
    clock.after(300, churn);
  };
  const pass = (ms: number) => simulation.run({ untilMs: simulation.nowMs + ms });
  churn();
  await pass(3_000);
  for (const key of quiet) gslbs.controller.enqueue(key);
  return {
    gslbs,
    pass,
    decided: () => quiet.filter((key) => decided.has(hostOf(key))).length,
    written: () => quiet.filter((key) => written.has(key)).length,
  };
}

test("the controller catches up although its queue is never empty", async (t) => {
  const { gslbs, pass, decided } = await withChurn(t, "local");
  const seen: unknown[] = [];
  void gslbs.controller.idle().then(() => seen.push("idle"));
  void gslbs.caughtUp().then(() => seen.push(decided()));
  await pass(12_000);
  assert.deepEqual(seen, [300]);
});

test("a namespace's statuses are written although another keeps the queue busy", async (t) => {
  const { pass, written } = await withChurn(t, "local");
  await pass(30_000);
  assert.equal(written(), 300);
});

test("new Gslbs get answers although a peer keeps changing many others", async (t) => {
  const { pass, decided } = await withChurn(t, "peer");
  await pass(30_000);
  assert.ok(decided() >= 50, `${decided()} Gslbs`);
});
