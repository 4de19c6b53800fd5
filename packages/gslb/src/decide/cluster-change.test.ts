import assert from "node:assert/strict";
import { test } from "node:test";
import type { Strategy } from "../policy/strategy-type.ts";
import { plan as planOf, planChanges } from "../testdata/gslb-plans.ts";
import type { HostPlan } from "./host-plan.ts";
import type { PeerView } from "./peer-view.ts";
import type { GslbPlan } from "./plan-gslb.ts";
import { decide } from "./strategy.ts";
import { targetStatesOf } from "./target-states.ts";

const noAddresses = { A: [], AAAA: [] };
const failover: Strategy = { type: "failover", primaryGeoTag: "eu" };

function planned(tags: readonly string[], strategy: Strategy, { held = false } = {}): GslbPlan {
  const targets = new Map(tags.map((tag) => [tag, { A: [tag], AAAA: [] }]));
  const host = { host: "a.z", held, decision: { targets, reasons: [] } } as unknown as HostPlan;
  return { hosts: [host], status: {}, policy: { policy: { strategy } } } as unknown as GslbPlan;
}

const cases: readonly (readonly [
  string,
  readonly string[],
  readonly string[],
  Strategy,
  string | undefined,
])[] = [
  ["traffic leaves the primary", ["eu"], ["us"], failover, "failover"],
  ["traffic returns to the primary", ["us"], ["eu"], failover, "failback"],
  ["another secondary", ["us"], ["za"], failover, "moved"],
  ["no cluster remains", ["eu"], [], failover, "emptied"],
  ["the first cluster recovers", [], ["us"], failover, "revived"],
  ["one more", ["eu"], ["eu", "us"], { type: "roundRobin" }, "joined"],
  ["one fewer", ["eu", "us"], ["us"], { type: "roundRobin" }, "left"],
  ["one cluster replaces another", ["eu", "us"], ["us", "za"], { type: "roundRobin" }, "moved"],
  ["the same", ["eu", "us"], ["eu", "us"], { type: "roundRobin" }, undefined],
];

for (const [name, from, to, strategy, cause] of cases)
  test(`a change of clusters is classified by cause: ${name}`, () => {
    const changes = planChanges(planned(from, strategy), planned(to, strategy)).clusters;
    assert.deepEqual(
      changes.map((change) => [change.from, change.to, change.cause]),
      cause === undefined ? [] : [[from, to, cause]],
    );
  });

test("a new host, or one whose stored answer is held, is not a cluster change", () => {
  assert.deepEqual(planChanges(undefined, planned(["eu"], failover)).clusters, []);
  assert.deepEqual(
    planChanges(planned(["us"], failover, { held: true }), planned(["eu"], failover)).clusters,
    [],
  );
});

test("a held host has new targets only once its decision is served", () => {
  const held = planned(["us"], failover, { held: true });
  assert.deepEqual(planChanges(undefined, held).withNewTargets, []);
  assert.equal(planChanges(held, planned(["us"], failover)).withNewTargets.length, 1);
});

const view = (geoTag: string, state: PeerView["state"], ...targets: readonly string[]): PeerView => ({
  geoTag,
  family: "A",
  state,
  targets,
  verdict: state,
});
const views = [
  view("us", "fresh", "198.51.100.1", "198.51.100.2"),
  view("za", "empty"),
  view("ap", "expired", "203.0.113.1"),
  view("af", "unknown"),
];

function states(strategy: Strategy, healthy = true): readonly string[] {
  const exposed = { A: ["192.0.2.1"], AAAA: ["2001:db8::1"] };
  const decision = decide({
    strategy,
    self: "eu",
    local: { healthy, targets: healthy ? exposed : noAddresses },
    peers: views,
    splitBrainThresholdSeconds: 0,
    now: 0,
  });
  const host = { host: "a.z", decision, exposed, views } as unknown as HostPlan;
  const weights = strategy.type === "roundRobin" ? strategy.weight : undefined;
  return targetStatesOf(host, "eu", weights).map(
    ({ geoTag, family, state, count }) => `${geoTag} ${family} ${state} ${count}`,
  );
}

const rest = ["af A unknown 0", "af AAAA unknown 0", "ap A unreachable 0", "ap AAAA unreachable 0"];

test("each cluster's state is reported by family: serving, standby, unhealthy, unreachable or unknown", () => {
  assert.deepEqual(states(failover), [
    ...rest,
    ...["eu A serving 1", "eu AAAA serving 1", "us A standby 2", "us AAAA standby 0"],
    ...["za A unhealthy 0", "za AAAA unhealthy 0"],
  ]);
  assert.deepEqual(states(failover, false), [
    ...rest,
    ...["eu A unhealthy 0", "eu AAAA unhealthy 0", "us A serving 2", "us AAAA serving 0"],
    ...["za A unhealthy 0", "za AAAA unhealthy 0"],
  ]);
});

test("a cluster with weight 0 is drained when another has a positive weight", () => {
  assert.deepEqual(states({ type: "roundRobin", weight: { eu: 0, us: 5 } }).slice(4, 8), [
    ...["eu A drained 1", "eu AAAA drained 1", "us A serving 2", "us AAAA serving 0"],
  ]);
});

test("leaving a drained primary is no failover", () => {
  const drained = planOf({ fleet: { drains: [{ geoTag: "eu", source: "test" }], flapping: [] } });
  assert.equal(planChanges(planOf(), drained).clusters[0]?.cause, "drained");
});

test("a drained primary that still supplies IPv4 is serving for A only, and causes no failover", () => {
  const views = [{ ...view("us", "fresh", "2001:db8::2"), family: "AAAA" as const }];
  const drained = planOf({ views, fleet: { drains: [{ geoTag: "eu", source: "test" }], flapping: [] } });
  assert.equal(planChanges(planOf({ views }), drained).clusters[0]?.cause, "drained");
  const own = targetStatesOf(drained.hosts[0]!, "eu").filter(({ geoTag }) => geoTag === "eu");
  assert.deepEqual(
    own.map(({ state }) => state),
    ["serving", "drained"],
  );
});

test("a plan needs a write if its servers or any other part of its status differ", () => {
  const withStatus = (host: string, geoTag: string) =>
    ({ ...planned(["eu"], failover), status: { servers: [{ host }], geoTag } }) as unknown as GslbPlan;
  const plans = [withStatus("a.z", "eu"), withStatus("b.z", "eu"), withStatus("a.z", "us")];
  assert.deepEqual(
    plans.map((after) => planChanges(withStatus("a.z", "eu"), after).needsWrite),
    [false, true, true],
  );
});
