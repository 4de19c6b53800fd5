import assert from "node:assert/strict";
import { test } from "node:test";
import { nextOutages, type Outages, type PeerObservation } from "./outages.ts";

const lostEu = { geoTag: "eu", id: 1, isOngoing: true, isLong: false, seconds: 0 };
const report = {
  drains: [],
  legacyOutages: [],
  standing: { outages: [lostEu], acknowledgements: [], requests: [] },
};

/** `us` has lost `eu`, and so has `za` according to its last report. Returns the isolation after each observation of `za`. */
function isolations(...observations: readonly (Partial<PeerObservation> & { now: number })[]) {
  let outages: Outages = {};
  return observations.map(({ now, ...za }) => {
    const common = { isOutageReportable: true, publishesStanding: true };
    const peers: PeerObservation[] = [
      { ...common, geoTag: "eu", reachability: "unreachable", respondedAt: 0, report: undefined },
      { ...common, geoTag: "za", reachability: "reachable", respondedAt: now, report, ...za },
    ];
    outages = nextOutages(outages, { self: "us", peers, parent: undefined, longMs: 31_000, now });
    return outages["eu"]!.isolation;
  });
}

test("a peer counts towards a majority once it has responded during the outage", () => {
  assert.deepEqual(isolations({ now: 2_000, respondedAt: 100 }, { now: 2_500 }), [undefined, "short"]);
});

test("a returning peer's report does not count until it has had time to send a new one", () => {
  assert.deepEqual(
    isolations(
      { now: 2_000, reachability: "unreachable" },
      { now: 5_000 },
      { now: 5_500 },
      { now: 8_000 },
      { now: 8_500 },
    ),
    [undefined, undefined, undefined, undefined, "short"],
  );
});

test("a lost heartbeat does not interrupt a long isolation", () => {
  assert.deepEqual(isolations({ now: 2_000 }, { now: 20_000, respondedAt: 0 }, { now: 33_000 }), [
    "short",
    "short",
    "long",
  ]);
});
