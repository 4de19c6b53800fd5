import assert from "node:assert/strict";
import { test } from "node:test";
import * as fc from "fast-check";
import { noTargets, type FamilyTargets } from "../names/address-family.ts";
import type { Strategy } from "../policy/strategy-type.ts";
import type { PeerState, PeerView } from "./peer-view.ts";
import type { DecideInput, Deferral } from "./decision.ts";
import { SharedValues } from "./shared-values.ts";
import { answeredTargets, decide, sharedDecision } from "./strategy.ts";

const now = 1_000_000;

function view(geoTag: string, state: PeerState, targets: readonly string[]): PeerView {
  const since = state === "unreachable" ? { unreachableSince: now - 10_000 } : {};
  return { geoTag, family: "A", state, targets, verdict: state, ...since };
}

const six = (of: PeerView): PeerView => ({ ...of, family: "AAAA" });

function input(strategy: Strategy, given: Partial<DecideInput> = {}): DecideInput {
  const local = { healthy: true, targets: { A: ["192.0.2.1"], AAAA: [] } };
  return { strategy, self: "eu", local, peers: [], splitBrainThresholdSeconds: 0, now, ...given };
}

const failover = (primaryGeoTag: string): Strategy => ({ type: "failover", primaryGeoTag });
const us = view("us", "fresh", ["198.51.100.1"]);
const za = view("za", "fresh", ["203.0.113.1"]);

/** k8gb's test table: the picked clusters by strategy, local health and which peers have targets. */
const table: readonly {
  readonly name: string;
  readonly strategy: Strategy;
  readonly healthy: boolean;
  readonly peers: readonly PeerView[];
  readonly picked: readonly string[];
}[] = [
  {
    name: "roundRobin, healthy, no peer",
    strategy: { type: "roundRobin" },
    healthy: true,
    peers: [],
    picked: ["eu"],
  },
  {
    name: "roundRobin, unhealthy, no peer",
    strategy: { type: "roundRobin" },
    healthy: false,
    peers: [],
    picked: [],
  },
  {
    name: "roundRobin, healthy, peers",
    strategy: { type: "roundRobin" },
    healthy: true,
    peers: [us, za],
    picked: ["eu", "us", "za"],
  },
  {
    name: "roundRobin, unhealthy, peers",
    strategy: { type: "roundRobin" },
    healthy: false,
    peers: [us, za],
    picked: ["us", "za"],
  },
  {
    name: "geoip decides like roundRobin",
    strategy: { type: "geoip" },
    healthy: true,
    peers: [us, za],
    picked: ["eu", "us", "za"],
  },
  {
    name: "failover, healthy local primary, no peer",
    strategy: failover("eu"),
    healthy: true,
    peers: [],
    picked: ["eu"],
  },
  {
    name: "failover, healthy local primary, peers",
    strategy: failover("eu"),
    healthy: true,
    peers: [us, za],
    picked: ["eu"],
  },
  {
    name: "failover, unhealthy local primary, no peer",
    strategy: failover("eu"),
    healthy: false,
    peers: [],
    picked: [],
  },
  {
    name: "failover, unhealthy local primary, peers",
    strategy: failover("eu"),
    healthy: false,
    peers: [us, za],
    picked: ["us", "za"],
  },
  {
    name: "failover, healthy local secondary, primary available",
    strategy: failover("us"),
    healthy: true,
    peers: [us, za],
    picked: ["us"],
  },
  {
    name: "failover, unhealthy local secondary, primary available",
    strategy: failover("us"),
    healthy: false,
    peers: [us, za],
    picked: ["us"],
  },
  {
    name: "failover, healthy local secondary, primary unavailable",
    strategy: failover("us"),
    healthy: true,
    peers: [za],
    picked: ["eu", "za"],
  },
  {
    name: "failover, unhealthy local secondary, primary unavailable",
    strategy: failover("us"),
    healthy: false,
    peers: [za],
    picked: ["za"],
  },
  {
    name: "failover, healthy local secondary, no peer",
    strategy: failover("us"),
    healthy: true,
    peers: [],
    picked: ["eu"],
  },
  {
    name: "failover without a primary acts like roundRobin",
    strategy: failover(""),
    healthy: true,
    peers: [us, za],
    picked: ["eu", "us", "za"],
  },
  {
    name: "failover with an unknown primary acts like roundRobin",
    strategy: failover("mars"),
    healthy: true,
    peers: [us],
    picked: ["eu", "us"],
  },
  {
    name: "an empty peer is not picked",
    strategy: { type: "roundRobin" },
    healthy: true,
    peers: [view("us", "empty", []), za],
    picked: ["eu", "za"],
  },
  {
    name: "an empty primary hands over at once",
    strategy: failover("us"),
    healthy: true,
    peers: [view("us", "empty", []), za],
    picked: ["eu", "za"],
  },
  {
    name: "an unknown peer is not picked",
    strategy: { type: "roundRobin" },
    healthy: true,
    peers: [view("us", "unknown", ["198.51.100.1"])],
    picked: ["eu"],
  },
  {
    name: "an unreachable peer is not picked without a threshold",
    strategy: { type: "roundRobin" },
    healthy: true,
    peers: [view("us", "unreachable", ["198.51.100.1"])],
    picked: ["eu"],
  },
];

