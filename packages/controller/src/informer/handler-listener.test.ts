import assert from "node:assert/strict";
import { test } from "node:test";
import { setFlagsFromString } from "node:v8";
import { runInNewContext } from "node:vm";
import { readingOf } from "../client/object-reading.ts";
import { HandlerListener } from "./handler-listener.ts";
import { SlabArena } from "./slab-arena.ts";
import { SlicedDecoder } from "./sliced-decoder.ts";

setFlagsFromString("--expose-gc");
const collectGarbage = runInNewContext("gc") as () => void;

test("a large object is not decoded again if garbage is collected while its delivery yields", async (context) => {
  const arena = new SlabArena<object>((value) => value);
  const large = { metadata: { name: "large", resourceVersion: "1" }, data: "x".repeat(300_000) };
  const object = arena.put(readingOf(large), "large");
  object.decode();
  const parse = context.mock.method(JSON, "parse");
  const after = (_ms: number, callback: () => void) => {
    const immediate = setImmediate(() => {
      collectGarbage();
      callback();
    });
    return () => clearImmediate(immediate);
  };

  const delivered = await new Promise((onAdd, onError) => {
    const options = {
      clock: { monotonicMs: () => 0, after },
      objects: arena,
      stopped: false,
      onError,
      onRemove() {},
    };
    new HandlerListener({ onAdd }, options).change([{ key: "large", before: undefined, after: object }]);
  });
  assert.equal(parse.mock.callCount(), 0);
  assert.deepEqual(delivered, large);
});

test("a long queue of small objects is delivered without a yield, and only its start stays decoded", async (t) => {
  const arena = new SlabArena<object>((value) => value);
  const changes = ["a", "b", "c", "d", "e"].map((name) => ({
    key: name,
    before: undefined,
    after: arena.put(readingOf({ metadata: { name }, data: "x".repeat(100_000) }), name),
  }));
  const onAdd = t.mock.fn();
  const clock = { monotonicMs: () => 0, after: () => assert.fail("yielded") };
  const options = { clock, objects: arena, stopped: false, onError: assert.ifError, onRemove() {} };
  new HandlerListener({ onAdd }, options).change(changes);
  await Promise.resolve();
  assert.equal(onAdd.mock.callCount(), 5);
  assert.deepEqual(
    changes.filter(({ after }) => after.memoized !== undefined).map(({ key }) => key),
    ["a", "b", "c"],
  );
});

for (const [source, delivered] of [
  ["watch events", 2],
  ["a relist", 4],
  ["evictions", 4],
] as const)
  test(`a slow handler gets ${delivered} of 4 changes from ${source} before it yields`, async () => {
    const arena = new SlabArena<object>((value) => value);
    const changes = ["a", "b", "c", "d"].map((key) => ({
      key,
      before: undefined,
      after: arena.put(readingOf({ metadata: { name: key } }), key),
    }));
    let calls = 0;
    const clock = { monotonicMs: () => 12 * calls, after: () => () => {} };
    const options = { clock, objects: arena, stopped: false, onError: assert.ifError, onRemove() {} };
    const listener = new HandlerListener(
      {
        onKey: () => {
          calls++;
        },
      },
      options,
    );
    if (source === "a relist") listener.change(changes);
    else if (source === "evictions")
      for (const { key, after } of changes) listener.change([{ key, before: after, after: undefined }]);
    else for (const change of changes) listener.change([change]);
    await new Promise(setImmediate);
    assert.equal(calls, delivered);
  });

for (const fails of [false, true])
  test(`a reverted change is reported as merged ${fails ? "after a failed call" : "before its delivery"}`, async () => {
    const arena = new SlabArena<{ data: string }>((value) => value);
    const [a, b, c] = ["up", "down", "up"].map((data) =>
      arena.put(readingOf({ metadata: { name: "x" }, data }), "x"),
    );
    const merged: string[] = [];
    const clock = { monotonicMs: () => 0, after: () => () => {} };
    const listener = new HandlerListener(
      {
        onUpdate: () => (fails ? Promise.reject(new Error("failed")) : undefined),
        onMerge: ({ old, object }) => void merged.push(`${old?.data} ${object?.data}`),
      },
      { clock, objects: arena, stopped: false, onError() {}, onRemove() {} },
    );
    listener.change([{ key: "x", before: a, after: b }]);
    if (fails) await Promise.resolve();
    listener.change([{ key: "x", before: b, after: c }]);
    await new Promise(setImmediate);
    assert.deepEqual(merged, ["down up"]);
  });

// The order matters across namespaces too: a name that moves must reach its new object before it leaves the old one.
for (const [backlog, length] of [
  ["small objects", 1],
  ["a large object", 100_000],
] as const)
  test(`events behind ${backlog} keep their order, and do not wait for other work that has yielded`, async (t) => {
    const arena = new SlabArena<object>((value) => value);
    const delivered: string[] = [];
    const yieldWithPriority = t.mock.fn(async () => {});
    const clock = { monotonicMs: () => 12 * delivered.length, after: () => () => {}, yieldWithPriority };
    const listener = new HandlerListener(
      { onKey: ({ key }) => void delivered.push(key), onUpdate() {} },
      {
        clock,
        objects: arena,
        decoder: new SlicedDecoder(),
        stopped: false,
        onError: assert.ifError,
        onRemove() {},
      },
    );
    listener.present([]);
    await listener.synced;
    const keys = ["a/new", "a/other", "b/old"];
    for (const key of keys) {
      const object = { metadata: { name: key }, items: Array(key === "a/new" ? length : 1).fill("item") };
      listener.change([{ key, before: undefined, after: arena.put(readingOf(object), key) }]);
    }
    await new Promise(setImmediate);
    assert.deepEqual(delivered, keys);
    assert.ok(yieldWithPriority.mock.callCount() > 0);
  });
