import assert from "node:assert/strict";
import { test } from "node:test";
import type { ConfigMap } from "@meridian/kube";
import { NetworkError } from "@meridian/runtime";
import type { ApiError } from "../client/api-error.ts";
import { ContainerScanner } from "../client/container-scanner.ts";
import { documentStart } from "../client/json-stream.ts";
import { KubeClient } from "../client/kube-client.ts";
import { Informer } from "../informer/informer.ts";
import { configMaps, informerHarness } from "../testdata/informer-harness.ts";
import { json, scriptedHarness } from "../testdata/scripted-http.ts";
import {
  bookmarkOf,
  eventOf,
  failureStatus,
  listOf,
  scriptedInformer,
  watchOf,
} from "../testdata/scripted-informer.ts";

/** Regression tests for issues reported against kubernetes-client/javascript (`js#`). */

test("js#596: a stalled connection is detected within 30 s, and each change is delivered once", async () => {
  const { apiServer, informer, start, pass, simulation } = await informerHarness();
  apiServer.put("a", { v: "1" });
  const observed: string[] = [];
  informer.addHandler({
    onAdd: ({ metadata, data }) => void observed.push(`add ${metadata.name}=${data?.["v"]}`),
    onUpdate: (_, { metadata, data }) => void observed.push(`update ${metadata.name}=${data?.["v"]}`),
    onDelete: ({ metadata }) => void observed.push(`delete ${metadata.name}`),
  });
  start();
  await pass(60_000);
  assert.ok(informer.connected);
  simulation.partition("client", "server");
  const cutAtMs = simulation.nowMs;
  apiServer.put("a", { v: "2" });
  apiServer.put("b", { v: "1" });
  apiServer.remove("a");
  await simulation.run({ until: () => !informer.connected, untilMs: cutAtMs + 60_000 });
  assert.ok(simulation.nowMs - cutAtMs <= 30_000, `noticed after ${simulation.nowMs - cutAtMs} ms`);
  assert.ok(
    informer.lagMs() >= simulation.nowMs - cutAtMs,
    "the lag grows while the informer is disconnected",
  );
  simulation.heal();
  await pass(60_000);
  assert.deepEqual(observed, ["add a=1", "update a=2", "add b=1", "delete a"]);
  assert.equal(informer.resyncs, 0);
});

test("js#596: an idle watch on a healthy connection is not reopened", async () => {
  const { apiServer, informer, start, pass } = await informerHarness();
  start();
  await pass(290_000);
  assert.equal(apiServer.watchesOpened, 1);
  assert.ok(informer.connected);
});

test("js#958: a watch that times out resumes from the last version without a relist", async () => {
  const { requested, observed, pass } = scriptedInformer([
    listOf("5", ["a@4"]),
    watchOf(eventOf("MODIFIED", "a@7")),
    watchOf(eventOf("MODIFIED", "a@8")),
  ]);
  await pass(130_000);
  assert.deepEqual(requested(), ["list 0", "watch 5", "watch 7", "watch 8"]);
  assert.deepEqual(observed, ["add a@4 initial", "update a@4 a@7", "update a@7 a@8"]);
});

test("js#1496: recovers from a connection reset during a watch", async () => {
  const reset = new NetworkError("Broken", "connection reset by peer");
  const { requested, observed, pass, informer } = scriptedInformer([
    listOf("5", []),
    { steps: [eventOf("ADDED", "a@6"), { waitMs: 5_000 }, { fail: reset }] },
    watchOf(eventOf("ADDED", "b@7")),
  ]);
  await pass(30_000);
  assert.deepEqual(requested(), ["list 0", "watch 5", "watch 6"]);
  assert.deepEqual(observed, ["add a@6", "add b@7"]);
  assert.match(informer.status.lastFailure?.message ?? "", /connection reset by peer/);
  assert.ok(informer.connected);
});

