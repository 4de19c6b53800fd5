import assert from "node:assert/strict";
import { test } from "node:test";
import type { ConfigMap } from "@meridian/kube";
import * as fc from "fast-check";
import { readingOf } from "../client/object-reading.ts";
import { SlabArena } from "./slab-arena.ts";
import type { RawObject } from "./raw-object.ts";

const object = (name: string, size: number): ConfigMap => ({
  apiVersion: "v1",
  kind: "ConfigMap",
  metadata: { name, namespace: "n", uid: `uid of ${name}`, resourceVersion: String(size + 1) },
  data: { text: "é".repeat(size) },
});

const newArena = (): SlabArena<ConfigMap> => new SlabArena((value) => value);

test("referenced objects stay intact through any puts and releases", async () => {
  await fc.assert(
    fc.property(
      fc.array(fc.record({ name: fc.nat(20), size: fc.nat(9_000), keep: fc.boolean() }), { maxLength: 300 }),
      (steps) => {
        const arena = newArena();
        const held = new Map<string, { raw: RawObject<ConfigMap>; value: ConfigMap }>();
        for (const { name, size, keep } of steps) {
          const key = `o${name}`;
          const before = held.get(key);
          held.delete(key);
          if (before !== undefined) arena.release(before.raw);
          const value = object(key, size);
          const raw = arena.put(readingOf(value));
          if (keep) held.set(key, { raw, value });
          else arena.release(raw);
        }
        for (const { raw, value } of held.values()) {
          assert.deepEqual(raw.decode(), value);
          assert.ok(raw.isStateOf(readingOf(value)));
          assert.equal(raw.resourceVersion, value.metadata.resourceVersion);
        }
      },
    ),
    { numRuns: 50 },
  );
});

test("memory stays close to the encoded size under constant churn", () => {
  const arena = newArena();
  const size = 700;
  const bytes = readingOf(object("o0000", size)).octets.length;
  const objects = Array.from({ length: 2000 }, (_, at) =>
    arena.put(readingOf(object(`o${String(at).padStart(4, "0")}`, size))),
  );
  const least = bytes * objects.length;
  assert.ok(arena.bytes < least * 1.15, `${arena.bytes} for ${least} at first`);
  let seed = 1;
  for (let round = 0; round < 20_000; round++) {
    seed = (seed * 48_271) % 2_147_483_647;
    const at = seed % objects.length;
    const before = objects[at] as RawObject<ConfigMap>;
    objects[at] = arena.put(readingOf(object(before.key.slice(2), size)));
    arena.release(before);
  }
  // Allow for 1 MiB of spare slabs and for holes below the compaction threshold.
  assert.ok(
    arena.bytes < least * 1.35 + 2 ** 20,
    `${arena.bytes} for ${least} after ten times as many changes`,
  );
  for (const raw of objects) arena.release(raw);
  assert.ok(arena.bytes <= 2 ** 21, `${arena.bytes} for nothing`);
});

test("small objects between versions of a large one do not keep its memory", () => {
  for (const size of [4_000, 8_000, 60_000, 130_950, 500_000]) {
    const arena = newArena();
    const large = readingOf(object("large", size));
    let latest = arena.put(large);
    let liveBytes = latest.length;
    for (let round = 0; round < 100; round++) {
      liveBytes += arena.put(readingOf(object(`kept-${round}`, 1))).length;
      if (round % 2 === 0) arena.release(arena.put(readingOf(object("deleted", 1))));
      const previous = latest;
      latest = arena.put(large);
      arena.release(previous);
    }
    assert.ok(arena.bytes < liveBytes + 2 ** 19, `${arena.bytes} for ${liveBytes}`);
  }
});

test("an object is decoded once, shared and frozen", () => {
  const arena = newArena();
  const raw = arena.put(readingOf(object("a", 1)));
  const value = raw.decode();
  assert.equal(raw.decode(), value);
  assert.ok(Object.isFrozen(value) && Object.isFrozen(value.metadata) && Object.isFrozen(value.data));
});

test("objects with the same name are distinguished by UID", () => {
  const arena = newArena();
  const put = (uid: string | undefined): RawObject<ConfigMap> => {
    const value = object("a", 1);
    const { uid: _, ...metadata } = value.metadata;
    return arena.put(readingOf({ ...value, metadata: { ...metadata, ...(uid !== undefined && { uid }) } }));
  };
  assert.ok(put("u").hasUidOf(put("u")));
  assert.ok(put(undefined).hasUidOf(put(undefined)));
  assert.ok(!put("u").hasUidOf(put("v")));
  assert.ok(!put("u").hasUidOf(put(undefined)));
});

test("the buffer of a large object is freed with its last reference", () => {
  const arena = newArena();
  const large = arena.put(readingOf(object("large", 200_000)));
  const { encoded } = large;
  arena.put(readingOf(object("small", 1)));
  arena.hold(large);
  arena.release(large);
  assert.deepEqual(large.decode(), object("large", 200_000));
  arena.release(large);
  assert.equal(encoded.length, 0);
});
