import assert from "node:assert/strict";
import { test } from "node:test";
import { chunksOf } from "./pieces.ts";

test("small pieces are joined, and a large one is passed on without a copy", () => {
  const [small, large] = [new Uint8Array(10), new Uint8Array(100_000)];
  const chunks = [...chunksOf([[small, large, small], [small]], 1_000, (pieces) => pieces)];
  assert.deepEqual(
    chunks.map(({ length }) => length),
    [10, 100_000, 20],
  );
  assert.equal(chunks[1], large);
});
