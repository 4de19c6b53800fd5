import assert from "node:assert/strict";
import { test } from "node:test";
import { readingOf } from "../client/object-reading.ts";
import { largeObjectBytes } from "../large-objects.ts";
import { HandlerListener } from "./handler-listener.ts";
import { SlabArena } from "./slab-arena.ts";
import { SlicedDecoder } from "./sliced-decoder.ts";

const arena = new SlabArena<object>((value) => value);
const valueOf = (name: string, length = 100_000) => ({
  metadata: { name },
  items: Array(length).fill("item"),
});
const cached = (name: string, length?: number) => arena.put(readingOf(valueOf(name, length)), name);

test("only a large object that is not decoded takes steps", () => {
  const [decoder, large] = [new SlicedDecoder(), cached("a")];
  const takesSteps = [cached("small", 1), large, large].map(
    (object) => [...decoder.decode(object)].length > 0,
  );
  assert.deepEqual(takesSteps, [false, true, false]);
  assert.deepEqual(large.memoized, valueOf("a"));
  assert.ok(Object.isFrozen(large.memoized));
});

test("a caller first finishes the object that another has begun", () => {
  const [decoder, a, b] = [new SlicedDecoder(), cached("a"), cached("b")];
  const paused = decoder.decode(a);
  paused.next();
  Array.from(decoder.decode(b));
  assert.deepEqual([a.memoized, b.memoized, paused.next().done], [valueOf("a"), valueOf("b"), true]);
});

test("invalid JSON is left for the reader to report", () => {
  const object = cached("a");
  object.encoded[object.length - 2] = 0;
  Array.from(new SlicedDecoder().decode(object));
  assert.throws(() => object.decode(), { code: "MalformedResponse" });
});

test("both versions of a large update are parsed in parts before a handler gets them", async (t) => {
  const change = { key: "a", before: cached("a"), after: cached("a", 90_000) };
  const parse = t.mock.method(JSON, "parse");
  const after = (_ms: number, callback: () => void) => {
    const immediate = setImmediate(callback);
    return () => clearImmediate(immediate);
  };
  const versions = await new Promise((resolve, onError) => {
    const options = {
      clock: { monotonicMs: () => 0, after },
      objects: arena,
      decoder: new SlicedDecoder(),
      stopped: false,
      onError,
      onRemove() {},
    };
    new HandlerListener({ onUpdate: (old, now) => resolve([old, now]) }, options).change([change]);
  });
  assert.ok(parse.mock.calls.every(({ arguments: [text] }) => text.length <= largeObjectBytes + "[]".length));
  assert.deepEqual(versions, [valueOf("a"), valueOf("a", 90_000)]);
});
