import assert from "node:assert/strict";
import { test } from "node:test";
import { addressFilterLabel } from "../decide/answer-labels.ts";
import type { ExposedOutcome } from "../decide/gslb-snapshot.ts";
import type { ResolvedReference } from "../references/resolve-reference.ts";
import { host, record, server } from "../testdata/gslb-plans.ts";
import { allocate, type Demand } from "./allocate.ts";
import { GslbAdmission } from "./gslb-admission.ts";

/** Grants every Gslb only what it already serves. */
function refusingAdmission(): GslbAdmission {
  return new GslbAdmission(
    {
      record() {},
      release() {},
      request: (demand) => ({ ...demand, limit: "total", grantedBytes: demand.heldBytes, message: "" }),
    },
    { heldBytesOf: () => 0, release() {} },
    { peerCount: () => 1, runsChecks: true },
  );
}

/** The estimate for a host with three addresses. */
function bytesOf(annotations: Record<string, string>, { runsChecks = true, labels = {} } = {}): number {
  let bytes = 0;
  const admission = new GslbAdmission(
    { record() {}, release() {}, request: (demand) => void (bytes = demand.bytes) },
    { heldBytesOf: () => 0, release() {} },
    { peerCount: () => 1, runsChecks },
  );
  const gslb = {
    apiVersion: "k8gb.io/v1beta1",
    kind: "Gslb",
    metadata: { name: "app", annotations },
    spec: { strategy: { type: "roundRobin" } },
  };
  admission.setAddresses(gslb, {
    source: "test",
    targets: { A: ["192.0.2.1", "192.0.2.2", "192.0.2.3"], AAAA: [] },
  });
  const outcome: ResolvedReference["outcome"] = { kind: "resolved", servers: [server(host)] };
  admission.check({
    gslb,
    resolved: { outcome } as ResolvedReference,
    status: undefined,
    stored: () => [record(host, [], labels)],
  });
  return bytes;
}

test("each distinct Service counts, also if others have its name, and a few do not make a Gslb inflated", () => {
  const demandOf = (keys: readonly string[]): Demand => {
    const demands: Demand[] = [];
    const admission = new GslbAdmission(
      { record: (demand) => demands.push(demand), release() {}, request: () => undefined },
      { heldBytesOf: () => 0, release() {} },
      { peerCount: () => 1 },
    );
    const services = keys.map((key) => ({ namespace: key[0]!, name: key[1]! }));
    const status = { geoTag: "eu", healthyRecords: {}, serviceHealth: {}, servers: [{ host, services }] };
    admission.reserve({ apiVersion: "k8gb.io/v1beta1", kind: "Gslb", metadata: { name: "app" }, status });
    return demands[0]!;
  };
  const [one, several] = [demandOf(["ax"]), demandOf(["ax", "ay", "bx", "by", "cx", "cy"])];
  assert.deepEqual([several.bytes - one.bytes, several.deflatedBytes], [5 * 2_012, undefined]);
});

test("a Gslb over the budget keeps the addresses of its served hosts only", () => {
  const admission = refusingAdmission();
  const hosts = [host, `new.${host}`];
  const outcome: ResolvedReference["outcome"] = {
    kind: "resolved",
    servers: hosts.map((each) => server(each)),
  };
  const overBudget = admission.check({
    gslb: { apiVersion: "k8gb.io/v1beta1", kind: "Gslb", metadata: { name: "app" } },
    resolved: { outcome } as ResolvedReference,
    status: { geoTag: "eu", healthyRecords: {}, serviceHealth: {}, servers: [server(host)] },
    stored: () => [],
  });
  const own = { source: "test", targets: { A: ["192.0.2.1"], AAAA: [] } };
  const limited = overBudget?.limitAddresses({
    source: "test",
    hosts: new Map(hosts.map((each) => [each, own])),
  });
  assert.deepEqual(limited?.hosts, new Map([[host, own]]));
});

