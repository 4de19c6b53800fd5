import assert from "node:assert/strict";
import { test } from "node:test";
import type { ConfigMap, KubeObject } from "@meridian/kube";
import { configMaps, informerHarness, type InformerHarness } from "../testdata/informer-harness.ts";
import { Controller, type ControllerOptions } from "./controller.ts";
import { watchMapped, watchObjects, watchOwned, type Source } from "./source.ts";

/** Runs a controller on an informer and records its reconciles. */
async function setup(
  sources: (harness: InformerHarness) => readonly Source[],
  options: Partial<ControllerOptions> = {},
): Promise<
  InformerHarness & { readonly runs: string[]; readonly controller: Controller; readonly ran: Promise<void> }
> {
  const harness = await informerHarness();
  const runs: string[] = [];
  const controller = new Controller(harness.runtime, {
    name: "test",
    sources: sources(harness),
    reconcile: async (key) => void runs.push(key),
    ...options,
  });
  const ran = controller.run(new AbortController().signal);
  ran.catch(() => {});
  return { ...harness, runs, controller, ran };
}

test("waits for the cache to sync, then reconciles existing objects and each change", async () => {
  const harness = await setup(({ informer }) => [watchObjects(informer)]);
  for (const name of ["a", "b"]) harness.apiServer.put(name, {});
  await harness.pass(100);
  assert.deepEqual([harness.runs, harness.controller.hasSynced], [[], false]);
  harness.start();
  await harness.pass(1000);
  assert.deepEqual([harness.runs.splice(0), harness.controller.hasSynced], [["n/a", "n/b"], true]);
  harness.apiServer.put("a", { v: "2" });
  harness.apiServer.remove("b");
  await harness.pass(1000);
  assert.deepEqual(harness.runs, ["n/a", "n/b"]);
  await harness.stop();
});

test("new changes are reconciled before initial objects", async () => {
  const harness = await setup(({ informer }) => [watchObjects(informer)], {
    reconcile: async (key) => {
      await harness.runtime.clock.sleep(100);
      harness.runs.push(key);
    },
  });
  for (let count = 0; count < 20; count++) harness.apiServer.put(`old${count}`, {});
  harness.start();
  await harness.pass(550);
  harness.apiServer.put("news", {});
  await harness.pass(10_000);
  assert.ok(harness.runs.indexOf("n/news") < 8, harness.runs.join());
  assert.equal(harness.runs.length, 21);
  await harness.stop();
});

test("a cache sync timeout stops the controller and names the resource", async () => {
  const harness = await setup(({ informer }) => [watchObjects(informer)]);
  await harness.pass(120_001);
  await assert.rejects(harness.ran, { code: "DeadlineExceeded", message: /test.*120000.*configmaps/ });
});

test("two sources on one informer keep their keys apart, and a failing source is retried", async () => {
  let failures = 2;
  const harness = await setup(({ informer }) => [
    watchObjects(informer, { predicate: { onAdd: ({ metadata }) => metadata.name === "a" } }),
    watchMapped(informer, {
      keysOf: ({ metadata }) => {
        if (metadata.name === "b" && failures-- > 0) throw new Error("not now");
        return [`mapped/${metadata.name}`];
      },
    }),
  ]);
  for (const name of ["a", "b"]) harness.apiServer.put(name, {});
  harness.start();
  await harness.pass(500);
  assert.deepEqual(harness.runs.toSorted(), ["mapped/a", "n/a"]);
  await harness.pass(5000);
  assert.deepEqual(harness.runs.toSorted(), ["mapped/a", "mapped/b", "n/a"]);
  await harness.stop();
});

test("two controllers on one informer have independent queues", async () => {
  const first = await setup(({ informer }) => [watchObjects(informer)]);
  const runs: string[] = [];
  const second = new Controller(first.runtime, {
    name: "second",
    concurrency: 4,
    sources: [watchObjects(first.informer)],
    reconcile: async (key) => {
      runs.push(`+${key}`);
      await first.runtime.clock.sleep(50);
      runs.push(`-${key}`);
    },
  });
  void second.run(new AbortController().signal);
  first.start();
  for (let version = 0; version < 20; version++) {
    first.apiServer.put("a", { v: String(version) });
    await first.pass(20);
  }
  await first.pass(1000);
  const own = runs.filter((_, index) => index % 2 === 0);
  assert.ok(
    own.every((each) => each === "+n/a"),
    "a run began before the previous one had ended",
  );
  assert.ok(own.length > 2 && first.runs.length > own.length, "changes are merged for the slow controller");
  await first.stop();
});

test("an owner change enqueues both owners", async () => {
  const queued: string[] = [];
  const informer = {
    addHandler: (handler: { onUpdate?: (old: KubeObject, now: KubeObject, about: object) => void }) => {
      handler.onUpdate?.(ownedBy("x"), ownedBy("y"), { resync: false });
      handler.onUpdate?.(ownedBy("z"), ownedBy("z"), { resync: true });
    },
  };
  watchOwned(informer as never, { owner: configMaps }).attach({
    enqueue: (key, { priority = 0 } = {}) => queued.push(`${key} ${priority}`),
  });
  assert.deepEqual(queued, ["n/x 0", "n/y 0", "n/z -100"]);
});

function ownedBy(name: string): ConfigMap {
  const owner = { apiVersion: "v1", kind: "ConfigMap", name, uid: name, controller: true };
  return {
    apiVersion: "v1",
    kind: "ConfigMap",
    metadata: { name: "o", namespace: "n", ownerReferences: [owner] },
  };
}

test("each failure is recorded as an Event on the object, with its cause", async () => {
  const observed: string[] = [];
  const harness = await setup(({ informer }) => [watchObjects(informer)], {
    reconcile: async () => {
      throw new Error("cannot write", { cause: new Error("quota is used up") });
    },
    events: {
      record: ({ metadata }, { reason, message }) => observed.push(`${metadata.name} ${reason} ${message}`),
    },
    retryMsMax: 5,
  });
  harness.apiServer.put("a", {});
  harness.start();
  await harness.pass(1000);
  assert.equal(observed[0], "a ReconcileFailed test: cannot write: quota is used up");
  assert.equal(observed.length, harness.controller.counts.failed);
  await harness.stop();
});

test("a failure to record an Event does not stop the worker", async () => {
  let failures = 0;
  const harness = await setup(({ informer }) => [watchObjects(informer)], {
    reconcile: async (key) => {
      if (key === "n/a") throw new Error("no");
      harness.runs.push(key);
    },
    events: {
      record: () => {
        failures++;
        throw new Error("the recorder is broken");
      },
    },
  });
  for (const name of ["a", "b"]) harness.apiServer.put(name, {});
  harness.start();
  await harness.pass(1000);
  assert.deepEqual(harness.runs, ["n/b"]);
  assert.ok(failures > 1);
  await harness.stop();
});
