import assert from "node:assert/strict";
import { test } from "node:test";
import { memoryShares } from "./memory-shares.ts";

const mebibyte = 2 ** 20;

test("the history and the decode cache follow a small memory limit", () => {
  assert.deepEqual(
    [256, 1_024, 4_096, 0].map((limit) => memoryShares(limit * mebibyte)),
    [
      { retention: { bytesMax: 32 * mebibyte }, decodeCacheBytesMax: 32 * mebibyte },
      { retention: { bytesMax: 128 * mebibyte } },
      { retention: {} },
      { retention: {} },
    ],
  );
});