for (const { name, strategy, healthy, peers, picked } of table) {
  test(name, () => {
    const local = { healthy, targets: { A: ["192.0.2.1"], AAAA: [] } };
    const decision = decide(input(strategy, { local, peers }));
    assert.deepEqual([...decision.targets.keys()], picked);
    const reasoned = decision.reasons.filter((reason) => reason.picked).map((reason) => reason.geoTag);
    assert.deepEqual(reasoned, picked);
    assert.deepEqual(
      decision.reasons.map((reason) => reason.geoTag).sort(),
      [...new Set(["eu", ...peers.map((peer) => peer.geoTag)])].sort(),
    );
  });
}

test("an unreachable peer's targets are used until the threshold", () => {
  const peers = [view("us", "unreachable", ["198.51.100.1"])];
  const at = (threshold: number): string[] => [
    ...decide(input({ type: "roundRobin" }, { peers, splitBrainThresholdSeconds: threshold })).targets.keys(),
  ];
  assert.deepEqual([at(0), at(10), at(11)], [["eu"], ["eu"], ["eu", "us"]]);
});

test("AAAA answers do not fail over from a healthy IPv4-only primary", () => {
  const peers = [us, six(view("us", "empty", [])), za, six(view("za", "fresh", ["2001:db8::3"]))];
  const decision = decide(input(failover("us"), { peers }));
  assert.deepEqual(answeredTargets(decision), { A: ["198.51.100.1"], AAAA: [] });
});

test("each family answers the addresses of the picked clusters only", () => {
  const peers = [view("us", "empty", []), six(view("us", "fresh", ["2001:db8::2"]))];
  const local = { healthy: true, targets: { A: ["192.0.2.1"], AAAA: ["2001:db8::1"] } };
  assert.deepEqual(answeredTargets(decide(input({ type: "roundRobin" }, { local, peers }))), {
    A: ["192.0.2.1"],
    AAAA: ["2001:db8::1", "2001:db8::2"],
  });
});

test("a healthy cluster without an address is not picked, locally or by its peers", () => {
  const decision = decide(
    input(failover("eu"), { local: { healthy: true, targets: noTargets }, peers: [us] }),
  );
  assert.deepEqual([...decision.targets.keys()], ["us"]);
  assert.equal(decision.reasons[0]?.rule, "LocalWithoutAddress");
});

test("an address that two clusters share is answered once", () => {
  const peers = [view("us", "fresh", ["192.0.2.1", "192.0.2.2"])];
  assert.deepEqual(answeredTargets(decide(input({ type: "roundRobin" }, { peers }))).A, [
    "192.0.2.1",
    "192.0.2.2",
  ]);
});

/** Generates a fleet: its strategy, and each cluster's health and addresses. */
const fleet = fc.integer({ min: 2, max: 7 }).chain((size) =>
  fc.record({
    strategy: fc.oneof(
      fc.constant<Strategy>({ type: "roundRobin" }),
      fc.constant<Strategy>({ type: "geoip" }),
      fc
        .integer({ min: 0, max: size })
        .map((primary): Strategy => failover(primary === size ? "nobody" : `c${primary}`)),
    ),
    clusters: fc.array(
      fc.record({
        healthy: fc.boolean(),
        v4: fc.integer({ min: 0, max: 3 }),
        v6: fc.integer({ min: 0, max: 2 }),
      }),
      { minLength: size, maxLength: size },
    ),
  }),
);

type Fleet = typeof fleet extends fc.Arbitrary<infer T> ? T : never;

