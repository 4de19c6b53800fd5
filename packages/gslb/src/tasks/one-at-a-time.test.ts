import assert from "node:assert/strict";
import { test } from "node:test";
import { oneAtATime } from "./one-at-a-time.ts";

test("all who come during a run share the next one, also where the first fails", async () => {
  let runs = 0;
  const look = oneAtATime(async () => {
    if (++runs === 1) throw new Error("the first fails");
    return runs;
  });
  const [first, ...later] = [look(), look(), look()];
  await assert.rejects(first, /the first fails/);
  assert.deepEqual(await Promise.all(later), [2, 2]);
  assert.equal(await look(), 3);
});
