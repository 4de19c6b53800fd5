import assert from "node:assert/strict";
import { test } from "node:test";
import { Simulation } from "@meridian/runtime/sim";
import { noTargets } from "../names/address-family.ts";
import type { PublishedPolicy } from "../policy/published-policy.ts";
import type { Strategy } from "../policy/strategy-type.ts";
import { parsePublishedPolicy, publishedPolicyText } from "../protocol/policy-text.ts";
import type { DnsEndpointRecord } from "../resources/dns-endpoint.ts";
import { host, now, view } from "../testdata/gslb-plans.ts";
import { decideHost, type HostStanding } from "./decide-host.ts";
import type { GslbPolicy } from "./gslb-policy.ts";
import { decidedRecords } from "./host-records.ts";
import { answeredTargets } from "./strategy.ts";
import { steadyTraffic, type TrafficState } from "./traffic/traffic-state.ts";

const tags = ["eu", "us", "za", "ap"];
const addressOf = (tag: string): string => `192.0.2.${tags.indexOf(tag) + 1}`;
const ordered: Strategy = { type: "failover", primaryGeoTag: "eu", order: ["eu", "za"] };
const plain: PublishedPolicy = {
  strategy: ordered,
  strategyName: "failover",
  ttlSeconds: 5,
  splitBrainThresholdSeconds: 0,
};
const delayed = { failbackDelaySeconds: 60 };
const manual = { failbackDelaySeconds: 86_400, isFailbackManual: true };
const asIfHealthy = { whenAllDown: { mode: "all" } } as const;
const lastHealthy = { whenAllDown: { mode: "last-healthy" } } as const;
const fallback = { whenAllDown: { mode: "fallback", addresses: { A: ["203.0.113.9"], AAAA: [] } } } as const;

interface Step {
  readonly second: number;
  readonly healthy: readonly string[];
  readonly policy: PublishedPolicy;
  readonly fleet?: TrafficState;
}

/** Each cluster's answers, as geo tags or foreign addresses. `exchange` says whether they publish their standings. */
function answersOf(steps: readonly Step[], exchange = true): ReadonlyMap<string, readonly string[]> {
  const clusters = tags.map((self) => ({
    self,
    stored: [] as readonly DnsEndpointRecord[],
    standing: {} as HostStanding,
    answers: [] as string[],
  }));
  for (const [index, { second, healthy, policy, fleet = steadyTraffic }] of steps.entries()) {
    // Timers fire just before the step, and each change takes a few rounds to spread.
    const before = steps[index - 1];
    const moments = [{ second, healthy, policy, fleet }];
    if (before !== undefined && before.second < second - 1)
      moments.unshift({ fleet, ...before, second: second - 1 });
    for (const moment of moments)
      for (let round = 0; round < 4; round += 1)
        for (const cluster of clusters) {
          const { self, stored, standing } = cluster;
          const views = clusters.flatMap(({ self: tag, standing: { reportText } }) => {
            if (tag === self) return [];
            const plainView = moment.healthy.includes(tag)
              ? view(tag, "fresh", addressOf(tag))
              : view(tag, "empty");
            return [exchange && reportText !== undefined ? { ...plainView, reportText } : plainView];
          });
          const local = {
            healthy: moment.healthy.includes(self),
            targets: { A: [addressOf(self)], AAAA: [] },
          };
          // Events are those of the primary.
          const own = self === "eu" ? moment.fleet : { ...moment.fleet, events: [] };
          const at = now + moment.second * 1000;
          const decided = decideHost({
            ...moment,
            fleet: own,
            host,
            self,
            local,
            views,
            stored,
            state: standing.state,
            now: at,
          });
          const outcome = { ...decided, published: noTargets };
          cluster.stored = decidedRecords(host, { ...moment.policy, healthPolicy: "Any" }, outcome);
          cluster.standing = decided.standing;
          const { A } = answeredTargets(decided.decision);
          cluster.answers[index] = A.map((each) => tags.find((tag) => addressOf(tag) === each) ?? each).join(
            " ",
          );
        }
  }
  return new Map(clusters.map(({ self, answers }) => [self, answers]));
}

type Row = readonly [second: number, healthy: string, answer: string, settings?: Partial<GslbPolicy>];

