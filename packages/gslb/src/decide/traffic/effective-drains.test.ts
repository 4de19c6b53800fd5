import assert from "node:assert/strict";
import { test } from "node:test";
import { now, plan } from "../../testdata/gslb-plans.ts";
import { activeDrains, type Drain } from "./traffic-state.ts";

test("many drains give the same answer as the strongest of each cluster, which are all that a host keeps", () => {
  const drain = (geoTag: string, share?: number): Drain => ({
    geoTag,
    share,
    until: now + 60_000,
    source: "test",
  });
  const planOf = (drains: readonly Drain[]) =>
    plan({ strategy: { type: "roundRobin" }, fleet: { drains, flapping: [] } });
  for (const few of [
    [drain("us", 70), drain("us", 30), drain("eu", 90), drain("us", 50)],
    [drain("us", 30), drain("us"), drain("eu", 10), drain("eu", 40)],
  ]) {
    const many = planOf(Array.from({ length: 100 }, () => few).flat());
    assert.deepEqual(many.records, planOf(few.slice(1, 3)).records);
    assert.equal(many.hosts[0]!.deferrals?.length, 2);
  }
});

test("a host's name is normalized once, however many drains there are", (t) => {
  const drains = Array.from({ length: 500 }, (_, index) => ({
    geoTag: "eu",
    hosts: [`h${index}.test`],
    source: "",
  }));
  const { mock } = t.mock.method(String.prototype, "toLowerCase");
  const found = activeDrains({ drains, flapping: [] }, "H7.test.", now);
  assert.deepEqual([mock.callCount(), found], [1, [drains[7]]]);
});
