import assert from "node:assert/strict";
import { test } from "node:test";
import { parseReport, reportRecords, type FailbackRequest } from "../protocol/cluster-report.ts";
import { after, changed, modelFleet, type ModelCluster, type ModelFleet } from "../testdata/model-fleet.ts";
import { initialStanding, nextStanding, type Evidence } from "./verdicts.ts";

type Step = readonly [geoTag: string, change: Partial<ModelCluster>, seconds: number];

function answersAfter(order: readonly string[], steps: readonly Step[]): string {
  const strategy = { type: "failover", primaryGeoTag: "eu", order } as const;
  const policy = { strategy, strategyName: "failover", ttlSeconds: 5, splitBrainThresholdSeconds: 0 };
  const start = modelFleet(order, { ...policy, failbackDelaySeconds: 3600 });
  const apply = (fleet: ModelFleet, [geoTag, change, seconds]: Step) =>
    after(changed(fleet, geoTag, change), seconds);
  const running = steps.reduce(apply, start).clusters.filter(({ isRunning }) => isRunning);
  return [...new Set(running.map(({ answer }) => answer))].join(" or ");
}

const two = ["eu", "us"];
const three = ["eu", "za", "us"];
const cut = (geoTag: string, seconds: number, reachesParent = true): readonly Step[] => [
  [geoTag, { isIsolated: true, reachesParent }, seconds],
  [geoTag, { isIsolated: false, reachesParent: true }, 5],
];
const delay: readonly Step[] = [
  ["eu", { isHealthy: false }, 5],
  ["eu", { isHealthy: true }, 5],
];
const drain = (geoTag: string): readonly Step[] => [
  [geoTag, { isDrained: true }, 5],
  [geoTag, { isDrained: false }, 5],
];
const request = (fields: Partial<FailbackRequest> = {}): Step => [
  "us",
  { requests: [{ id: "0".repeat(16), ...fields }] },
  5,
];
const isolate: Step = ["eu", { isIsolated: true }, 5];
const heal: Step = ["eu", { isIsolated: false }, 5];

const cases: readonly (readonly [
  title: string,
  order: readonly string[],
  steps: readonly Step[],
  answer: string,
])[] = [
  ["a cut of 29 s starts no delay", three, cut("eu", 29, false), "eu"],
  ["a majority tells that the primary was cut off", three, cut("eu", 35), "za"],
  ["two clusters that both reach the parent return to the earlier answer", two, cut("eu", 60), "eu"],
  ["the parent tells that the primary was cut off", two, cut("eu", 35, false), "us"],
  ["the parent tells that the standby was cut off", two, cut("us", 60, false), "eu"],
  [
    "a majority damps the cluster that keeps being cut off",
    three,
    [1, 2, 3].flatMap(() => cut("eu", 3)),
    "za",
  ],
  ["two clusters do not damp each other", two, [1, 2, 3, 4].flatMap(() => cut("eu", 3)), "eu"],
  [
    "a dead standby does not make traffic move twice",
    three,
    [...delay, ["za", { isRunning: false }, 40], ...drain("us")],
    "eu",
  ],
  ["a request applies once", two, [...delay, request(), ...delay], "us"],
  [
    "a request for another host is ignored",
    two,
    [...delay, request({ hosts: ["other.cloud.example.com"] })],
    "us",
  ],
  ["an old request is ignored", two, [...delay, request({ isOld: true }), isolate, heal], "us"],
  ["an old request still counts after a cut", two, [...delay, isolate, request({ isOld: true }), heal], "eu"],
  [
    "a request during a cut does not end a later delay",
    two,
    [...delay, isolate, request(), ...delay, heal],
    "us",
  ],
];

for (const [title, order, steps, answer] of cases)
  test(title, () => assert.equal(answersAfter(order, steps), answer));

const idOf = (number: number) => number.toString(16).padStart(16, "0");

/** One peer for each list of requests, which passes through the wire format. */
function evidenceOf(lists: readonly (readonly FailbackRequest[])[]): Evidence {
  const peers = lists.map((requests, index) => {
    const standing = { outages: [], acknowledgements: [], requests };
    return {
      geoTag: `p${index}`,
      report: parseReport(reportRecords({ drains: [], legacyOutages: [], standing })),
    };
  });
  return { self: "eu", now: 0, driftMs: 0, outages: {}, requests: [], peers } as unknown as Evidence;
}

test("a peer that keeps making large requests does not fill the stored standing", () => {
  const hosts = Array.from({ length: 250 }, (_, index) => `h${index}.cloud.example.com`);
  let standing = initialStanding;
  for (let id = 1; id <= 30; id++) standing = nextStanding(standing, evidenceOf([[{ id: idOf(id), hosts }]]));
  assert.deepEqual(
    standing.events.map(({ number }) => number),
    [23, 24, 25, 26, 27, 28, 29, 30],
  );
  assert.equal(
    nextStanding(standing, evidenceOf([[{ id: idOf(31), hosts: [...hosts, ...hosts] }]])),
    standing,
  );
});

test("published requests apply once, however many there are", () => {
  const requestsOf = (peer: number) =>
    Array.from({ length: 200 }, (_, at) => ({ id: idOf(200 * peer + at) }));
  const evidence = evidenceOf(Array.from({ length: 13 }, (_, peer) => requestsOf(peer)));
  const standing = nextStanding(initialStanding, evidence);
  assert.equal(Object.keys(standing.requests).length, 2_600);
  assert.equal(nextStanding(standing, evidence), standing);
});
