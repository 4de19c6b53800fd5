import assert from "node:assert/strict";
import { test } from "node:test";
import { findCondition } from "@meridian/kube";
import { conditionSummary, host, now, server, view } from "../../testdata/gslb-plans.ts";
import { checkAnnotations, type CheckSample } from "../../testdata/health-check-samples.ts";
import type { GslbSnapshot } from "../gslb-snapshot.ts";
import type { CheckVerdict, Observation } from "./health-check-state.ts";
import { planGslb, type GslbPlan } from "../plan-gslb.ts";

const [first, second, peer] = ["192.0.2.1", "192.0.2.2", "198.51.100.1"];
const both = `${first} ${second}`;

interface Given extends Partial<GslbSnapshot> {
  readonly sample?: CheckSample;
  readonly type?: string;
  /** The states of the two addresses. Without them, probing has not started. */
  readonly states?: readonly CheckVerdict["state"][];
  readonly before?: GslbPlan;
}

function plan({
  sample = { protocol: "http" },
  type = "failover",
  states = [],
  before,
  ...rest
}: Given): GslbPlan {
  return planGslb({
    gslb: {
      apiVersion: "k8gb.io/v1beta1",
      kind: "Gslb",
      metadata: { name: "app", namespace: "demo", annotations: checkAnnotations(sample) },
      spec: { strategy: { type, primaryGeoTag: "eu" } },
      ...(before && { status: before.status }),
    },
    geoTag: "eu",
    geoTags: ["eu", "us"],
    reference: { kind: "resolved", servers: [server(host)] },
    exposed: { targets: { A: [first, second], AAAA: [] }, source: "test" },
    zones: ["cloud.example.com"],
    otherHolder: () => undefined,
    backend: () => ({ state: "healthy", readyEndpoints: 1 }),
    views: () => [view("us", "fresh", peer)],
    checks: (_host, address) => {
      const state = states[address === first ? 0 : 1];
      return state && (state === "failing" ? { state, cause: "unexpected status code" } : { state });
    },
    stored: before?.records,
    now,
    ...rest,
  });
}

/** The local targets, and the answer. */
function targets({ records = [] }: GslbPlan): readonly string[] {
  return [`localtargets-${host}`, host].map((name) =>
    records.flatMap((record) => (record.dnsName === name ? (record.targets ?? []) : [])).join(" "),
  );
}

const cases: readonly (readonly [Given, local: string, answer: string, condition: string])[] = [
  [{}, both, both, "True HealthChecksPassing"],
  [{ states: ["passing", "unknown"] }, both, both, "True HealthChecksPassing"],
  [{ states: ["failing", "unknown"] }, second, second, "False HealthCheckFailing"],
  [{ states: ["failing", "failing"] }, "", peer, "False HealthCheckFailing"],
  [{ states: ["passing", "notAllowed"] }, both, both, "False AddressNotAllowed"],
  [{ states: ["failing", "notAllowed"] }, "", peer, "False HealthCheckFailing"],
  [{ states: ["disabled", "disabled"] }, both, both, "False HealthChecksDisabled"],
  [{ checks: undefined }, both, both, "False HealthChecksDisabled"],
  [{ sample: {} }, both, both, "absent"],
];
for (const [given, local, answer, condition] of cases)
  test(`records and conditions follow the verdicts: ${JSON.stringify(given)} gives ${condition}`, () => {
    const result = plan(given);
    assert.deepEqual(targets(result), [local, answer]);
    assert.equal(conditionSummary(result, "HealthChecksPassing"), condition);
    assert.equal(conditionSummary(result, "Healthy"), local === "" ? "False Unhealthy" : "True Healthy");
    assert.equal(conditionSummary(result, "Accepted"), "True Accepted");
  });

const down = plan({ states: ["failing", "failing"] });

test("Healthy and the decision name the check, unless the backends are the cause", () => {
  const message = (result: GslbPlan): string => findCondition(result.status.conditions, "Healthy")!.message;
  assert.match(
    message(down),
    /the HTTP check of \/ on port 80 fails at 192\.0\.2\.1 \(unexpected status code\)/,
  );
  assert.match(down.hosts[0]!.decision!.reasons[0]!.text, /every address fails the HTTP check/);
  const unready = plan({ before: down, backend: () => ({ state: "unhealthy", readyEndpoints: 0 }) });
  assert.match(message(unready), /no ready endpoint/);
});

test("a restart changes neither the records nor the status", () => {
  for (const before of [
    down,
    plan({ states: ["passing", "failing"] }),
    plan({ states: ["passing", "passing"] }),
  ]) {
    const after = plan({ before, now: now + 60_000 });
    assert.deepEqual([after.records, after.status], [before.records, before.status]);
  }
});

const interruptions: Readonly<Record<string, Given>> = {
  "a peer has not been queried": { views: () => [view("us", "unknown")] },
  "the spec is invalid": { type: "nonsense" },
  "the settings are edited": { sample: { protocol: "tcp", port: "443" } },
  "the host's addresses are being looked up": {
    exposed: { source: "test", hosts: new Map([[host, { source: "test" }]]) },
  },
};
for (const [name, given] of Object.entries(interruptions))
  test(`a failing address stays withdrawn while ${name}, and afterwards`, () => {
    const during = plan({ ...given, before: plan({ states: ["failing", "passing"] }) });
    assert.deepEqual(targets(during), [second, second]);
    assert.deepEqual(targets(plan({ before: during })), [second, second]);
  });

