import assert from "node:assert/strict";
import { test } from "node:test";
import { unreadCluster, type ClusterFacts } from "./cluster-facts.ts";
import { peerProblems } from "./peer-problems.ts";

function reasons(link: object): readonly string[] {
  const peer = { geoTag: "us", servers: ["192.0.2.2:53"], reachability: "reachable", ...link };
  const cluster = { ...unreadCluster("eu"), published: { zones: [{ peers: [peer] }] } };
  return peerProblems([cluster as unknown as ClusterFacts]).map(({ reason }) => reason);
}

test("failing transfers are reported for a relayed peer, and not for an unreachable one", () => {
  const failing = { transferFailure: "no relay can transfer the zone" };
  assert.deepEqual(reasons({ via: "za" }), ["PeerRelayed"]);
  assert.deepEqual(reasons({ via: "za", ...failing }), ["PeerRelayed", "TransferFailed"]);
  assert.deepEqual(reasons({ via: "za", ...failing, oversized: true }), ["PeerRelayed", "PeerTooLarge"]);
  assert.deepEqual(reasons({ reachability: "unreachable", ...failing }), ["PeerUnreachable"]);
});
