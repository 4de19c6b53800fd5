import assert from "node:assert/strict";
import { test } from "node:test";
import * as fc from "fast-check";
import { skipValue, unsure } from "./json-scan.ts";

test("a string is skipped exactly, wherever its quotes and backslashes are", async () => {
  const run = fc
    .tuple(fc.constantFrom("a", "é", '"', "\\", "\n"), fc.oneof(fc.nat(3), fc.nat(150)))
    .map(([character, count]) => character.repeat(count));
  const property = fc.property(fc.array(run), (runs) => {
    const json = Buffer.from(JSON.stringify(runs.join("")));
    assert.equal(skipValue(Buffer.concat([json, Buffer.from(',"next"')]), 0), json.length);
    assert.equal(skipValue(json.subarray(0, -1), 0), unsure);
  });
  await fc.assert(property, { seed: 1, numRuns: 2_000 });
});