test("js#3020: the request timeout does not end an active watch", async () => {
  const steps = Array.from({ length: 200 }, (_, at) => [
    eventOf("MODIFIED", `a@${6 + at}`),
    { waitMs: 1000 },
  ]).flat();
  const { requested, pass, informer } = scriptedInformer([listOf("5", ["a@5"]), { steps, open: true }]);
  await pass(195_000);
  assert.deepEqual(requested(), ["list 0", "watch 5"]);
  assert.ok(informer.status.events >= 195);
});

test("js#2665: a request that gets no response times out and is retried", async () => {
  const silence = { delayMs: 10 ** 9 };
  const { requested, pass, cache } = scriptedInformer([silence, listOf("5", ["a@5"]), silence, watchOf()]);
  await pass(29_000);
  assert.equal(requested().length, 1);
  await pass(70_000);
  assert.deepEqual(requested(), ["list 0", "list 0", "watch 5", "watch 5"]);
  assert.deepEqual(cache(), ["a@5"]);
});

test("js#2367: each watch has a server-side and a client-side timeout", async () => {
  const { queries, pass, informer, requested } = scriptedInformer([listOf("5", []), { open: true }]);
  await pass(1000);
  const seconds = Number(queries("watch=1")[0]?.["timeoutSeconds"]);
  assert.ok(seconds >= 300 && seconds <= 600, String(seconds));
  // The server keeps the watch open past its timeout, so the client closes it.
  await pass((seconds + 20) * 1000);
  assert.deepEqual(requested(), ["list 0", "watch 5", "watch 5"]);
  assert.ok(informer.connected);
});

test("js#2424: bookmarks keep an idle cache current, and an unchanged relist calls no handler", async () => {
  const { requested, observed, pass } = scriptedInformer([
    listOf("5", ["a@4"]),
    watchOf(bookmarkOf("900")),
    { status: 410, steps: [{ send: failureStatus(410, "Expired") }] },
    listOf("1000", ["a@4"]),
  ]);
  await pass(120_000);
  assert.deepEqual(requested(), ["list 0", "watch 5", "watch 900", "list 900", "watch 1000"]);
  assert.deepEqual(observed, ["add a@4 initial"]);
});

test("js#288: the scanner does not retain streamed objects", () => {
  const scanner = new ContainerScanner({
    containerBytesMax: 2 ** 24,
    between: documentStart,
    onContainer: () => {},
  });
  const small = 128 * 1024;
  scanner.push(Buffer.from(`{"type":"ADDED","object":{"data":"${"x".repeat(2 ** 21)}"}}`));
  for (let at = 0; at < 10_000; at++) scanner.push(Buffer.from('{"type":"ADDED","object":{}}\n'));
  assert.ok(scanner.octets.length <= small, String(scanner.octets.length));
});

test("js#2893: reconnecting watches reuse one HTTP client", async () => {
  const { clientOptions, pass, requests, openBodies } = scriptedInformer([
    listOf("5", []),
    ...Array.from({ length: 1000 }, () => ({ steps: [{ waitMs: 2000 }] })),
  ]);
  await pass(2_100_000);
  assert.ok(requests.length > 1000);
  assert.equal(clientOptions.length, 1);
  assert.ok(openBodies() <= 1);
});

test("js#680: recovers from a one-hour outage without unhandled rejections", async () => {
  const refused = new NetworkError("Refused", "connection refused");
  const failures: unknown[] = [];
  const { pass, cache, informer } = scriptedInformer(
    [...Array.from({ length: 100 }, () => refused), listOf("5", ["a@5"])],
    { onFailure: (error) => void failures.push(error) },
  );
  await pass(3_600_000);
  assert.ok(failures.slice(0, 100).every((error) => (error as ApiError).reason === "Unreachable"));
  assert.deepEqual([cache(), informer.connected], [["a@5"], true]);
});

test("js#2389: a watch that breaks right after its headers ends once, and is followed by one request", async () => {
  const { requested, pass, informer } = scriptedInformer([
    listOf("5", []),
    { steps: [{ fail: new NetworkError("Broken", "premature close") }] },
    listOf("5", []),
  ]);
  await pass(60_000);
  assert.equal(informer.status.failures, 1);
  assert.deepEqual(requested(), ["list 0", "watch 5", "list 5", "watch 5"]);
});

