import assert from "node:assert/strict";
import { test } from "node:test";
import { readingOf } from "../client/object-reading.ts";
import { HandlerListener } from "../informer/handler-listener.ts";
import { SlabArena } from "../informer/slab-arena.ts";
import type { RawObject } from "../informer/raw-object.ts";
import { informerHarness } from "../testdata/informer-harness.ts";
import { json } from "../testdata/scripted-http.ts";
import {
  bookmarkOf,
  eventOf,
  failureStatus,
  listOf,
  scriptedInformer,
  watchOf,
} from "../testdata/scripted-informer.ts";

/** Regression tests for client-side issues reported against kube-apiserver (`k8s#`) and client-go (`client-go#`). */

const expired = { status: 410, steps: [{ send: failureStatus(410, "Expired") }] };

for (const [name, details] of Object.entries({
  "k8s#107133": { causes: [{ reason: "ResourceVersionTooLarge", message: "Too large resource version" }] },
  "k8s#92537, k8s#94316 (without the cause)": undefined,
})) {
  test(`${name}: relists the latest version if the server is behind the cache`, async () => {
    const message = "Timeout: Too large resource version: 900, current: 7";
    const tooLarge = { ...failureStatus(504, "Timeout", message), ...(details !== undefined && { details }) };
    const { requested, pass, cache, informer } = scriptedInformer([
      listOf("5", ["a@5"]),
      watchOf(bookmarkOf("900")),
      expired,
      json(tooLarge, 504),
      listOf("7", ["a@5", "b@7"]),
    ]);
    await pass(120_000);
    assert.deepEqual(requested(), ["list 0", "watch 5", "watch 900", "list 900", 'list ""', "watch 7"]);
    assert.deepEqual([cache(), informer.version], [["a@5", "b@7"], "7"]);
  });
}

test("k8s#129266: a 410 causes a relist, and a second 410 a list of the latest version", async () => {
  const { requested, pass, cache } = scriptedInformer([
    listOf("5", ["a@5"]),
    expired,
    json(failureStatus(410, "Expired"), 410),
    listOf("9", ["a@8"]),
  ]);
  await pass(10_000);
  assert.deepEqual(requested(), ["list 0", "watch 5", "list 5", 'list ""', "watch 9"]);
  assert.deepEqual(cache(), ["a@8"]);
});

test("k8s#140890: a streaming list without an end marker falls back to a list, even if events keep arriving", async () => {
  const chatter = Array.from({ length: 60 }, (_, at) => [
    bookmarkOf(String(10 + at)),
    { waitMs: 5_000 },
  ]).flat();
  const { requested, pass, cache, observed } = scriptedInformer(
    [{ steps: [eventOf("ADDED", "a@5"), ...chatter], open: true }, listOf("80", ["a@5"])],
    { watchList: true },
  );
  await pass(59_000);
  assert.deepEqual(observed, [], "handlers are not notified of an incomplete list");
  await pass(11_000);
  assert.deepEqual(requested(), ['watch ""', "list 0", "watch 80"]);
  assert.deepEqual(cache(), ["a@5"]);
});

test("k8s#129408: changes between the list and the watch are delivered", async () => {
  const { apiServer, informer, start, simulation, pass, isEqual } = await informerHarness();
  for (const name of ["a", "b"]) apiServer.put(name, { v: "1" });
  start();
  await simulation.run({ until: () => informer.hasSynced });
  assert.equal(apiServer.watchesOpened, 0, "the watch is not open yet");
  apiServer.remove("a");
  apiServer.put("c", { v: "1" });
  await pass(5_000);
  assert.ok(isEqual());
});

test("k8s#86015: changes found by a relist also reach handlers without resync", async () => {
  const { observed, pass } = scriptedInformer([
    listOf("5", ["a@5", "b@3"]),
    expired,
    listOf("9", ["a@8", "b@3"]),
  ]);
  await pass(10_000);
  assert.deepEqual(observed.slice(2), ["update a@5 a@8"]);
});

test("k8s#115658, k8s#27004: a short-lived object gives both an add and a delete, or neither", async () => {
  const { apiServer, informer, start, pass, runtime, isEqual } = await informerHarness();
  apiServer.put("slow", { v: "1" });
  const known = new Set<string>();
  informer.addHandler({
    async onAdd({ metadata }) {
      await runtime.clock.sleep(10_000, new AbortController().signal);
      assert.ok(!known.has(metadata.name ?? ""));
      known.add(metadata.name ?? "");
    },
    onDelete: ({ metadata }) => assert.ok(known.delete(metadata.name ?? "")),
  });
  start();
  await pass(5_000);
  apiServer.put("brief", { v: "1" });
  apiServer.put("gone in a gap", { v: "1" });
  await pass(100);
  apiServer.remove("brief");
  apiServer.endWatches();
  apiServer.remove("gone in a gap");
  apiServer.tick();
  apiServer.compact();
  apiServer.remove("slow");
  await pass(120_000);
  assert.deepEqual([...known], []);
  assert.equal(informer.status.handlerErrors, 0);
  assert.ok(isEqual());
});

test("client-go#1312: a resync reaches exactly the handlers that are due, from the first period on", async () => {
  const { apiServer, informer, start, pass } = await informerHarness();
  apiServer.put("a", { v: "1" });
  const counts = { often: 0, seldom: 0, never: 0 };
  const count = (name: keyof typeof counts) => ({
    onUpdate: (_: unknown, __: unknown, { resync }: { readonly resync: boolean }) => {
      assert.ok(resync);
      counts[name]++;
    },
  });
  informer.addHandler(count("often"), { resyncMs: 10_000 });
  informer.addHandler(count("seldom"), { resyncMs: 25_000 });
  informer.addHandler(count("never"));
  start();
  await pass(11_000);
  assert.deepEqual(counts, { often: 1, seldom: 0, never: 0 });
  await pass(41_000);
  assert.deepEqual(counts, { often: 5, seldom: 2, never: 0 });
  assert.equal(apiServer.lists, 1, "no further list request is sent");
});

test("client-go#1330: a hung handler costs one entry per object, which is freed on removal", async () => {
  const arena = new SlabArena<unknown>((value) => value);
  const listener = new HandlerListener<unknown>(
    { onKey: () => new Promise(() => {}) },
    {
      clock: { monotonicMs: () => 0, after: () => () => {} },
      objects: arena,
      stopped: false,
      onError: (error) => assert.ifError(error),
      onRemove: () => {},
    },
  );
  listener.present([]);
  let before: RawObject<unknown> | undefined;
  for (let version = 1; version <= 20_000; version++) {
    const metadata = { name: `o${version % 10}`, uid: "u", resourceVersion: String(version) };
    const after = arena.put(readingOf({ metadata, data: { text: "x".repeat(500) } }));
    listener.change([{ key: after.key, before: undefined, after }]);
    arena.release(after);
    if (version % 100 === 0) await Promise.resolve();
    before = after;
  }
  assert.ok(listener.pending <= 10, String(listener.pending));
  assert.ok(arena.bytes < 64 * 1024, String(arena.bytes));
  assert.ok(before !== undefined && before.holders === 1);
  listener.remove();
  assert.deepEqual([listener.pending, before.holders], [0, 0]);
});
