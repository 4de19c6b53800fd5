import assert from "node:assert/strict";
import { readFile } from "node:fs/promises";
import { format, resolveConfig } from "prettier";
import { matrixDocument, matrixPath } from "./matrix/matrix-text.ts";
import { runThenReport } from "./run-then-report.ts";

async function checkMatrix(): Promise<void> {
  const options = { ...(await resolveConfig(matrixPath)), parser: "markdown" };
  assert.equal(await format(await matrixDocument(), options), await readFile(matrixPath, "utf8"));
}

await runThenReport([
  { name: "answers under every partition match docs/partition-matrix.md", run: checkMatrix },
]);
