import assert from "node:assert/strict";
import { test } from "node:test";
import {
  assertWithin,
  openHeartbeatHarness,
  peerKinds,
  type PeerKind,
} from "../testdata/heartbeat-harness.ts";

/** The failover benchmark runs whole fleets under the same conditions for 24 hours. */
const durationMs = 3_600_000;

for (const kind of Object.keys(peerKinds) as PeerKind[])
  test(`${kind} is never dropped in an hour of 5 % loss, 300 ms round trips, 1 s pauses and restarts`, async (t) => {
    const link = { loss: 0.05, delayMs: { min: 130, max: 170 } };
    const harness = await openHeartbeatHarness(kind, { seed: 1, link, hostCount: 10, recordsPackets: false });
    const { simulation, node, peerNode, peer, restart, advance, changed, session, timeUntil } = harness;
    const { random } = node.runtime;
    for (let pauses = 1; simulation.nowMs < durationMs; pauses++) {
      await advance(random.float() * 20_000);
      const paused = random.float() < 0.5 ? node : peerNode;
      paused.pause();
      await advance(1_000);
      paused.resume();
      // k8gb does not announce restarts.
      if (pauses % 60 === 0 && kind !== "a k8gb peer") {
        peer().announceRestart();
        await advance(5_000);
        peerNode.crash("process");
        await advance(random.float() * 15_000);
        await restart({ isReady: false });
        await advance(random.float() * 5_000);
        peer().isReady = true;
      }
      assert.deepEqual(changed, [], `at ${Math.round(simulation.nowMs / 1000)} s`);
    }
    await advance(10_000);
    t.diagnostic(JSON.stringify(session.heartbeat));
    assert.equal(session.heartbeat?.verdicts, 0);
    peerNode.crash("process");
    assertWithin(await timeUntil("unreachable"), 1_500, 4_000);
  });
