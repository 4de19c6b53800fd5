import assert from "node:assert/strict";
import { test } from "node:test";
import { decisionOf, type DecisionRecord } from "../decide/decision-record.ts";
import type { PeerView } from "../decide/peer-view.ts";
import { recordDecisions } from "../decide/record-decisions.ts";
import { decisionsAnnotation, type DnsEndpoint } from "../resources/dns-endpoint.ts";
import { host, now, plan, server, view, type Given } from "../testdata/gslb-plans.ts";
import { parseDecisions, withDecisions } from "./decision-annotation.ts";

const blank: DnsEndpoint = { apiVersion: "externaldns.k8s.io/v1alpha1", kind: "DNSEndpoint", metadata: {} };
const us = view("us", "fresh", "198.51.100.1");
const failed = (agoMs: number, verdict = "timed out"): PeerView => ({
  ...us,
  state: "unreachable",
  unreachableSince: now - agoMs,
  verdict,
});
const drain = (geoTag: string) => ({ geoTag, source: "ConfigMap k8gb/drain" });

/** Applies a plan to a DNSEndpoint, and passes the result through JSON like the API server. */
function written(given: Given, stored: DnsEndpoint = blank): DnsEndpoint {
  const planned = plan(given);
  const decisions = [
    ...recordDecisions({ plan: planned, exposed: { source: "test" }, at: given.now ?? now }),
  ];
  const next = withDecisions({ ...stored, spec: { endpoints: planned.records ?? [] } }, decisions);
  return JSON.parse(JSON.stringify(next)) as DnsEndpoint;
}

function recordsIn(endpoint: DnsEndpoint): readonly DecisionRecord[] {
  const parsed = parseDecisions(endpoint);
  if (typeof parsed === "string") assert.fail(parsed);
  return parsed;
}

const textOf = ({ metadata }: DnsEndpoint): string => metadata.annotations![decisionsAnnotation]!;

test("a published record gives the operator's decision", () => {
  const fallback = { "meridian/when-all-down": "fallback", "meridian/fallback-addresses": "203.0.113.9" };
  const cases: readonly Given[] = [
    { views: [us] },
    { views: [us], health: "unhealthy" },
    {
      views: [failed(20_000), { ...failed(20_000), family: "AAAA" }],
      health: "unhealthy",
      annotations: fallback,
    },
    { views: [failed(20_000)], strategy: { type: "roundRobin", splitBrainThresholdSeconds: 60 } },
    { views: [us], fleet: { drains: [{ ...drain("eu"), until: now + 5_000 }], flapping: ["us"] } },
    { views: [us], annotations: { "meridian/health-check": "http", "meridian/failover-order": "us,eu" } },
    { views: [us], strategy: { type: "invalid" } },
  ];
  for (const given of cases)
    assert.deepEqual(decisionOf(recordsIn(written(given))[0]!), plan(given).hosts[0]!.decision);
});

test("a record predicts the decision with one more or one fewer drain", () => {
  const sets = [[], [drain("eu")], [drain("eu"), drain("us")], [{ ...drain("eu"), hosts: ["other"] }]];
  for (const flapping of [[], ["us"]])
    for (const before of sets)
      for (const drains of sets) {
        const [record] = recordsIn(written({ views: [us], fleet: { drains: before, flapping } }));
        const expected = plan({ views: [us], fleet: { drains, flapping } }).hosts[0]!.decision;
        assert.deepEqual(decisionOf(record!, drains), expected);
      }
});

test("time, a restart, a short outage and a reworded error do not change the annotation", () => {
  const isKept = (before: Given, after: Given): boolean => {
    const stored = written(before);
    return textOf(written({ ...after, stored: stored.spec!.endpoints! }, stored)) === textOf(stored);
  };
  assert.ok(isKept({ views: [us] }, { views: [{ ...us, verdict: "serial 7", asOf: 1 }], now: now + 9 }));
  assert.ok(isKept({ views: [us] }, { views: [view("us", "unknown")] }));
  assert.ok(isKept({ views: [us] }, { views: [failed(9_999)] }));
  assert.ok(isKept({ views: [failed(20_000)] }, { views: [{ ...failed(10_000, "REFUSED"), targets: [] }] }));
  assert.ok(!isKept({ views: [us] }, { views: [failed(10_000)] }));
  assert.ok(!isKept({ views: [failed(20_000)] }, { views: [us] }));
  assert.ok(!isKept({ views: [us] }, { views: [view("us", "empty")] }));

  const state = { own: { phase: "waiting", since: now - 1000 }, event: 0 } as const;
  const delayed = { views: [us], state, annotations: { "meridian/failback-delay": "5m" }, madeAtMs: 0 };
  const stored = plan(delayed).records!;
  assert.equal(recordsIn(written({ ...delayed, stored }))[0]!.deferrals[0]?.rule, "FailbackDelay");
  assert.ok(isKept({ ...delayed, stored }, { ...delayed, now: now + 5_000 }));
});

test("a health check's query string is not published", () => {
  const annotations = { "meridian/health-check": "http", "meridian/health-check-path": "/up?token=hunter2" };
  const endpoint = written({ annotations });
  assert.equal(recordsIn(endpoint)[0]!.local?.check?.settings.http?.path, "/up");
  assert.doesNotMatch(textOf(endpoint), /hunter2/);
});

test("equal decisions share an entry, and hosts beyond the size limit are left out", () => {
  const servers = Array.from({ length: 600 }, (_, index) => server(`h${index}.${host}`));
  assert.equal(recordsIn(written({ servers })).length, 600);
  const distinct = servers.map((each, index) => ({
    ...each,
    services: [{ namespace: "é", name: `s${index}` }],
  }));
  const endpoint = written({ servers: distinct });
  const { length } = recordsIn(endpoint);
  assert.ok(length > 200 && length < 600, String(length));
  assert.equal(textOf(written({ servers: distinct, now: now + 1 }, endpoint)), textOf(endpoint));
});

test("an unusable annotation is reported, and replaced by the next write", () => {
  const good = written({});
  const text = textOf(good);
  const withText = (value: string): DnsEndpoint => ({
    ...good,
    metadata: { annotations: { [decisionsAnnotation]: value } },
  });
  const cases: readonly (readonly [DnsEndpoint, string])[] = [
    [{ ...good, metadata: {} }, "missing"],
    [withText(text.slice(0, -1)), "malformed"],
    [withText("null"), "malformed"],
    [withText(text.replace('"deferrals":[]', '"deferrals":[null]')), "malformed"],
    [withText(text.replace(`"at":${now}`, '"at":1e99')), "malformed"],
    [withText('{"format":2}'), "newer"],
    [withText(text + " ".repeat(128 * 1024)), "oversized"],
    [{ ...written({ health: "unhealthy" }), spec: good.spec! }, "outdated"],
  ];
  for (const [endpoint, expected] of cases) {
    assert.equal(parseDecisions(endpoint), expected);
    assert.equal(textOf(written({}, endpoint)), text);
  }
  for (const endpoints of [7, [null], null])
    assert.equal(parseDecisions({ ...good, spec: { endpoints } } as DnsEndpoint), "outdated");
  assert.deepEqual(parseDecisions(withText(text.replace('"held"', '"future":1,"held"'))), recordsIn(good));
});
