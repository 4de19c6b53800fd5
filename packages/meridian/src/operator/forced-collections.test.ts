import assert from "node:assert/strict";
import { test } from "node:test";
import { ForcedCollections } from "./forced-collections.ts";

test("a collection is forced within 16 MiB of the limit, and again only after 4 MiB of growth", () => {
  const collections = new ForcedCollections();
  const spareMiB = [30, 16, 15, 10, 12, 9, 8, 8, 8, 40, 20, 15];
  const dueAt = spareMiB.flatMap((spare, at) => (collections.isDue(spare * 2 ** 20) ? at : []));
  assert.deepEqual(dueAt, [2, 6, 11]);
});
