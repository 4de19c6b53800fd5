import assert from "node:assert/strict";
import { test } from "node:test";
import { findCondition } from "@meridian/kube";
import { host, conditionSummary, now, plan, view, type Given } from "../../testdata/gslb-plans.ts";
import type { PeerView } from "../peer-view.ts";
import type { GslbPlan } from "../plan-gslb.ts";
import { conditionEvents } from "../../status/gslb-events.ts";
import { needsAttention } from "./condition-types.ts";

test("conditions name what is missing: the Service, the address or an accepted host", () => {
  const messageOf = (result: GslbPlan, type: string): string =>
    findCondition(result.status.conditions, type)?.message ?? "absent";
  assert.match(
    messageOf(plan({ health: "notFound" }), "Healthy"),
    /has no backend: Service demo\/app not found \(create it or correct the backend\)$/,
  );
  assert.match(
    messageOf(plan({ servers: [{ host, services: [] }] }), "Healthy"),
    /has no usable backend; ResolvedRefs names any wrong port or reference/,
  );
  const exposed = { targets: { A: [], AAAA: [] }, source: "the referenced object" };
  assert.match(
    messageOf(plan({ exposed }), "Healthy"),
    /has healthy backends but no address; the referenced object has no address .* annotate the Gslb with k8gb.io\/exposed-ip-addresses/,
  );
  const refused = plan({ holder: "demo/older" });
  assert.equal(messageOf(refused, "PeersReachable"), "no hosts are accepted, so no peers are queried");
});

test("the required status fields are set even for a broken Gslb", () => {
  const reference = { kind: "failed", reason: "UnsupportedKind", message: "no", gone: false } as const;
  const { status } = plan({ reference, strategy: { type: "" } });
  assert.deepEqual([status.geoTag, status.healthyRecords, status.serviceHealth], ["eu", {}, {}]);
});

test("GeoReady reports the state of location data, and is removed when the strategy changes", () => {
  const geoReady = (result: GslbPlan): string | undefined => {
    const condition = findCondition(result.status.conditions, "GeoReady");
    return condition && `${condition.status} ${condition.reason}`;
  };
  const strategy = { type: "geoip" };
  assert.equal(geoReady(plan({ strategy })), undefined);
  assert.equal(geoReady(plan({ geo: { isEmpty: true } })), undefined);
  assert.equal(geoReady(plan({ strategy, geo: { isEmpty: true } })), "False NoGeoData");
  assert.equal(geoReady(plan({ strategy, geo: { isEmpty: false } })), "True GeoReady");
  const problem = { reason: "DatabaseMissing", message: "it is not there" };
  const missing = plan({ strategy, geo: { isEmpty: false, problem } });
  assert.equal(geoReady(missing), "False DatabaseMissing");
  assert.equal(geoReady(plan({ strategy, status: missing.status })), "False DatabaseMissing");
  assert.equal(geoReady(plan({ status: missing.status })), undefined);
});

test("peers without a matching Gslb are reported only after a grace period", () => {
  const views = [{ ...view("us", "fresh", "198.51.100.1"), carried: false }];
  const carried = (given: Given): readonly (string | number | undefined)[] => {
    const { status, afterMs } = plan({ views, ...given });
    return [findCondition(status.conditions, "PeersCarry")?.reason, afterMs];
  };
  assert.deepEqual(carried({ madeAtMs: now - 1_000 }), [undefined, 4_000], "and it is looked at again then");
  assert.deepEqual(carried({ madeAtMs: now - 5_000 }), ["HostNotCarried", undefined]);
  assert.deepEqual(
    carried({ madeAtMs: now + 3_600_000 }),
    ["HostNotCarried", undefined],
    "the local clock is behind",
  );
  const all = views.map((each) => ({ ...each, carried: true }));
  assert.deepEqual(carried({ madeAtMs: now, views: all }), ["PeersCarry", undefined]);
});

test("PeersHaveGslb follows PeersCarry, whichever field the view has, and adds no event or warning", () => {
  const peer = view("us", "fresh", "198.51.100.1");
  const both = (result: ReturnType<typeof plan>): readonly string[] =>
    ["PeersHaveGslb", "PeersCarry"].map((type) => conditionSummary(result, type));
  const views = [{ ...peer, hasGslb: false }];
  const missing = plan({ views });
  const { status } = missing;
  assert.deepEqual(both(missing), ["False PeerLacksGslb", "False HostNotCarried"]);
  assert.deepEqual(plan({ views: [{ ...peer, carried: false }] }).status, status);
  assert.deepEqual(plan({ views, status }).status, status, "no further write is needed");
  const fixed = plan({ views: [{ ...peer, hasGslb: true }], status });
  assert.deepEqual(both(fixed), ["True PeersHaveGslb", "True PeersCarry"]);
  assert.deepEqual(both(plan({ views: [peer], status })), ["absent", "absent"]);
  const reported = [
    conditionEvents(undefined, status),
    conditionEvents(status, fixed.status),
    status.conditions!.filter(needsAttention),
  ].map((notes) => notes.map(({ reason }) => reason));
  assert.deepEqual(reported, [["HostNotCarried"], ["PeersCarry"], ["HostNotCarried"]]);
});

test("PeersCarry is removed when no peer reports its hosts, or there are no peers", () => {
  const tells = { ...view("us", "fresh", "198.51.100.1"), carried: false };
  const before = plan({ views: [tells] });
  assert.equal(conditionSummary(before, "PeersCarry"), "False HostNotCarried");
  const after = (...views: readonly PeerView[]): string =>
    conditionSummary(plan({ status: before.status, views }), "PeersCarry");
  assert.equal(after(view("us", "fresh", "198.51.100.1")), "absent", "it runs k8gb now, or has lost the key");
  assert.equal(after(), "absent", "it has left");
  assert.equal(conditionSummary(plan({ status: before.status, servers: [] }), "PeersCarry"), "absent");
  assert.equal(after(view("us", "unknown")), "False HostNotCarried", "after a start nobody has told yet");
  assert.equal(
    after(view("us", "unreachable")),
    "False HostNotCarried",
    "an unreachable peer reports nothing",
  );
});

test("Accepted: a misspelled annotation is named beside the error that it causes", () => {
  const annotations = { "meridian/healthcheck": "https", "meridian/health-check-path": "/healthz" };
  const accepted = findCondition(plan({ annotations }).status.conditions, "Accepted");
  assert.equal(accepted?.reason, "InvalidAnnotation");
  assert.match(accepted.message, /health-check is not set.*annotation meridian\/healthcheck is unknown/);
});

test("Healthy: the message gives the minimum that a Service is below", () => {
  const { status } = plan({ annotations: { "meridian/min-ready": "3" } });
  assert.match(
    findCondition(status.conditions, "Healthy")!.message,
    /demo\/app has fewer .* requires \(3\)$/,
  );
});
