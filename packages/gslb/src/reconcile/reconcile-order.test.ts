import assert from "node:assert/strict";
import { test } from "node:test";
import type { InformerHandler } from "@meridian/controller";
import { Simulation } from "@meridian/runtime/sim";
import { embeddedIngress } from "../resources/embedded-ingress.ts";
import type { GslbController } from "./gslb-controller.ts";
import { watchCluster } from "./triggers.ts";
import { controllerFixture, echo, gslbOf, gslbWith, hostOf } from "../testdata/controller-fixture.ts";

/** The hosts in the order of their decisions, after a change in the fleet that outdates 61 Gslbs. */
async function decidedInBurst(
  onDecide?: (gslbs: GslbController, count: number) => void,
): Promise<readonly string[]> {
  const simulation = new Simulation({ seed: 1 });
  const { runtime } = simulation.node({ name: "eu", addresses: ["10.0.0.1"] });
  const keys = [...Array.from({ length: 60 }, (_, index) => `tenant/t${index}`), "demo/app"];
  const stored = new Map(keys.map((key) => [key, gslbOf(key)]));
  let isInBurst = false;
  const decided: string[] = [];
  const gslbs = controllerFixture(runtime, {
    cached: (key) => stored.get(key)!,
    updateStatus: echo,
    onPlan() {},
    onDecide: (host) => {
      decided.push(host);
      if (isInBurst) onDecide?.(gslbs, decided.length);
    },
  });
  const stop = new AbortController();
  const running = gslbs.run(stop.signal);
  for (const key of keys) gslbs.controller.enqueue(key);
  await simulation.complete(runtime.clock.sleep(100));
  decided.length = 0;
  isInBurst = true;
  for (const key of keys) gslbs.enqueueHost(hostOf(key));
  assert.equal(gslbs.isInBurst, true);
  await simulation.complete(runtime.clock.sleep(100));
  stop.abort();
  await simulation.complete(running);
  return decided;
}

test("namespaces take turns when a change in the fleet outdates many answers", async () => {
  assert.deepEqual((await decidedInBurst()).slice(0, 3), ["tenant/t0", "demo/app", "tenant/t1"].map(hostOf));
});

test("a health change does not wait for another namespace's part of a burst", async () => {
  const decided = await decidedInBurst((gslbs, count) => count === 10 && gslbs.enqueueUrgent("demo/app"));
  assert.deepEqual(decided.slice(9, 12), ["tenant/t8", "tenant/t9", "demo/app"].map(hostOf));
});

test("a change at a peer does not wait for another namespace's part of a burst either", async () => {
  const decided = await decidedInBurst(
    (gslbs, count) => count === 10 && gslbs.enqueueHost(hostOf("demo/app")),
  );
  assert.deepEqual(decided.slice(9, 12), ["tenant/t8", "tenant/t9", "demo/app"].map(hostOf));
});

const keyOf = (at: number) => `team${at}/app${at}`;

/** The first six hosts that are planned, if `queued` namespaces each have a queued Gslb. */
async function firstPlanned(
  enqueue: (gslbs: GslbController) => void,
  queued = 30,
): Promise<readonly string[]> {
  const simulation = new Simulation({ seed: 1 });
  const { runtime } = simulation.node({ name: "eu", addresses: ["10.0.0.1"] });
  const decided: string[] = [];
  const gslbs = controllerFixture(runtime, {
    cached: gslbOf,
    updateStatus: echo,
    onPlan() {},
    onDecide: (host) => void decided.push(host),
  });
  for (let at = 0; at < queued; at++) gslbs.controller.enqueue(keyOf(at));
  enqueue(gslbs);
  const stop = new AbortController();
  const running = gslbs.run(stop.signal);
  await simulation.complete(runtime.clock.sleep(100));
  stop.abort();
  await simulation.complete(running);
  return decided.slice(0, 6);
}

