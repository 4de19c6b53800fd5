import assert from "node:assert/strict";
import { test } from "node:test";
import type { PeerLinkState } from "@meridian/gslb";
import type { ClusterProbe } from "./probe-cluster.ts";
import { checkCluster } from "./check-cluster.ts";
import { checkPeers } from "./check-peers.ts";

const bare: ClusterProbe = {
  name: "eu",
  context: "prod-eu",
  denied: [],
  liveness: { state: "unknown", reason: "no Lease" },
  k8gb: { found: [] },
};
const k8gb = (available: number): ClusterProbe => ({
  ...bare,
  k8gb: { found: [{ namespace: "k8gb", available }] },
});

/** A running operator with one peer. */
function meridian(
  name: string,
  peer: Partial<PeerLinkState>,
  { skewSeconds = 0, requiresAuthentication = false } = {},
): ClusterProbe {
  const link: PeerLinkState = {
    geoTag: name === "eu" ? "us" : "eu",
    servers: [],
    reachability: "reachable",
    flapping: false,
    authentication: "authenticated",
    ...peer,
  };
  const zone = {
    zone: "a.test",
    parentZone: "test",
    nameServer: "ns.test",
    addresses: [],
    peers: [link],
    drains: [],
  };
  return {
    ...bare,
    name,
    liveness: { state: "running", skewSeconds },
    published: {
      geoTag: name,
      hasPeerKey: true,
      renewsLease: true,
      requiresAuthentication,
      missingPermissions: [],
      zones: [zone],
    },
  };
}

const rejected = { reachability: "unreachable", authentication: "BADSIG" } as const;

const cases: readonly (readonly [string, readonly ClusterProbe[], string])[] = [
  ["a cluster that runs only k8gb", [k8gb(1)], ""],
  ["k8gb without a Pod", [k8gb(0)], "error operator cluster eu"],
  [
    "a Lease left behind after a return to k8gb",
    [{ ...k8gb(1), liveness: { state: "stopped", renewTime: undefined } }],
    "warning operator cluster eu",
  ],
  ["no operator at all", [bare], "error operator cluster eu"],
  ["no sign of an operator, and no permission to look", [{ ...bare, k8gb: { reason: "forbidden" } }], ""],
  ["a k8gb peer", [meridian("eu", { authentication: "unsigned" })], ""],
  [
    "a k8gb peer where the key is required",
    [meridian("eu", { authentication: "unsigned" }, { requiresAuthentication: true })],
    "error peer-key cluster us",
  ],
  ["a TSIG error from before an outage", [meridian("eu", rejected)], ""],
  [
    "a TSIG error that causes the outage",
    [meridian("eu", rejected, { requiresAuthentication: true })],
    "error peer-key cluster eu",
  ],
  ["a skew below TSIG's limit", [meridian("eu", {}, { skewSeconds: 90 })], "warning clocks cluster eu"],
  [
    "of two clocks, the one that also differs from this machine's",
    [
      meridian("eu", { clockSkewSeconds: 600 }),
      meridian("us", { clockSkewSeconds: -600 }, { skewSeconds: 600 }),
    ],
    "error clocks cluster us",
  ],
];

for (const [name, clusters, expected] of cases) {
  test(`${name}: ${expected || "no finding"}`, () => {
    const findings = [...clusters.flatMap(checkCluster), ...checkPeers(clusters)].filter(
      (result) => "remedy" in result,
    );
    assert.equal(
      findings.map(({ status, check, object }) => `${status} ${check} ${object}`).join(),
      expected,
    );
  });
}

test("with only one cluster to read, a wrong key is blamed on the peer that no cluster authenticates", () => {
  const eu = meridian("eu", {});
  const [zone] = eu.published!.zones;
  const peers = [...zone!.peers, { ...zone!.peers[0]!, geoTag: "za", authentication: "BADSIG" } as const];
  const results = checkPeers([{ ...eu, published: { ...eu.published!, zones: [{ ...zone!, peers }] } }]);
  assert.deepEqual(
    results.flatMap((result) => ("remedy" in result ? result.object : [])),
    ["cluster za"],
  );
});
