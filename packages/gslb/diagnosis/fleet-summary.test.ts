import assert from "node:assert/strict";
import { test } from "node:test";
import type { Drain } from "../src/decide/traffic/traffic-state.ts";
import { unreadCluster, type ClusterFacts } from "./cluster-facts.ts";
import { fleetSummary } from "./fleet-summary.ts";

const now = Date.parse("2026-01-01T00:00:00Z");
const until = now + 60_000;
const stored = { geoTag: "eu", until, storedIn: "eu", source: "ConfigMap k8gb/drain", reason: "upgrade" };
const reported = { geoTag: "eu", storedIn: "eu", source: "a ConfigMap in cluster eu" };

function cluster(geoTag: string, drains: readonly Drain[]): ClusterFacts {
  const zone = {
    zone: "cloud.example.com",
    parentZone: "example.com",
    nameServer: `ns-${geoTag}.example.com`,
  };
  return {
    ...unreadCluster(geoTag),
    state: "reachable",
    published: {
      geoTag,
      renewsLease: true,
      hasPeerKey: true,
      requiresAuthentication: false,
      missingPermissions: [],
      zones: [{ ...zone, addresses: [], peers: [], drains }],
    },
  };
}

const drainsOf = (...clusters: ClusterFacts[]) => fleetSummary({ clusters, unmatched: [] }, [], now).drains;

test("a drain is listed once although the clusters' clocks differ", () => {
  const us = cluster("us", [{ ...reported, until: until + 1_000 }]);
  const za = cluster("za", [{ ...reported, until: until - 5_000 }]);
  assert.deepEqual(drainsOf(us, cluster("eu", [stored]), za), [
    {
      cluster: "eu",
      until: "2026-01-01T00:01:00Z",
      reason: "upgrade",
      source: "ConfigMap k8gb/drain in cluster eu",
    },
  ]);
  assert.deepEqual(drainsOf(us, za), [
    { cluster: "eu", until: "2026-01-01T00:01:01Z", source: "a ConfigMap in cluster eu" },
  ]);
});

test("a Gslb over the budget is an error only if it lacks hosts", () => {
  const fault = { type: "Accepted", status: "False", reason: "OverBudget", hosts: ["app"] } as const;
  const gslbFaults = [
    { ...fault, gslb: "demo/a", message: "1 of 1 hosts are served, without health checks: ..." },
    { ...fault, gslb: "demo/b", message: "any wording", lacksHosts: true },
  ];
  const { problems } = fleetSummary(
    { clusters: [{ ...cluster("eu", []), gslbFaults }], unmatched: [] },
    [],
    now,
  );
  assert.deepEqual(
    problems.map(({ severity, message }) => `${severity} ${message.split(" ")[1]}`),
    ["error demo/b", "warning demo/a"],
  );
});

test("two drains of one cluster with different expiries are both listed", () => {
  const later = { ...stored, until: until + 60_000, source: "ConfigMap k8gb/later" };
  assert.deepEqual(
    drainsOf(cluster("eu", [stored, later])).map((drain) => drain.until),
    ["2026-01-01T00:01:00Z", "2026-01-01T00:02:00Z"],
  );
});
