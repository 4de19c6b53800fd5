import assert from "node:assert/strict";
import { test } from "node:test";
import { setFlagsFromString } from "node:v8";
import { runInNewContext } from "node:vm";
import { readingOf } from "../client/object-reading.ts";
import { HandlerListener } from "./handler-listener.ts";
import { SlabArena } from "./slab-arena.ts";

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
    const options = { clock: { after }, objects: arena, stopped: false, onError, onRemove() {} };
    new HandlerListener({ onAdd }, options).change([{ key: "large", before: undefined, after: object }]);
  });
  assert.equal(parse.mock.callCount(), 0);
  assert.deepEqual(delivered, large);
});

test("a long queue of small objects is delivered with a yield after every 256 KiB", async () => {
  const arena = new SlabArena<object>((value) => value);
  const changes = [..."abcdef"].map((name) => ({
    key: name,
    before: undefined,
    after: arena.put(readingOf({ metadata: { name }, data: "x".repeat(100_000) }), name),
  }));
  let steps = "";
  const after = (_ms: number, callback: () => void) => {
    steps += ".";
    callback();
    return () => {};
  };
  const options = {
    clock: { after },
    objects: arena,
    stopped: false,
    onError: assert.ifError,
    onRemove() {},
  };
  new HandlerListener({ onKey: ({ key }) => void (steps += key) }, options).change(changes);
  await new Promise(setImmediate);
  assert.equal(steps, "ab..cde..f");
});
