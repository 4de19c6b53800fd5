import assert from "node:assert/strict";
import { test } from "node:test";
import { DecodeCache } from "./decode-cache.ts";

const version = {} as never;

/** How many of ten objects with this spec a cache of 1 MB holds. */
function held(spec: unknown): number {
  const cache = new DecodeCache(1_000_000);
  const values = Array.from({ length: 10 }, () => new Uint8Array());
  for (const value of values) cache.add(value, version, { apiVersion: "v1", kind: "A", metadata: {}, spec });
  return values.filter((value) => cache.get(value, version) !== undefined).length;
}

test("an object counts with its memory, not with its size as JSON", () => {
  assert.equal(held("x".repeat(18_000)), 10);
  assert.equal(held(Array(6_000).fill({})), 2);
});
