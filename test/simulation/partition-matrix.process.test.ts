import assert from "node:assert/strict";
import { readFile } from "node:fs/promises";
import { matrixPages } from "./matrix/matrix-text.ts";
import { runThenReport } from "./run-then-report.ts";

async function checkMatrix(): Promise<void> {
  for (const [file, text] of await matrixPages()) assert.equal(text, await readFile(file, "utf8"));
}

await runThenReport([
  {
    name: "answers under every partition match docs/partition-matrix.md and its full tables",
    run: checkMatrix,
  },
]);
