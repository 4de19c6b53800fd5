import assert from "node:assert/strict";
import { test } from "node:test";
import { oneAtATime } from "./one-at-a-time.ts";

test("callers that arrive during a run share the next one, even if the first fails", async () => {
  let runs = 0;
  const run = oneAtATime(async () => {
    if (++runs === 1) throw new Error("the first fails");
    return runs;
  });
  const [first, ...later] = [run(), run(), run()];
  await assert.rejects(first, /the first fails/);
  assert.deepEqual(await Promise.all(later), [2, 2]);
  assert.equal(await run(), 3);
});