for (const [name, status] of Object.entries({
  "js a88bb13c: an ERROR event with code 410": failureStatus(410, ""),
  "js R21: an ERROR event with reason Expired and no code": failureStatus(0, "Expired"),
  "js R21: an ERROR event with reason Gone": failureStatus(0, "Gone"),
})) {
  test(`${name} ends the watch at once and leads to a list, though the stream stays open`, async () => {
    const { requested, pass, cache, observed } = scriptedInformer([
      listOf("5", ["a@5"]),
      { steps: [{ waitMs: 5_000 }, { send: { type: "ERROR", object: status } }], open: true },
      listOf("9", ["a@5", "b@8"]),
    ]);
    await pass(6_000);
    assert.deepEqual(requested(), ["list 0", "watch 5", "list 5", "watch 9"]);
    assert.deepEqual(cache(), ["a@5", "b@8"]);
    assert.deepEqual(observed, ["add a@5 initial", "add b@8"]);
  });
}

for (const code of [401, 403, 429, 500, 503]) {
  test(`a watch that fails with ${code} is reported and retried`, async () => {
    const failures: string[] = [];
    const refusal = json(failureStatus(code, "SomeReason"), code);
    const { pass, informer, cache } = scriptedInformer(
      [listOf("5", ["a@5"]), refusal, ...(code === 429 ? [] : [listOf("6", ["a@5"])]), { open: true }],
      { onFailure: (error) => void failures.push((error as Error).message) },
    );
    await pass(60_000);
    assert.ok(informer.connected);
    assert.deepEqual(cache(), ["a@5"]);
    assert.match(failures.join(), new RegExp(`^cannot watch configmaps.*${code}`));
  });
}

test("onFailure can stop the informer", async () => {
  const harness = scriptedHarness(() => json(failureStatus(403, "Forbidden"), 403));
  const informer = new Informer<ConfigMap>(harness.runtime, {
    client: new KubeClient(harness.runtime, { origin: "https://h" }),
    type: configMaps,
    onFailure: () => "stop",
  });
  const ended = assert.rejects(informer.run(new AbortController().signal), { reason: "Forbidden" });
  await harness.simulation.complete(ended);
});

test("an object recreated during a disconnect is a delete and an add, not an update", async () => {
  const { observed, pass } = scriptedInformer([
    listOf("5", ["a@5#first"]),
    { status: 410, steps: [{ send: failureStatus(410, "Expired") }] },
    listOf("9", ["a@8#second"]),
  ]);
  await pass(10_000);
  assert.deepEqual(observed, ["add a@5 initial", "delete a@5 missed", "add a@8"]);
});

test("a deletion found by a relist is marked as missed and has the last known state", async () => {
  const { observed, pass } = scriptedInformer([
    listOf("5", ["a@5"]),
    { status: 410, steps: [{ send: failureStatus(410, "Expired") }] },
    listOf("9", []),
  ]);
  await pass(10_000);
  assert.deepEqual(observed, ["add a@5 initial", "delete a@5 missed"]);
});

test("a delete of an unknown object is ignored, and keys of different namespaces never collide", async () => {
  const other = {
    kind: "ConfigMap",
    metadata: { name: "a", namespace: "m", uid: "m", resourceVersion: "7" },
  };
  const { observed, pass, informer } = scriptedInformer([
    listOf("5", ["a@5"]),
    {
      steps: [eventOf("DELETED", "unknown@6"), { send: { type: "ADDED", object: other } }],
      open: true,
    },
  ]);
  await pass(1_000);
  assert.deepEqual(observed, ["add a@5 initial", "add a@7"]);
  assert.deepEqual([...informer.lister.keys()], ["n/a", "m/a"]);
  assert.equal(informer.version, "7");
});