test("health changes alternate with the other reconciles, however many namespaces are queued", async () => {
  const planned = await firstPlanned((gslbs) => [29, 28].forEach((at) => gslbs.enqueueUrgent(keyOf(at))));
  assert.deepEqual(planned, [0, 29, 1, 28, 2, 3].map(keyOf).map(hostOf));
});

test("a Service that affects every namespace takes only its own namespace's turns", async () => {
  const planned = await firstPlanned((gslbs) => {
    for (let at = 0; at < 30; at++) gslbs.enqueueUrgent(keyOf(at), "tenant");
    gslbs.enqueueUrgent(keyOf(29));
  });
  assert.deepEqual(planned, [0, 29, 1, 2, 3, 4].map(keyOf).map(hostOf));
});

test("a namespace's own Gslb does not wait behind the other readers of its Service", async () => {
  const planned = await firstPlanned((gslbs) => {
    for (let at = 0; at < 30; at++) gslbs.enqueueUrgent(keyOf(at), "team29");
  });
  assert.deepEqual(planned.slice(0, 2), [0, 29].map(keyOf).map(hostOf));
});

test("an edit does not wait for every namespace that reads another's Service", async () => {
  const planned = await firstPlanned((gslbs) => {
    for (let at = 0; at < 30; at++) gslbs.enqueueUrgent(keyOf(at), "tenant");
    for (const at of [28, 29]) gslbs.controller.enqueue(keyOf(at));
  }, 0);
  assert.deepEqual(planned.slice(0, 4), [28, 0, 29, 1].map(keyOf).map(hostOf));
});

test("in a burst, a change to a shared proxy is reconciled within its namespace's share", async () => {
  let before = new Set<unknown>();
  let reconciled: string[] = [];
  await decidedInBurst((gslbs, count) => {
    if (count === 10) {
      before = new Set(Array.from(gslbs.plans.values(), ({ plan }) => plan));
      for (const key of [...gslbs.plans.keys()].reverse()) gslbs.enqueueUrgent(key, "proxy");
    }
    if (count === 17)
      reconciled = [...gslbs.plans].flatMap(([key, { plan }]) => (before.has(plan) ? [] : key));
  });
  assert.deepEqual(reconciled.sort(), ["tenant/t57", "tenant/t58", "tenant/t59"]);
});

test("an edit does not wait for a burst", async () => {
  const decided = await decidedInBurst((gslbs, count) => count === 10 && gslbs.enqueueEdited("demo/app"));
  assert.deepEqual(decided.slice(9, 12), ["tenant/t8", "tenant/t9", "demo/app"].map(hostOf));
});

test("a health change does not wait for edits in every namespace", async () => {
  const planned = await firstPlanned((gslbs) => {
    for (let at = 0; at < 30; at++) gslbs.enqueueEdited(keyOf(at));
    gslbs.enqueueUrgent(keyOf(29));
  });
  assert.deepEqual(planned.slice(0, 2), [0, 29].map(keyOf).map(hostOf));
});

test("a failover of a throttled Gslb is promoted when the throttle ends", async () => {
  const simulation = new Simulation({ seed: 1 });
  const { runtime } = simulation.node({ name: "eu", addresses: ["10.0.0.1"] });
  const decided: string[] = [];
  const gslbs = controllerFixture(runtime, {
    cached: (key) => gslbWith(key, key === "demo/app" ? 30 : 1),
    updateStatus: echo,
    onPlan() {},
    onDecide: (host) => void decided.push(host),
  });
  const stop = new AbortController();
  const running = gslbs.run(stop.signal);
  for (let change = 0; change < 2; change++) {
    gslbs.enqueueUrgent("demo/app");
    await simulation.complete(gslbs.controller.idle());
  }
  assert.equal(decided.splice(0).length, 30);
  // Each batch of 100 Gslbs now takes 10 ms, and the throttle lasts 5 ms.
  const sleep = runtime.clock.sleep.bind(runtime.clock);
  runtime.clock.sleep = (ms, signal) => sleep(ms || 10, signal);
  for (let at = 0; at < 300; at++) gslbs.controller.enqueue(keyOf(at));
  await simulation.complete(runtime.clock.sleep(100));
  stop.abort();
  await simulation.complete(running);
  assert.equal(decided.indexOf(`h0.${hostOf("demo/app")}`), 101);
});