const timelines: readonly (readonly [title: string, settings: Partial<GslbPolicy>, rows: readonly Row[]])[] =
  [
    [
      "the first healthy cluster in the order is used, and unlisted ones last and together",
      {},
      [
        [0, "eu us za ap", "eu"],
        [1, "us za ap", "za"],
        [2, "us ap", "ap us"],
        [3, "", ""],
        [4, "us eu", "eu"],
      ],
    ],
    [
      "a longer delay extends a running one, but does not undo a failback",
      delayed,
      [
        [0, "eu za", "eu"],
        [10, "za", "za"],
        [20, "eu za", "za"],
        [70, "eu za", "za", { failbackDelaySeconds: 120 }],
        [139, "eu za", "za", { failbackDelaySeconds: 120 }],
        [140, "eu za", "eu", { failbackDelaySeconds: 120 }],
        [150, "eu za", "eu", { failbackDelaySeconds: 600 }],
        [160, "eu za", "eu", { failbackDelaySeconds: 600 }],
        [170, "za", "za", { failbackDelaySeconds: 600 }],
        [180, "eu za", "za", { failbackDelaySeconds: 600 }],
      ],
    ],
    [
      "traffic fails back when the delay ends",
      delayed,
      [
        [0, "eu za", "eu"],
        [10, "za", "za"],
        [20, "eu za", "za"],
        [79, "eu za", "za"],
        [80, "eu za", "eu"],
      ],
    ],
    [
      "a second failure restarts the delay",
      delayed,
      [
        [0, "eu za", "eu"],
        [10, "za", "za"],
        [20, "eu za", "za"],
        [50, "za", "za"],
        [60, "eu za", "za"],
        [119, "eu za", "za"],
        [120, "eu za", "eu"],
      ],
    ],
    [
      "a delayed primary is used if the backup fails, and then keeps the traffic",
      delayed,
      [
        [0, "eu za", "eu"],
        [10, "za", "za"],
        [20, "eu za", "za"],
        [30, "eu", "eu"],
        [40, "eu za", "eu"],
      ],
    ],
    [
      "the delay applies to every step of the order",
      delayed,
      [
        [0, "eu za us", "eu"],
        [10, "us", "us"],
        [20, "za us", "us"],
        [50, "eu za us", "us"],
        [80, "eu za us", "za"],
        [110, "eu za us", "eu"],
      ],
    ],
    [
      "a cluster that is healthy for the first time is not delayed",
      delayed,
      [
        [0, "za", "za"],
        [10, "eu za", "eu"],
      ],
    ],
    [
      "fallback addresses do not make a new host's clusters count as failed",
      { ...delayed, ...fallback },
      [
        [0, "", "203.0.113.9"],
        [10, "za", "za"],
        [20, "eu za", "eu"],
      ],
    ],
    [
      "clusters that recover together are used in order",
      delayed,
      [
        [0, "eu za", "eu"],
        [10, "", ""],
        [20, "za", "za"],
        [21, "eu za", "eu"],
      ],
    ],
    [
      "a delay that is added during an outage applies to it",
      delayed,
      [
        [0, "za", "za", {}],
        [10, "za", "za"],
        [20, "eu za", "za"],
        [80, "eu za", "eu"],
      ],
    ],
    [
      "a delay that is added while every cluster is down applies",
      delayed,
      [
        [0, "eu za", "eu", {}],
        [10, "", "", {}],
        [20, "", ""],
        [30, "za", "za"],
        [40, "eu za", "za"],
        [100, "eu za", "eu"],
      ],
    ],
    [
      "removing the delay fails back at once",
      delayed,
      [
        [0, "eu za", "eu"],
        [10, "za", "za"],
        [20, "eu za", "za"],
        [21, "eu za", "eu", {}],
      ],
    ],
    [
      "a clock that is set back does not extend the delay",
      delayed,
      [
        [5000, "eu za", "eu"],
        [5010, "za", "za"],
        [5020, "eu za", "za"],
        [0, "eu za", "za"],
        [60, "eu za", "eu"],
      ],
    ],
    [
      "a manual failback waits while the serving cluster is healthy",
      manual,
      [
        [0, "eu za", "eu"],
        [10, "za", "za"],
        [20, "eu za", "za"],
        [900_000, "eu za", "za"],
        [900_010, "eu", "eu"],
        [900_020, "eu za", "eu"],
      ],
    ],
    [
      "a standby that recovers while the primary serves keeps its place in the order under a manual failback",
      manual,
      [
        [0, "eu za us", "eu"],
        [10, "eu us", "eu"],
        [20, "eu za us", "eu"],
        [9000, "za us", "za"],
      ],
    ],
    [
      "all applies the strategy as if every cluster were healthy",
      asIfHealthy,
      [
        [0, "", "eu"],
        [1, "us", "us"],
        [2, "", "eu"],
      ],
    ],
    [
      "last-healthy keeps the last answer, if there was one",
      lastHealthy,
      [
        [0, "", ""],
        [1, "eu za", "eu"],
        [2, "za", "za"],
        [3, "", "za"],
        [9000, "", "za"],
        [9001, "us", "us"],
      ],
    ],
    [
      "fallback addresses are used only while no cluster is healthy",
      fallback,
      [
        [0, "", "203.0.113.9"],
        [1, "us", "us"],
        [2, "", "203.0.113.9"],
      ],
    ],
    [
      "fallback addresses never become last healthy targets",
      fallback,
      [
        [0, "eu", "eu"],
        [1, "", "203.0.113.9"],
        [2, "", "", lastHealthy],
      ],
    ],
  ];

