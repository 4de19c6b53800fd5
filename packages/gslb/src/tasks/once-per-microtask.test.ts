import assert from "node:assert/strict";
import { test } from "node:test";
import { oncePerMicrotask } from "./once-per-microtask.ts";

test("a key is handled at once, and again only after a microtask", async () => {
  let handled = "";
  const handle = oncePerMicrotask((key) => (handled += key));
  for (const key of "abab") handle(key);
  assert.equal(handled, "ab");
  await Promise.resolve();
  handle("a");
  assert.equal(handled, "aba");
});