function addressesOf(index: number, cluster: Fleet["clusters"][number]): FamilyTargets {
  const list = (count: number, of: (n: number) => string): string[] =>
    Array.from({ length: count }, (_, n) => of(n + 1));
  return {
    A: list(cluster.v4, (n) => `192.0.${index}.${n}`),
    AAAA: list(cluster.v6, (n) => `2001:db8:${index}::${n}`),
  };
}

/** What each cluster decides when all its views are fresh. */
function decisions({ strategy, clusters }: Fleet): ReturnType<typeof decide>[] {
  return clusters.map((own, self) => {
    const peers = clusters.flatMap((cluster, index) => {
      const targets = cluster.healthy ? addressesOf(index, cluster) : noTargets;
      const state = (list: readonly string[]): PeerState => (list.length > 0 ? "fresh" : "empty");
      return index === self
        ? []
        : [
            view(`c${index}`, state(targets.A), targets.A),
            six(view(`c${index}`, state(targets.AAAA), targets.AAAA)),
          ];
    });
    const local = { healthy: own.healthy, targets: addressesOf(self, own) };
    return decide({ strategy, self: `c${self}`, local, peers, splitBrainThresholdSeconds: 0, now });
  });
}

test("with fresh views, all clusters in a fleet of 2 to 7 pick the same clusters", async () => {
  await fc.assert(
    fc.property(fleet, (given) => {
      const all = decisions(given).map((decision) => JSON.stringify(answeredTargets(decision)));
      assert.deepEqual(new Set(all).size, 1);
    }),
  );
});

test("under failover with a healthy primary, every cluster answers with only the primary", async () => {
  await fc.assert(
    fc.property(fleet, (given) => {
      if (given.strategy.type !== "failover") return;
      const index = given.clusters.findIndex(
        (_, at) => given.strategy.type === "failover" && given.strategy.primaryGeoTag === `c${at}`,
      );
      const primary = given.clusters[index];
      if (primary === undefined || !primary.healthy || primary.v4 + primary.v6 === 0) return;
      for (const decision of decisions(given)) assert.deepEqual([...decision.targets.keys()], [`c${index}`]);
    }),
  );
});

test("while a cluster that has an address is healthy, no cluster's answer is empty", async () => {
  await fc.assert(
    fc.property(fleet, (given) => {
      if (!given.clusters.some((cluster) => cluster.healthy && cluster.v4 + cluster.v6 > 0)) return;
      for (const decision of decisions(given)) assert.ok(decision.targets.size > 0);
    }),
  );
});

test("answers contain only targets that were reported healthy", async () => {
  await fc.assert(
    fc.property(fleet, (given) => {
      const healthy = new Set(
        given.clusters.flatMap((cluster, index) =>
          cluster.healthy ? Object.values(addressesOf(index, cluster)).flat() : [],
        ),
      );
      for (const decision of decisions(given)) {
        const answered = answeredTargets(decision);
        for (const target of [...answered.A, ...answered.AAAA]) assert.ok(healthy.has(target));
      }
    }),
  );
});

test("the reason distinguishes an unavailable primary from one that is not in the fleet", () => {
  const reason = (primary: string): string | undefined =>
    decide(input(failover(primary), { peers: [view("us", "empty", [])] })).reasons[0]?.text;
  assert.match(reason("us") ?? "", /because the primary us is unavailable$/);
  assert.match(reason("US") ?? "", /because the primary US is not a known cluster$/);
});

const drained = (geoTag: string): Deferral => ({ geoTag, rule: "Drained", text: "is drained" });

test("the reason does not call a healthy primary unavailable", () => {
  const peers = [view("us", "fresh", ["192.0.2.2"])];
  const { reasons } = decide(input(failover("us"), { peers, deferrals: [drained("us")] }));
  assert.match(reasons[0]?.text ?? "", /because the primary us is held back$/);
});

const usSix = six(view("us", "fresh", ["2001:db8::2"]));

test("a drained cluster is answered only for the family that the others lack", () => {
  const local = { healthy: true, targets: { A: ["192.0.2.1"], AAAA: ["2001:db8::1"] } };
  for (const strategy of [{ type: "roundRobin" }, { type: "geoip" }, failover("eu")] as const) {
    const decision = decide(input(strategy, { local, peers: [usSix], deferrals: [drained("eu")] }));
    assert.deepEqual(answeredTargets(decision), { A: ["192.0.2.1"], AAAA: ["2001:db8::2"] });
    assert.match(decision.reasons[0]!.text, /is drained, and is used only for A records/);
  }
});

