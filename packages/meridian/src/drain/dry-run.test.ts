import assert from "node:assert/strict";
import { test } from "node:test";
import { previewLines } from "./dry-run.ts";

test("a cluster that keeps a few answers is not shown with 0%", () => {
  const shares = [
    { cluster: "eu", before: 0.5, after: 0.001 },
    { cluster: "us", before: 0.5, after: 0.999 },
  ];
  const lines = previewLines({ summary: "", moves: [], stays: [], warnings: [], shares });
  assert.deepEqual(
    lines.slice(-2).map((line) => line.split(/ +/)),
    [
      ["eu", "50%", "<1%"],
      ["us", "50%", ">99%"],
    ],
  );
});