test("an address that fails while the stored answer is served leaves it, and that is stored", () => {
  const during = plan({ before: plan({}), states: ["failing"], views: () => [view("us", "unknown")] });
  assert.deepEqual(targets(during), [second, second]);
  assert.deepEqual(targets(plan({ before: during })), [second, second]);
});

test("passing, or the end of checking, restores the addresses and removes the stored failures", () => {
  const ends: readonly Given[] = [
    { states: ["passing", "passing"] },
    { states: ["notAllowed", "notAllowed"] },
    { checks: undefined },
    { sample: {} },
  ];
  for (const given of ends)
    assert.deepEqual(plan({ ...given, before: down }).records, plan({ sample: {} }).records);
  assert.equal(conditionSummary(plan({ sample: {}, before: down }), "HealthChecksPassing"), "absent");
});

test("an invalid annotation is reported, and the host keeps answering", () => {
  const result = plan({ sample: { protocol: "http", port: "eighty" } });
  assert.equal(conditionSummary(result, "Accepted"), "False InvalidAnnotation");
  assert.deepEqual(targets(result), [both, both]);
});

test("nothing is probed once the referenced object is gone", () => {
  const reference = { kind: "failed", reason: "NotFound", message: "", gone: true } as const;
  assert.deepEqual(
    plan({ before: plan({}), reference }).hosts.map(({ check }) => check),
    [undefined],
  );
});

for (const [states, picked] of [
  [["failing", "passing"], "us"],
  [["passing", "failing"], "eu"],
] as const)
  test(`Health checks: with IPv4 ${states[0]} and IPv6 ${states[1]}, the answer comes from ${picked}`, () => {
    const exposed = { targets: { A: [first], AAAA: ["2001:db8::1"] }, source: "test" };
    assert.deepEqual([...plan({ states, exposed }).hosts[0]!.decision!.targets.keys()], [picked]);
  });

test("while every address fails, a new one is not published before it has passed", () => {
  const exposed = (...A: string[]) => ({ exposed: { targets: { A, AAAA: [] }, source: "test" } });
  const without = plan({ before: down, ...exposed() });
  for (const before of [down, without]) {
    const moved = plan({ before, ...exposed("192.0.2.3") });
    assert.deepEqual(targets(moved), ["", peer]);
    assert.equal(
      targets(plan({ before: moved, states: ["unknown", "passing"], ...exposed("192.0.2.3") }))[0],
      "192.0.2.3",
    );
  }
  const partly = plan({ states: ["failing", "passing"] });
  assert.equal(targets(plan({ before: partly, ...exposed("192.0.2.3") }))[0], "192.0.2.3");
});

test("an HTTPS check does not withdraw a host that is waiting for its first certificate", () => {
  const https = (
    cause: "no response" | "certificate not accepted",
    request?: "solving" | "requested",
    before?: GslbPlan,
  ) =>
    plan({
      sample: { protocol: "https" },
      checks: () => ({ state: "failing", cause }),
      probes: { inCluster: new Set(), certificate: () => request },
      ...(before && { before }),
    });
  const waiting = https("certificate not accepted", "requested");
  assert.equal(conditionSummary(waiting, "HealthChecksPassing"), "False AwaitingCertificate");
  const verified = plan({ sample: { protocol: "https" }, states: ["passing", "passing"], before: waiting });
  const others = [
    https("no response", "solving"),
    https("no response", "requested"),
    https("certificate not accepted"),
    https("certificate not accepted", "solving", verified),
  ];
  assert.deepEqual(
    [waiting, ...others].map((each) => targets(each)[0]),
    [both, both, "", "", ""],
  );
});

/** Plans a host that this cluster does not probe, and whose addresses the observer us judges. */
function observed(
  verdictOf: (address: string) => Omit<Observation, "observer">,
  given: Given = {},
): GslbPlan {
  return plan({
    sample: { protocol: "https", "from-outside": "true" },
    checks: undefined,
    observations: () => ({
      of: (geoTag, address) => (geoTag === "eu" ? [{ observer: "us", ...verdictOf(address) }] : []),
      isReportedFailing: () => false,
    }),
    ...given,
  });
}

test("outside observers do not block a first certificate either, until one of them has verified it", () => {
  const probes = { inCluster: new Set<string>(), certificate: () => "requested" as const };
  const rejected = () => ({ state: "failing", cause: "certificate not accepted" }) as const;
  const waiting = observed(rejected, { probes });
  assert.equal(conditionSummary(waiting, "HealthChecksPassing"), "False AwaitingCertificate");
  const verified = observed(() => ({ state: "passing" }), { probes, before: waiting });
  assert.deepEqual(
    [waiting, observed(rejected, { probes, before: verified })].map((each) => targets(each)[0]),
    [both, ""],
  );
});

test("outside observers do not withdraw the only IPv6 address of a host", () => {
  const exposed = { targets: { A: [first, second], AAAA: ["2001:db8::1"] }, source: "test" };
  const result = observed((address) => ({ state: address === first ? "passing" : "failing" }), { exposed });
  assert.equal(targets(result)[0], `2001:db8::1 ${first}`);
});
