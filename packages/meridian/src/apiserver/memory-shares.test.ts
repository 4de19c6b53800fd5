import assert from "node:assert/strict";
import { test } from "node:test";
import { memoryShares } from "./memory-shares.ts";

const mebibyte = 2 ** 20;

test("the history, the decode cache and open requests follow a small memory limit", () => {
  assert.deepEqual(
    [256, 1_024, 4_096, 0].map((limit) => memoryShares(limit * mebibyte)),
    [
      {
        retention: { bytesMax: 32 * mebibyte },
        http: { bufferedBytesMax: 32 * mebibyte },
        decodeCacheBytesMax: 32 * mebibyte,
      },
      { retention: { bytesMax: 128 * mebibyte }, http: { bufferedBytesMax: 128 * mebibyte } },
      { retention: {}, http: {} },
      { retention: {}, http: {} },
    ],
  );
});
