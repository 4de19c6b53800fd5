import assert from "node:assert/strict";
import { test } from "node:test";
import type { ConfigMap } from "@meridian/kube";
import { NetworkError } from "@meridian/runtime";
import { informerHarness } from "../testdata/informer-harness.ts";
import { json } from "../testdata/scripted-http.ts";
import { eventOf, failureStatus, listOf, scriptedInformer, watchOf } from "../testdata/scripted-informer.ts";

/** Regression tests for issues reported against kubernetes-fluent-client (`kfc#`) and Pepr (`pepr#`). */

test("pepr#745: an unresponsive watch is reopened without a relist", async () => {
  const { requested, pass, informer, observed } = scriptedInformer([
    listOf("5", ["a@5"]),
    { open: true },
    watchOf(eventOf("MODIFIED", "a@6")),
  ]);
  await pass(90 * 60_000);
  assert.ok(
    !requested()
      .slice(1)
      .some((request) => request.startsWith("list")),
  );
  assert.deepEqual(observed, ["add a@5 initial", "update a@5 a@6"]);
  assert.ok(informer.connected);
});

test("pepr#283: a duplicate event is delivered once, on the same watch or the next", async () => {
  const { observed, pass } = scriptedInformer([
    listOf("5", ["a@5"]),
    watchOf(eventOf("MODIFIED", "a@6"), eventOf("MODIFIED", "a@6")),
    watchOf(eventOf("MODIFIED", "a@6"), eventOf("MODIFIED", "a@7")),
  ]);
  await pass(100_000);
  assert.deepEqual(observed, ["add a@5 initial", "update a@5 a@6", "update a@6 a@7"]);
});

test("kfc#979, kfc#987: honours Retry-After and resumes without losing events", async () => {
  const busy = json(failureStatus(429, "TooManyRequests"), 429, { "retry-after": "20" });
  const { requested, observed, pass } = scriptedInformer([
    listOf("5", ["a@5"]),
    busy,
    busy,
    watchOf(eventOf("MODIFIED", "a@6")),
  ]);
  await pass(19_900);
  assert.equal(requested().length, 2);
  await pass(20_000);
  assert.equal(requested().length, 3);
  await pass(60_000);
  assert.deepEqual(requested().slice(0, 4), ["list 0", "watch 5", "watch 5", "watch 5"]);
  assert.deepEqual(observed, ["add a@5 initial", "update a@5 a@6"]);
});

test("kfc#1043, kfc#1000: consecutive failures of any kind are all retried", async () => {
  const { requested, pass, informer, cache } = scriptedInformer([
    listOf("5", ["a@5"]),
    { steps: [{ waitMs: 5_000 }, { fail: new NetworkError("Broken", "reset") }] },
    new NetworkError("Unreachable", "no route to host"),
    new NetworkError("Timeout", "the TLS handshake took too long"),
    new Error("fetch failed"),
    json("<html>", 502),
    { steps: [{ send: "no json" }] },
    listOf("8", ["a@5", "b@7"]),
  ]);
  await pass(300_000);
  assert.ok(informer.connected);
  assert.deepEqual(cache(), ["a@5", "b@7"]);
  assert.ok(requested().length >= 8);
});

test("kfc#1105: a failed handler call is retried without blocking other objects", async () => {
  const { apiServer, informer, start, pass } = await informerHarness();
  for (const name of ["bad", "good"]) apiServer.put(name, { v: "1" });
  const observed: string[] = [];
  let healed = false;
  const registration = informer.addHandler({
    onAdd({ metadata, data }) {
      observed.push(`add ${metadata.name}=${data?.["v"]}`);
      if (metadata.name === "bad" && !healed) throw new Error("not today");
    },
    onUpdate: (old, { metadata, data }) =>
      void observed.push(`update ${metadata.name} ${old.data?.["v"]} ${data?.["v"]}`),
  });
  start();
  await pass(500);
  assert.ok(registration.hasSynced, "one failing object does not block the initial sync");
  assert.deepEqual(observed.splice(0), ["add bad=1", "add good=1"]);
  apiServer.put("bad", { v: "2" });
  apiServer.put("good", { v: "2" });
  apiServer.endWatches();
  apiServer.tick();
  apiServer.compact();
  await pass(7_000);
  const calls = observed.splice(0);
  assert.ok(calls.includes("update good 1 2"));
  // Retried after 1, 2 and 4 s with the latest state, and still as an add, since no call has succeeded.
  assert.deepEqual(
    calls.filter((call) => call.includes("bad")),
    ["add bad=2", "add bad=2", "add bad=2"],
  );
  assert.equal(registration.pending, 1);
  healed = true;
  await pass(60_000);
  assert.deepEqual(observed, ["add bad=2"]);
  assert.equal(registration.pending, 0);
  assert.equal(informer.status.handlerErrors, 4);
  apiServer.put("bad", { v: "3" });
  await pass(1000);
  assert.deepEqual(observed.slice(1), ["update bad 2 3"]);
});

