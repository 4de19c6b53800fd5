import assert from "node:assert/strict";
import { test } from "node:test";
import { SizedCache } from "./sized-cache.ts";

test("a cache keeps values until their total size would exceed its limit", () => {
  const cache = new SizedCache<string, string>(10);
  const get = (key: string, size: number): string => cache.get(key, size, () => `${key}${size}`);
  assert.deepEqual([get("a", 6), get("b", 4), get("a", 1)], ["a6", "b4", "a6"]);
  get("c", 1);
  assert.deepEqual([...cache.values()], ["c1"]);
});