test("a Gslb whose new health check exceeds the budget does not evict the hosts of a larger namespace", () => {
  const demands: Demand[] = [];
  const admission = new GslbAdmission(
    { record: (demand) => demands.push(demand), release() {}, request: () => undefined },
    { heldBytesOf: () => 0, release() {} },
    { peerCount: () => 1, runsChecks: true },
  );
  for (const [namespace, hosts, addresses] of [
    ["large", 4_500, 1],
    ["small", 250, 100],
  ] as const)
    admission.reserve({
      apiVersion: "k8gb.io/v1beta1",
      kind: "Gslb",
      metadata: { namespace, name: "app", annotations: { "meridian/health-check": "http" } },
      status: {
        geoTag: "eu",
        healthyRecords: {},
        serviceHealth: {},
        servers: Array(hosts).fill(server(host)),
        loadBalancer: { exposedIps: Array(addresses).fill("192.0.2.1") },
      },
    });
  const totalBytes = 100 * 2 ** 20;
  const { refusals } = allocate(demands, {
    totalBytes,
    namespaceBytes: totalBytes,
    objectBytes: totalBytes,
  });
  assert.ok(demands[0]!.bytes > demands[1]!.bytes);
  assert.deepEqual([...refusals.keys()], [demands[1]]);
});

const longList = (prefix: string): string => Array.from({ length: 64 }, (_, index) => prefix + index).join();

test("a long policy is counted, and an ordinary or ignored one is not", () => {
  assert.ok(bytesOf({ "meridian/only-clusters": longList("t".repeat(60)) }) > bytesOf({}) + 20_000);
  assert.equal(bytesOf({ "meridian/only-clusters": "eu,us", "meridian/weights": "eu=1,us=2" }), bytesOf({}));
  assert.equal(bytesOf({ "meridian/weights": "x".repeat(100_000) }), bytesOf({}));
});

test("the last valid value of an invalid annotation is counted", () => {
  const filter = longList("2001:db8:1111::");
  const bytes = bytesOf({ "meridian/address-filter": filter });
  assert.ok(bytes > bytesOf({}));
  assert.equal(
    bytesOf({ "meridian/address-filter": "typo" }, { labels: { [addressFilterLabel]: filter } }),
    bytes,
  );
});

test("the checks of further addresses are counted if checks are enabled", () => {
  const annotations = { "meridian/health-check": "http" };
  assert.equal(bytesOf(annotations), bytesOf({}) + 4_000);
  assert.equal(bytesOf(annotations, { runsChecks: false }), bytesOf({}));
});

test("an IPv6 address costs more, but refused ones do not add to what a Gslb holds", () => {
  const demands: Demand[] = [];
  const admission = new GslbAdmission(
    { record() {}, release() {}, request: (demand) => void demands.push(demand) },
    { heldBytesOf: () => 0, release() {} },
    { peerCount: () => 1 },
  );
  const numbered = (prefix: string) => Array.from({ length: 14 }, (_, index) => prefix + (index + 1));
  const [A, AAAA] = [numbered("192.0.2."), numbered("2001:db8::")];
  const gslb = { apiVersion: "k8gb.io/v1beta1", kind: "Gslb", metadata: { name: "app" } };
  const servers = [server(host)];
  const status = {
    geoTag: "eu",
    healthyRecords: {},
    serviceHealth: {},
    servers,
    loadBalancer: { exposedIps: A },
  };
  const resolved = { outcome: { kind: "resolved", servers } } as unknown as ResolvedReference;
  for (const targets of [
    { A, AAAA: [] },
    { A: [], AAAA },
    { A, AAAA },
  ]) {
    admission.setAddresses(gslb, { source: "test", targets });
    admission.check({ gslb, resolved, status });
  }
  const [ipv4, ipv6, both] = demands as [Demand, Demand, Demand];
  assert.deepEqual([ipv6.bytes - ipv4.bytes, both.heldBytes], [10 * 300, ipv4.bytes]);
});

