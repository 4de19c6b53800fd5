import assert from "node:assert/strict";
import { test } from "node:test";
import { retentionUnder } from "./open-storage.ts";

const mebibyte = 2 ** 20;

test("the history takes an eighth of a small memory limit, and keeps its default otherwise", () => {
  assert.deepEqual([256 * mebibyte, 4_096 * mebibyte, 0].map(retentionUnder), [
    { bytesMax: 32 * mebibyte },
    {},
    {},
  ]);
});
