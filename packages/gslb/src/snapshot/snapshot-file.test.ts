import assert from "node:assert/strict";
import { test } from "node:test";
import { decodeSnapshot, encodeSnapshot, fromPages, toPages } from "./snapshot-file.ts";

const owner = { CLUSTER_GEO_TAG: "eu" };
const confirmedAt = 1_800_000_000_000;
const expected = { owner, now: confirmedAt, maxAgeSeconds: 60 };
const pagesOf = (objects: readonly object[]) => [
  ...toPages(objects.map((object) => Buffer.from(JSON.stringify(object, null, 1)))),
];
const snapshot = { owner, confirmedAt, caches: { a: pagesOf([{ name: "a" }]), empty: pagesOf([]) } };
const bytes = encodeSnapshot(snapshot);

test("objects are split into pages and read back in order", () => {
  const objects = Array.from({ length: 1_000 }, (_, index) => ({ index, text: "é\n".repeat(200) }));
  const pages = pagesOf(objects);
  assert.equal(pages.length, 4);
  assert.deepEqual([...fromPages(pages)], objects);
});

test("an object's bytes may be overwritten once the next one is requested", () => {
  function* reusing(): Generator<Uint8Array> {
    const buffer = Buffer.alloc(1);
    for (const digit of "12") yield buffer.fill(digit);
    buffer.fill("x");
  }
  assert.deepEqual([...fromPages([...toPages(reusing())])], [1, 2]);
});

test("any truncation or changed byte is detected", () => {
  for (let at = 0; at < bytes.length; at++) {
    assert.equal(decodeSnapshot(bytes.subarray(0, at), expected), "it is damaged");
    assert.equal(decodeSnapshot(bytes.with(at, bytes[at]! ^ 1), expected), "it is damaged");
  }
});

for (const [change, result] of [
  [{ now: confirmedAt + 60_000 }, { format: 1, ...snapshot }],
  [{ now: confirmedAt + 60_001 }, "it is 61 s old, and MERIDIAN_SNAPSHOT_MAX_AGE_SECONDS is 60"],
  [{ now: confirmedAt - 61_000 }, "its time is in the future"],
  [{ owner: { CLUSTER_GEO_TAG: "us" } }, "it was written with a different CLUSTER_GEO_TAG"],
] as const)
  test(`decoding with ${JSON.stringify(change)}`, () =>
    assert.deepEqual(decodeSnapshot(bytes, { ...expected, ...change }), result));

test("pages that expand too much, or not at all, make the snapshot unusable", () => {
  const decode = (pages: readonly string[]) =>
    decodeSnapshot(encodeSnapshot({ ...snapshot, caches: { a: pages } }), {
      ...expected,
      cacheBytes: 20 << 20,
    });
  const copies = (count: number, mebibytes: number): string[] =>
    Array<string>(count).fill(pagesOf([{ text: "x".repeat(mebibytes << 20) }])[0]!);
  assert.equal(typeof decode(copies(19, 4)), "object");
  assert.equal(
    decode(copies(20, 4)),
    "its objects exceed 80 MiB; raise the memory limit or MERIDIAN_BUDGET_CACHE_MIB",
  );
  for (const pages of [copies(1, 16), ["AAAA"]])
    assert.equal(decode(pages), "a page is damaged or expands to over 16 MiB");
});