for (const [name, exposedIps, expected] of [
  ["has no addresses in its status", [], { A: ["a1", "a2"], AAAA: [":1", ":2"] }],
  ["replaces all its addresses", ["a8", "a9", ":8", ":9"], { A: ["a1", "a2"], AAAA: [":1", ":2"] }],
  ["replaces its IPv6 addresses", ["a3", "a4", ":8", ":9"], { A: ["a3", "a4"], AAAA: [":1", ":2"] }],
  ["adds IPv6 addresses", ["a1", "a2", "a3", "a4"], { A: ["a1", "a2", "a3"], AAAA: [":1"] }],
  ["gets its IPv4 addresses back", [":1", ":2", ":3", ":4"], { A: ["a1"], AAAA: [":1", ":2", ":3"] }],
] as const)
  test(`a Gslb over the budget that ${name} keeps one of each family, then the served ones, and divides the rest`, () => {
    const admission = refusingAdmission();
    const servers = [server(host)];
    const overBudget = admission.check({
      gslb: { apiVersion: "k8gb.io/v1beta1", kind: "Gslb", metadata: { name: "app" } },
      resolved: { outcome: { kind: "resolved", servers } } as unknown as ResolvedReference,
      status: { geoTag: "eu", healthyRecords: {}, serviceHealth: {}, servers, loadBalancer: { exposedIps } },
    });
    const targets = { A: ["a1", "a2", "a3", "a4"], AAAA: [":1", ":2", ":3", ":4"] };
    assert.deepEqual(overBudget?.limitAddresses({ source: "test", targets }).targets, expected);
  });

/** Feeds the addresses that a refused Gslb keeps back as its status. @returns what each host has after each reconcile */
function keptOverTime(exposed: ExposedOutcome, exposedIps: readonly string[]): readonly string[] {
  const admission = refusingAdmission();
  const gslb = { apiVersion: "k8gb.io/v1beta1", kind: "Gslb", metadata: { name: "app" } };
  const servers = [...(exposed.hosts?.keys() ?? [host])].map((each) => server(each));
  const resolved = { outcome: { kind: "resolved", servers } } as unknown as ResolvedReference;
  return [1, 2, 3].map(() => {
    const status = {
      geoTag: "eu",
      healthyRecords: {},
      serviceHealth: {},
      servers,
      loadBalancer: { exposedIps },
    };
    admission.setAddresses({ ...gslb, status }, exposed);
    const kept = admission.check({ gslb, resolved, status })!.limitAddresses(exposed);
    const sets = [...(kept.hosts?.values() ?? [kept])].map(({ targets }) => targets!);
    exposedIps = sets.flatMap(({ A, AAAA }) => [...A, ...AAAA]);
    return sets.map(({ A, AAAA }) => `${A.length}+${AAAA.length}`).join(" ");
  });
}

const many = (prefix: string, length = 32) => Array.from({ length }, (_, index) => prefix + index);

test("hosts behind different Gateways do not gain refused addresses from one reconcile to the next", () => {
  const behind = (prefix: string) => ({ source: "test", targets: { A: many(prefix), AAAA: [] } });
  const hosts = new Map([
    [host, behind("a")],
    [`other.${host}`, behind("b")],
  ]);
  assert.deepEqual(keptOverTime({ source: "test", hosts }, ["a0", "b0"]), Array(3).fill("4+0 4+0"));
  assert.deepEqual(
    keptOverTime({ source: "test", hosts }, [...many("a", 9), "b0"]),
    Array(3).fill("9+0 9+0"),
  );
});

test("a refused Gslb gets no more new IPv6 addresses than its estimate includes", () => {
  const targets = { A: many("a"), AAAA: many(":") };
  assert.deepEqual(keptOverTime({ source: "test", targets }, many("old")), Array(3).fill("28+4"));
});

test("a Gslb whose proxy recovers keeps its Services, although its namespace is far over its limit", () => {
  const demands: Demand[] = [];
  const admission = new GslbAdmission(
    { record() {}, release() {}, request: (demand) => void demands.push(demand) },
    { heldBytesOf: () => 0, release() {} },
    { peerCount: () => 1 },
  );
  const services = ["a", "b", "c"].map((name) => ({ namespace: "demo", name }));
  const other = { host: `other.${host}`, services };
  for (const listed of [[], services.slice(0, 1)])
    admission.check({
      gslb: { apiVersion: "k8gb.io/v1beta1", kind: "Gslb", metadata: { name: "app" } },
      resolved: {
        outcome: { kind: "resolved", servers: [{ host, services }, other] },
      } as unknown as ResolvedReference,
      status: {
        geoTag: "eu",
        healthyRecords: {},
        serviceHealth: {},
        servers: [{ host, services: listed }, other],
      },
    });
  const limits = { totalBytes: 1e6, namespaceBytes: 1, objectBytes: 1, memoryBytes: 1e8 };
  const refusalCounts = demands.map((demand) => allocate([demand], limits).refusals.size);
  assert.deepEqual(refusalCounts, [0, 1]);
});