test("a standby supplies a missing family before a drained primary does", () => {
  const strategy = { type: "failover", primaryGeoTag: "eu", order: ["eu", "us", "za"] } as const;
  const decision = decide(input(strategy, { peers: [usSix, za], deferrals: [drained("eu")] }));
  assert.deepEqual(answeredTargets(decision), { A: ["203.0.113.1"], AAAA: ["2001:db8::2"] });
});

test("draining a standby adds no family to the primary's answer", () => {
  const decision = decide(input(failover("eu"), { peers: [usSix], deferrals: [drained("us")] }));
  assert.deepEqual(answeredTargets(decision), { A: ["192.0.2.1"], AAAA: [] });
});

test("no further deferral removes a family from an answer", async () => {
  const tags = ["ap", "us", "za"];
  const strategies = fc.oneof(
    fc.constantFrom<Strategy>(
      { type: "roundRobin" },
      { type: "roundRobin", weight: { us: 0 } },
      { type: "geoip" },
    ),
    fc
      .shuffledSubarray(tags, { minLength: 1 })
      .map((order): Strategy => ({ type: "failover", primaryGeoTag: order[0]!, order })),
  );
  const views = tags.flatMap((tag, index) => [
    view(tag, "fresh", [`192.0.2.${index}`]),
    six(view(tag, "fresh", [`2001:db8::${index}`])),
  ]);
  const deferral = fc.record({
    geoTag: fc.constantFrom(...tags),
    rule: fc.constantFrom("Drained", "Flapping", "FailbackDelay"),
    text: fc.constant(""),
  });
  const local = { healthy: false, targets: noTargets };
  await fc.assert(
    fc.property(
      strategies,
      fc.subarray(views),
      fc.array(deferral, { maxLength: 5 }),
      (strategy, peers, all) => {
        const [before, after] = [all.slice(1), all].map((deferrals) =>
          answeredTargets(decide(input(strategy, { local, peers, deferrals }))),
        );
        for (const family of ["A", "AAAA"] as const)
          assert.ok(before![family].length === 0 || after![family].length > 0, family);
      },
    ),
    { numRuns: 2000 },
  );
});

test("equal inputs share a decision, also at different times", () => {
  const shared = new SharedValues();
  const first = sharedDecision(input(failover("us"), { peers: [us] }), shared);
  const later = input(failover("us"), { peers: [{ ...us, asOf: now }], now: now + 1 });
  assert.equal(sharedDecision(structuredClone(later), shared), first);
});

test("a shared decision follows a change of any one input", async () => {
  const fallback = (address: string) => ({ mode: "fallback" as const, targets: { A: [address], AAAA: [] } });
  const changes: readonly Partial<DecideInput>[] = [
    { strategy: { type: "roundRobin" } },
    { strategy: failover("us") },
    { strategy: { ...failover("za"), hasInternalAnswers: true } },
    { self: "eu" },
    { self: "us" },
    { local: { healthy: false, targets: noTargets } },
    { local: { healthy: false, targets: noTargets, cause: "its proxy is down" } },
    { local: { healthy: true, targets: { A: ["10.0.0.1"], AAAA: [] } } },
    { peers: [] },
    { peers: [us, za] },
    { peers: [za, view("us", "fresh", ["198.51.100.2"])] },
    { peers: [view("us", "unreachable", ["198.51.100.1"])] },
    { splitBrainThresholdSeconds: 30 },
    { now },
    { now: now + 60_000 },
    { deferrals: [] },
    { deferrals: [{ geoTag: "us", rule: "Drained", text: "is drained" }] },
    { deferrals: [{ geoTag: "us", rule: "Drained", text: "is drained", share: 50 }] },
    { fallback: fallback("192.0.2.8") },
    { fallback: fallback("192.0.2.9") },
  ];
  await fc.assert(
    fc.property(fc.array(fc.constantFrom(...changes), { minLength: 10 }), (sequence) => {
      const shared = new SharedValues();
      let current = input(failover("eu"));
      for (const change of sequence) {
        current = { ...current, ...change };
        assert.deepEqual(sharedDecision(current, shared), decide(current));
      }
    }),
    { numRuns: 300 },
  );
});
