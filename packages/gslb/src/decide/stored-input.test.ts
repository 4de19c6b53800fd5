import assert from "node:assert/strict";
import { test } from "node:test";
import { host, plan, record } from "../testdata/gslb-plans.ts";
import { storedSettings } from "./answer-labels.ts";

// A tenant can write the DNSEndpoint and the status that a plan starts from.

const times = <T>(length: number, make: (index: number) => T) =>
  Array.from({ length }, (_, index) => make(index));

test("held records do not multiply their health labels", () => {
  const { records } = plan({
    strategy: { type: "invalid" },
    annotations: { "meridian/health-check": "http" },
    exposed: { targets: { A: [], AAAA: [] }, source: "test" },
    stored: times(1_500, (index) => record(host, ["198.51.100.1"], { [`failing-${index}`]: "" })),
  });
  assert.deepEqual(
    records?.map(({ labels = {} }) => Object.keys(labels).length),
    [4, 4, 4, 4],
  );
});

test("stored settings have the limits of their annotations", () => {
  const stored = [record(host, [], { "meridian-only-clusters": `eu${",a".repeat(150_000)}` })];
  assert.equal(storedSettings(stored).lastOnlyClusters?.length, 64);
  assert.equal(plan({ stored, annotations: { "meridian/only-clusters": "" } }).hosts.length, 1);
});

test("a stored status has the limits of a reference", () => {
  const { status } = plan({
    reference: { kind: "failed", reason: "TooComplex", message: "", gone: false },
    exposed: { source: "test" },
    status: {
      geoTag: "eu",
      healthyRecords: {},
      serviceHealth: {},
      servers: [{ host, services: times(2_000, (index) => ({ namespace: "demo", name: `s${index}` })) }],
      loadBalancer: { exposedIps: times(12_000, (index) => `10.0.${index >> 8}.${index & 255}`) },
    },
  });
  assert.deepEqual(
    [status.servers?.[0]?.services?.length, status.loadBalancer?.exposedIps?.length],
    [1_000, 10_000],
  );
});

test("a host without addresses inherits 64 failures, and remembers its certificate", () => {
  const failures = times(5_000, (index) => [`failing-10.0.${index >> 8}.${index & 255}`, "no response"]);
  const { records } = plan({
    strategy: { type: "invalid" },
    annotations: { "meridian/health-check": "http" },
    exposed: { targets: { A: [], AAAA: [] }, source: "test" },
    stored: [
      record(host, ["198.51.100.1"], { ...Object.fromEntries(failures), "certificate-verified": "true" }),
    ],
  });
  const { "certificate-verified": certificate, ...others } = records![0]!.labels!;
  assert.deepEqual([certificate, Object.keys(others).length], ["true", 64]);
});

test("a stored label cannot add strings to the published policy", () => {
  const stored = [record(host, [], { "meridian-only-clusters": 'eu,us" "namespace=other' })];
  assert.deepEqual(storedSettings(stored).lastOnlyClusters, ["eu"]);
});
