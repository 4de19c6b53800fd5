import assert from "node:assert/strict";
import { runSeed } from "./run-seed.ts";
import { runThenReport } from "./run-then-report.ts";
import { seedTests } from "./seed-blocks.ts";

async function checkReplay(): Promise<void> {
  const [first, again, other] = [await runSeed(201), await runSeed(201), await runSeed(202)];
  assert.equal(again.traceHash, first.traceHash);
  assert.equal(again.steps, first.steps);
  assert.notEqual(other.traceHash, first.traceHash);
}

await runThenReport([
  { name: "a seed replays exactly, and another seed gives a different run", run: checkReplay },
  ...seedTests(1, 25),
]);
