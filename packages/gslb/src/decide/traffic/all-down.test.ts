import assert from "node:assert/strict";
import { test } from "node:test";
import { hostReportText, type HostReport } from "../../protocol/host-report.ts";
import { host, now, plan, view, type Given } from "../../testdata/gslb-plans.ts";
import type { PeerView } from "../peer-view.ts";
import { steadyTraffic } from "./traffic-state.ts";

const annotations = { "meridian/when-all-down": "last-healthy" };
const addresses = { A: ["198.51.100.1"], AAAA: ["2001:db8::1"] };
const unhealthyPeer = (report: HostReport): PeerView => ({
  ...view("us", "empty"),
  reportText: hostReportText(host, report),
});
const hostPlan = (given: Given) => plan({ annotations, ...given }).hosts[0]!;

test("last-healthy keeps both families of a polled peer whose answers empty one by one", () => {
  const A = { ...view("us", "fresh", ...addresses.A), asOf: now };
  const AAAA = { ...view("us", "fresh", ...addresses.AAAA), family: "AAAA", asOf: now } as const;
  const emptied = (each: PeerView): PeerView => ({ ...each, state: "empty", targets: [], asOf: now + 1 });
  let last = hostPlan({ health: "unhealthy", views: [A, AAAA] });
  for (const views of [
    [emptied(A), AAAA],
    [emptied(A), emptied(AAAA)],
  ])
    last = hostPlan({ health: "unhealthy", views, state: last.standing!.state! });
  assert.deepEqual(last.decision?.fallback?.targets, addresses);
});

test("last-healthy forgets a polled peer that stops publishing its addresses", () => {
  const state = { own: { served: 2 }, event: 0, peers: { us: { served: 3, addresses } } };
  const fleet = { ...steadyTraffic, standingPeers: ["us"] };
  const { decision } = hostPlan({ health: "unhealthy", views: [view("us", "empty")], state, fleet });
  assert.deepEqual(Object.keys(decision?.fallback?.clusters ?? {}), ["eu"]);
});

test("a cluster stays ahead of an unhealthy peer, but does not outbid one whose records are only refused", () => {
  const servedBeside = (report: HostReport) =>
    hostPlan({ views: [unhealthyPeer(report)] }).standing?.state?.own.served;
  assert.deepEqual([servedBeside({ served: 7 }), servedBeside({ served: 7, isHealthy: true })], [8, 2]);
});

test("all applies the weights", () => {
  const { records } = plan({
    annotations: { "meridian/when-all-down": "all" },
    strategy: { type: "roundRobin", weight: { eu: 0, us: 5 } },
    health: "unhealthy",
    views: [unhealthyPeer({ addresses })],
  });
  assert.equal(records?.at(-1)?.labels?.["weight-us-0-5"], "198.51.100.1");
});