const others = Array.from({ length: 60 }, (_, at) => keyOf(at));
/** Ways to queue `demo/a`, which gives up its host, and `demo/b`, which claims it. */
const moves: Record<string, (gslbs: GslbController) => void> = {
  "is promoted"(gslbs) {
    for (const key of [...others, "demo/b", "demo/a"]) gslbs.controller.enqueue(key);
    gslbs.enqueueUrgent("demo/a");
  },
  "is expedited"(gslbs) {
    for (let round = 0; round < 10; round++)
      for (const key of others) gslbs.controller.enqueue(`${round}${key}`);
    gslbs.enqueueEdited("demo/a");
    for (const key of others) gslbs.controller.enqueue(key);
    gslbs.controller.enqueue("demo/b");
  },
  "is the first reader of a shared Gateway"(gslbs) {
    for (const key of ["demo/a", ...others, "demo/b"]) gslbs.enqueueUrgent(key, "gateways");
  },
  "is reconciled in a burst"(gslbs) {
    for (const key of [...others, "demo/a"]) gslbs.enqueueHost(hostOf(key));
    gslbs.controller.enqueue("demo/b");
    gslbs.enqueueUrgent("demo/a");
  },
};

for (const [how, enqueue] of Object.entries(moves))
  for (const change of ["deleted", "edited", "enlarged"])
    test(`a moved host is never unowned, although its ${change} Gslb ${how}`, async () => {
      const simulation = new Simulation({ seed: 1 });
      const { runtime } = simulation.node({ name: "eu", addresses: ["10.0.0.1"] });
      const stored = new Map([...others, "demo/a", "demo/b"].map((key) => [key, gslbOf(key)]));
      const owners = new Set<string | undefined>();
      const gslbs = controllerFixture(runtime, {
        cached: (key) => stored.get(key)!,
        updateStatus: echo,
        onPlan() {},
        onDecide: () => void owners.add(gslbs.claims.holder(hostOf("demo/a"))),
      });
      const stop = new AbortController();
      const running = Promise.all([gslbs.run(stop.signal), gslbs.slices.run(stop.signal)]);
      for (const key of ["demo/a", ...others]) gslbs.controller.enqueue(key);
      await simulation.complete(runtime.clock.sleep(100));
      stored.set("demo/b", { ...gslbOf("demo/a"), metadata: gslbOf("demo/b").metadata });
      stored.set("demo/a", {
        ...gslbWith("demo/c", change === "enlarged" ? 101 : 1),
        metadata: gslbOf("demo/a").metadata,
      });
      if (change === "deleted") stored.delete("demo/a");
      enqueue(gslbs);
      await simulation.complete(runtime.clock.sleep(100));
      stop.abort();
      await simulation.complete(running);
      assert.deepEqual([...owners], ["demo/a", "demo/b"]);
    });

