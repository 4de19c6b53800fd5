import assert from "node:assert/strict";
import { test } from "node:test";
import { afterOutage, afterRecovery, flappingUntil, noFlaps } from "./flap-damping.ts";

/** For how many seconds a cluster is damped after each of these outages, which last 3 s. */
function dampedSeconds(startSeconds: readonly number[]): readonly number[] {
  let state = noFlaps;
  return startSeconds.map((second) => {
    const now = (second + 3) * 1000;
    state = afterRecovery(afterOutage(state, second * 1000), now);
    return ((flappingUntil(state, now) ?? now) - now) / 1000;
  });
}

test("a cluster is flapping from its third outage in a minute, for longer after each further one", () => {
  assert.deepEqual(dampedSeconds([0, 10, 20, 30, 40, 50, 60, 70]), [0, 0, 30, 60, 120, 240, 300, 300]);
  assert.deepEqual(dampedSeconds([0, 10, 20, 120, 130, 140]), [0, 0, 30, 0, 0, 30]);
  assert.deepEqual(dampedSeconds([0, 30, 60, 90]), [0, 0, 0, 0]);
});

test("a stored hold from before the clock was set back is ignored", () => {
  assert.equal(flappingUntil({ outagesAt: [], hold: { ms: 30_000, until: 3_600_000 } }, 0), undefined);
});