test("kfc#1105: lists never overlap", async () => {
  const slow = { ...listOf("5", ["a@5"]), delayMs: 20_000 };
  const { requested, pass } = scriptedInformer([slow, { open: true }], { resyncMs: 1_000 });
  await pass(19_000);
  assert.deepEqual(requested(), ["list 0"]);
  await pass(60_000);
  assert.deepEqual(requested(), ["list 0", "watch 5"]);
});

test("kfc#424: many reconnects leave one open stream and leak nothing", async () => {
  const { pass, openBodies, informer } = scriptedInformer([
    listOf("5", ["a@5"]),
    ...Array.from({ length: 500 }, (_, at) => ({
      steps: [eventOf("MODIFIED", `a@${6 + at}`), { waitMs: 1500 }],
    })),
  ]);
  await pass(740_000);
  assert.ok(informer.status.watches > 400);
  assert.equal(openBodies(), 1);
  assert.ok(informer.status.bytes <= 16 * 1024, String(informer.status.bytes));
});

test("kfc#440: a failure is followed by one request, never by two at a time", async () => {
  const breaks = (at: number): object => ({
    steps: [
      eventOf("MODIFIED", `a@${6 + at}`),
      { waitMs: 2_000 },
      { fail: new NetworkError("Broken", "reset") },
    ],
  });
  const { requested, pass, openBodies } = scriptedInformer([
    listOf("5", ["a@5"]),
    ...[0, 1, 2, 3, 4].map(breaks),
  ]);
  for (let second = 0; second < 60; second++) {
    await pass(1_000);
    assert.ok(openBodies() <= 1);
  }
  assert.deepEqual(requested(), ["list 0", ...[5, 6, 7, 8, 9, 10].map((version) => `watch ${version}`)]);
});

test("kfc#258: deletes during a disconnect are delivered, and a recreated object is a delete and an add", async () => {
  const { observed, pass, cache } = scriptedInformer([
    listOf("5", ["a@1", "b@2#one", "c@3"]),
    { status: 410, steps: [{ send: failureStatus(410, "Expired") }] },
    listOf("9", ["b@8#two", "c@3"]),
  ]);
  await pass(10_000);
  assert.deepEqual(observed.slice(3), ["delete a@1 missed", "delete b@2 missed", "add b@8"]);
  assert.deepEqual(cache(), ["b@8", "c@3"]);
});

test("pepr#1119: handlers are independent, and each one's calls for an object never overlap", async () => {
  const { apiServer, informer, start, pass, runtime } = await informerHarness();
  const calls: Record<string, string[]> = { first: [], second: [] };
  const running = new Set<string>();
  for (const name of ["first", "second"]) {
    const observed = async (object: ConfigMap): Promise<void> => {
      const call = `${name} ${object.metadata.name}`;
      assert.ok(!running.has(call), `${call} overlaps`);
      running.add(call);
      await runtime.clock.sleep(name === "first" ? 700 : 10, new AbortController().signal);
      running.delete(call);
      calls[name]?.push(`${object.metadata.name}=${object.data?.["v"]}`);
    };
    informer.addHandler({ onAdd: observed, onUpdate: (_, object) => observed(object) });
  }
  start();
  await pass(100);
  for (let v = 1; v <= 5; v++) {
    for (const name of ["a", "b"]) apiServer.put(name, { v: String(v) });
    await pass(100);
  }
  await pass(30_000);
  assert.deepEqual(
    calls["second"],
    [1, 2, 3, 4, 5].flatMap((v) => [`a=${v}`, `b=${v}`]),
  );
  assert.deepEqual(calls["first"]?.slice(-2).sort(), ["a=5", "b=5"]);
  assert.equal(informer.status.handlerErrors, 0);
});
