import assert from "node:assert/strict";
import { test } from "node:test";
import type { Member } from "./members.ts";
import { peerStanding } from "./peer-standing.ts";
import type { StandingFacts } from "./standing-facts.ts";

/** The phase of a peer that was healthy, and whose view now lacks the host, or has this policy and no targets. */
function phaseOf(
  { isObserved, standingPeers }: { isObserved: boolean; standingPeers: readonly string[] },
  policyText?: string,
) {
  const views = [{ geoTag: "eu", family: "A", targets: [], carried: policyText !== undefined, policyText }];
  const peer = {
    geoTag: "eu",
    contact: "reachable",
    serves: false,
    views,
    standing: {},
  } as unknown as Member;
  const facts = {
    policy: { failbackDelaySeconds: 300 },
    state: { own: {}, event: 0, peers: { eu: { phase: "steady", isObserved } } },
    fleet: { standingPeers },
    stored: [],
    now: 0,
  } as unknown as StandingFacts;
  return peerStanding(peer, { members: [peer], labels: undefined }, facts).phase;
}

test("a first view that predates a peer's new Gslb starts no delay", () =>
  assert.equal(phaseOf({ isObserved: true, standingPeers: ["eu"] }), undefined));

test("a Gslb that vanishes starts a delay if the peer publishes no standing, or has lost the one that it had", () => {
  assert.equal(phaseOf({ isObserved: true, standingPeers: [] }), "failed");
  assert.equal(phaseOf({ isObserved: false, standingPeers: ["eu"] }), "failed");
});

test("a view without targets or a standing starts a delay only if the peer would not publish its own", () => {
  const plain = '"v=1" "strategy=failover" "primary=eu"';
  const delayed = `${plain} "failback=300"`;
  assert.equal(phaseOf({ isObserved: true, standingPeers: ["eu"] }, delayed), undefined);
  assert.equal(phaseOf({ isObserved: true, standingPeers: ["eu"] }, plain), "failed");
  assert.equal(phaseOf({ isObserved: true, standingPeers: [] }, delayed), "failed");
  assert.equal(phaseOf({ isObserved: false, standingPeers: ["eu"] }, delayed), "failed");
});
