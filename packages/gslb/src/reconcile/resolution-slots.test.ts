import assert from "node:assert/strict";
import { test } from "node:test";
import type { ResolutionCost } from "../references/resolution-cost.ts";
import { finish, type Steps } from "../tasks/steps.ts";
import { ResolutionSlots } from "./resolution-slots.ts";

function* work(cost: ResolutionCost): Steps<string> {
  for (let step = 0; step < 4; step++) yield cost.spend(150_000, "rules");
  return "resolved";
}

test("two large references are resolved at a time, apart from those of served hosts", () => {
  const slots = new ResolutionSlots();
  const start = (servedHosts = 0) => slots.run(servedHosts, (cost) => cost.inSteps(work(cost)));
  const [first, second] = [start(), start()];
  for (const steps of [first, first, second, second]) steps.next();
  assert.deepEqual([finish(start()), finish(start(1_000))], [undefined, "resolved"]);
  first.return(undefined);
  assert.deepEqual([start(), start(), second].map(finish), ["resolved", "resolved", "resolved"]);
});