for (const isNew of [false, true])
  test(`a host that moves to ${isNew ? "a new Gslb" : "an Ingress"} in a busy namespace is never unowned`, async () => {
    const simulation = new Simulation({ seed: 1 });
    const { runtime } = simulation.node({ name: "eu", addresses: ["10.0.0.1"] });
    const busy = Array.from({ length: 300 }, (_, at) => `busy/app${at}`);
    if (!isNew) busy.push("busy/next");
    const stored = new Map(["demo/a", ...busy].map((key) => [key, gslbOf(key)]));
    const owners = new Set<string | undefined>();
    const gslbs = controllerFixture(runtime, {
      cached: (key) => stored.get(key)!,
      updateStatus: echo,
      onPlan() {},
      onDecide: () => void owners.add(gslbs.claims.holder(hostOf("demo/a"))),
    });
    const handlers: Record<string, InformerHandler> = {};
    const informers = ["gslbs", "endpoints", "ingresses", "services", "slices", "zones", "optional"].map(
      (name) =>
        [
          name,
          { addHandler: (added: InformerHandler) => (handlers[name] = added), onChange() {}, onState() {} },
        ] as const,
    );
    watchCluster({ cache: Object.fromEntries(informers), gslbs } as never, async () => {});
    const stop = new AbortController();
    const running = gslbs.run(stop.signal);
    for (const key of stored.keys()) gslbs.controller.enqueue(key);
    await simulation.complete(runtime.clock.sleep(100));

    for (const key of busy) gslbs.enqueueUrgent(key);
    const old = gslbOf("busy/next");
    const next = { ...gslbOf("demo/a"), metadata: { ...old.metadata, generation: 1 } };
    stored.set("busy/next", next);
    if (isNew) void handlers["gslbs"]!.onAdd!(next, { initial: false });
    else
      void handlers["ingresses"]!.onUpdate!(embeddedIngress(old), embeddedIngress(next), { resync: false });
    stored.delete("demo/a");
    gslbs.controller.enqueue("demo/a");
    await simulation.complete(runtime.clock.sleep(100));
    stop.abort();
    await simulation.complete(running);
    assert.deepEqual([...owners], ["demo/a", "busy/next"]);
  });

/** Each edit is a Gslb and its hosts. The edits of one step are delivered together, between two batches. */
for (const [when, steps] of Object.entries({
  "the next owner is waiting to give up a host": [["busy/b"], ["busy/b h", "demo/a x"]],
  "its owner is waiting to give up another": [["demo/a h"], ["busy/b b h", "demo/a"]],
  "it moves again before it is planned": [
    ["other/c h", "demo/a x"],
    ["busy/b b h", "other/c"],
  ],
}))
  test(`a moved host is never unowned, although ${when}`, async () => {
    const simulation = new Simulation({ seed: 1 });
    const { runtime } = simulation.node({ name: "eu", addresses: ["10.0.0.1"] });
    const sleep = runtime.clock.sleep.bind(runtime.clock);
    runtime.clock.sleep = (ms, signal) => sleep(ms || 10, signal);
    const stored = new Map<string, ReturnType<typeof gslbOf>>();
    const owners: (string | undefined)[] = [];
    const gslbs = controllerFixture(runtime, {
      cached: (key) => stored.get(key) ?? gslbOf(key),
      updateStatus: echo,
      onPlan() {},
      onDecide: () => void owners.push(gslbs.claims.holder("h.cloud.example.com")),
    });
    const edit = (text: string): void => {
      const [key = "", ...labels] = text.split(" ");
      const rules = labels.map((label) => ({ host: `${label}.cloud.example.com`, http: { paths: [] } }));
      stored.set(key, { ...gslbOf(key), spec: { strategy: { type: "roundRobin" }, ingress: { rules } } });
      gslbs.addClaimant(key);
      gslbs.enqueueEdited(key);
    };
    const stop = new AbortController();
    const running = gslbs.run(stop.signal);
    ["demo/a h x", "busy/b b", "other/c c"].forEach(edit);
    await simulation.complete(sleep(100));
    for (let at = 0; at < 300; at++)
      for (const key of [keyOf(at), `busy/b${at}`]) gslbs.controller.enqueue(key);
    for (const edits of steps) {
      edits.forEach(edit);
      await simulation.complete(sleep(5));
    }
    await simulation.complete(sleep(200));
    stop.abort();
    await simulation.complete(running);
    assert.deepEqual([owners.includes(undefined), owners.at(-1)], [false, "busy/b"]);
  });
