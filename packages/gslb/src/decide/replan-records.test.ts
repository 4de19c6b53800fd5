import assert from "node:assert/strict";
import { test } from "node:test";
import { finish } from "../tasks/steps.ts";
import { now, plan, server, view, type Given } from "../testdata/gslb-plans.ts";
import type { HostPlan } from "./host-plan.ts";
import { steadyTraffic } from "./traffic/traffic-state.ts";
import { replanRecords } from "./plan-gslb.ts";

const locals: readonly Given[] = [
  {},
  { health: "unhealthy", annotations: { "meridian/when-all-down": "last-healthy" } },
  { annotations: { "meridian/failover-order": "us,eu", "meridian/failback-delay": "1m" } },
  { strategy: { type: "roundRobin", weight: { eu: 1, us: 2 }, splitBrainThresholdSeconds: 60 } },
  { strategy: { type: "invalid" }, stored: plan().records! },
];
const drained = { drains: [{ geoTag: "eu", source: "test" }], flapping: [] };
const fleets = [steadyTraffic, drained].flatMap((fleet) =>
  [
    view("us", "fresh", "198.51.100.1"),
    view("us", "unreachable", "198.51.100.1"),
    view("us", "empty"),
    view("us", "unknown"),
  ].map((each) => ({ fleet, views: [each] })),
);

test("after any change in the fleet, replanned records are those of a full plan, which then keeps them", () => {
  for (const local of locals)
    for (const from of fleets)
      for (const to of fleets) {
        const before = plan({ ...local, ...from });
        if (before.records === undefined) continue;
        const snapshot = { geoTag: "eu", views: () => to.views, fleet: () => to.fleet, now };
        const records = finish(replanRecords(before, { current: before.records, snapshot }, {}));
        for (const stored of [before.records, records])
          assert.deepEqual(plan({ ...local, ...to, stored, before }).records, records);
      }
});

test("a new host follows the peers that have answered, without waiting for one that is restarting", () => {
  const standby = { strategy: { type: "failover", primaryGeoTag: "us" } };
  const before = plan({ ...standby, views: [view("us", "unknown"), view("za", "unknown")] });
  const views = [view("us", "fresh", "198.51.100.1"), view("za", "unknown")];
  const { records } = plan({ ...standby, views, stored: before.records!, before });
  assert.deepEqual(records?.at(-1)?.targets, ["198.51.100.1"]);
});

test("hosts with equal inputs share one decision, in a full plan and in a replan", () => {
  const [a, b, c] = ["a", "b", "c"].map((name) => server(`${name}.cloud.example.com`));
  const servers = [a!, b!, { ...c!, services: [] }];
  for (const annotations of [{}, { "meridian/failback-delay": "1m" }]) {
    const before = plan({ servers, annotations });
    const replanned: HostPlan[] = [];
    const snapshot = { geoTag: "eu", views: () => [view("us", "empty")], now };
    finish(
      replanRecords(
        before,
        { current: before.records!, snapshot },
        { onHost: (host) => replanned.push(host) },
      ),
    );
    for (const hosts of [before.hosts, replanned]) {
      assert.equal(hosts[0]!.decision, hosts[1]!.decision);
      assert.deepEqual(
        hosts.map(({ decision }) => decision!.targets.has("eu")),
        [true, true, false],
      );
    }
  }
});