for (const [title, settings, rows] of timelines)
  test(title, () => {
    const steps = rows.map(([second, healthy, , own = settings]) => ({
      second,
      healthy: healthy.split(" "),
      policy: { ...plain, ...own },
    }));
    const expected = rows.map(([, , answer]) => answer);
    for (const [self, answers] of answersOf(steps)) assert.deepEqual(answers, expected, self);
    // Peers that publish no standing are observed instead, which is enough while no link fails.
    if (settings.whenAllDown?.mode === "all") return;
    for (const [self, answers] of answersOf(steps, false))
      assert.deepEqual(answers, expected, `${self} observing`);
  });

test("a flapping peer is avoided, unless the host has a split-brain threshold", () => {
  const step = { second: 0, healthy: tags, policy: plain, fleet: { drains: [], flapping: ["eu"] } };
  const tolerant = { ...step, policy: { ...plain, splitBrainThresholdSeconds: 60 } };
  assert.deepEqual(answersOf([step, tolerant]).get("us"), ["za", "eu"]);
});

test("waiting clusters keep their order while the only steady standby is avoided", () => {
  const policy = { ...plain, ...delayed };
  const recovered = { second: 20, healthy: ["eu", "za", "us"], policy };
  const answers = answersOf([
    { ...recovered, second: 0 },
    { second: 10, healthy: ["za"], policy },
    recovered,
    { ...recovered, second: 21, fleet: { drains: [], flapping: ["za"] } },
  ]);
  for (const [self, each] of answers) assert.deepEqual(each, ["eu", "za", "za", "eu"], self);
});

test("under any policy and history, clusters agree and answer from healthy clusters while there is one", () => {
  const { random } = new Simulation({ seed: 17 }).node({ name: "test", addresses: [] }).runtime;
  const pick = <T>(items: readonly T[]): T => items[random.uint32() % items.length]!;
  const some = (): string[] => tags.filter(() => pick([true, false]));
  for (let round = 0; round < 300; round += 1) {
    const order = [...new Set([pick(tags), ...some()])];
    const strategy = pick<Strategy>([
      { type: "failover", primaryGeoTag: order[0]!, order },
      { type: "failover", primaryGeoTag: order[0]! },
      { type: "roundRobin", weight: Object.fromEntries(order.map((tag) => [tag, pick([0, 1, 1000])])) },
      { type: "geoip" },
    ]);
    const delay = strategy.type === "failover" ? pick([{}, delayed, manual]) : {};
    const policy = {
      ...plain,
      strategy,
      strategyName: strategy.type,
      ...delay,
      ...pick([{}, lastHealthy, asIfHealthy, fallback]),
    };
    assert.deepEqual(parsePublishedPolicy(publishedPolicyText(policy), 5), policy);

    let second = 0;
    const steps = Array.from({ length: 12 }, () => {
      const drains = some().map((geoTag) => ({ geoTag, source: "test" }));
      const fleet = pick([steadyTraffic, { drains, flapping: some() }]);
      return { second: (second += pick([1, 20, 70])), healthy: some(), policy, fleet };
    });
    const all = answersOf(steps);
    const answers = all.get("eu")!;
    for (const self of tags) assert.deepEqual(all.get(self), answers, `round ${round}`);
    for (const [at, { healthy, fleet }] of steps.entries()) {
      const undrained = healthy.filter((tag) => !fleet.drains.some(({ geoTag }) => geoTag === tag));
      const allowed = undrained.length > 0 ? undrained : healthy;
      if (allowed.length > 0)
        assert.ok(
          answers[at]!.split(" ").every((tag) => allowed.includes(tag)),
          `round ${round}`,
        );
    }
  }
});

test("an outage of this cluster starts the delay only if it ended after the delay was added", () => {
  const healthy = ["eu", "za"];
  const policy = { ...plain, ...delayed };
  const after = (second: number): TrafficState => ({
    ...steadyTraffic,
    events: [{ kind: "recovery", number: second, wasCutOff: false, outageSeconds: 3 }],
  });
  const answers = answersOf([
    { second: 0, healthy, policy: plain },
    { second: 10, healthy, policy, fleet: after(5) },
    { second: 11, healthy, policy, fleet: after(5) },
    { second: 20, healthy, policy, fleet: after(19) },
  ]);
  assert.deepEqual(answers.get("eu"), ["eu", "eu", "eu", "za"]);
});

test("last-healthy ignores a stored record that the operator did not write", () => {
  const { decision } = decideHost({
    host: "app.cloud.example.com",
    policy: {
      strategy: { type: "roundRobin" },
      strategyName: "roundRobin",
      ttlSeconds: 5,
      splitBrainThresholdSeconds: 0,
      ...lastHealthy,
    },
    self: "eu",
    local: { healthy: false, targets: noTargets },
    views: [],
    fleet: steadyTraffic,
    stored: [{ dnsName: "app.cloud.example.com", recordType: "A", targets: ["203.0.113.9"] }],
    now: 0,
  });
  assert.equal(decision.fallback, undefined);
});
