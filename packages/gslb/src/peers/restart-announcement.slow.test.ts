import assert from "node:assert/strict";
import { test } from "node:test";
import { assertWithin, openHeartbeatHarness, peerKinds } from "../testdata/heartbeat-harness.ts";
import { PeerReplica, peerServer, periodMs } from "../testdata/peer-harness.ts";

for (const kind of [
  "a peer with the key",
  "a peer without the key",
  "a peer in a fleet without a key",
] as const) {
  test(`${kind} keeps its targets through announced restarts, whenever the poll falls`, async () => {
    const harness = await openHeartbeatHarness(kind, { hostCount: 100 });
    const { peer, peerNode, restart, advance, changed, session, declaredHostsChanges } = harness;
    declaredHostsChanges.length = 0;
    for (let restarts = 0; restarts < 24; restarts++) {
      peer().announceRestart();
      await advance(2_000);
      peerNode.crash("process");
      await advance(restarts * 900);
      await restart({ isReady: false });
      await advance((restarts % 4) * 2_000);
      assert.equal(session.heartbeat?.status, "restarting");
      peer().isReady = true;
      await advance(4_300);
      assert.equal(session.heartbeat?.status, "alive");
    }
    assert.deepEqual([changed, declaredHostsChanges, session.heartbeat?.verdicts], [[], [], 0]);
  });

  for (const [announced, keptMs] of [
    [10, 10_000],
    [86_400, 30_000],
  ] as const)
    test(`${kind} that announces ${announced} s and does not return is kept for ${keptMs / 1000} s`, async () => {
      const { peer, peerNode, advance, timeUntil } = await openHeartbeatHarness(kind);
      peer().announceRestart(announced);
      await advance(2 * periodMs);
      peerNode.crash("process");
      assertWithin(await timeUntil("unreachable"), keptMs - 600, keptMs + 20);
    });

  test(`${kind} that is not ready by the end of its restart window is dropped`, async () => {
    const { peer, restart, advance, timeUntil } = await openHeartbeatHarness(kind);
    peer().announceRestart();
    await advance(2_000);
    await restart({ isReady: false });
    assertWithin(await timeUntil("unreachable"), 29_000, 31_500);
  });

  test(`changes at ${kind} are followed while it shuts down`, async () => {
    const { peer, hosts, advance, seen } = await openHeartbeatHarness(kind);
    peer().announceRestart();
    await advance(2_000);
    peer().publish(new Map([[hosts[0]!, []]]));
    await advance(1_000);
    assert.equal(seen(hosts[0]!), "empty");
  });

  test(`${kind} that is killed after a rolling restart is dropped as fast as ever`, async () => {
    const harness = await openHeartbeatHarness(kind);
    const { peerNode, hosts, intercept, advance, timeUntil, changed } = harness;
    const leaving = new PeerReplica(peerNode, peerKinds[kind].peer);
    leaving.publish(new Map(hosts.map((host) => [host, ["192.0.2.1"]])));
    leaving.announceRestart();
    intercept(({ isSigned, sourcePort }) => (!isSigned && sourcePort % 2 === 0 ? leaving : undefined));
    await advance(15_000);
    intercept(() => undefined);
    await advance(600);
    assert.deepEqual(changed, []);
    peerNode.crash("process");
    assertWithin(await timeUntil("unreachable"), 1_500, 2_100);
  });
}

test("an unsigned announcement from a peer with the key is ignored", async () => {
  const kind = "a peer with the key";
  const { peerNode, intercept, advance, timeUntil } = await openHeartbeatHarness(kind);
  const forger = new PeerReplica(peerNode, {});
  forger.announceRestart();
  intercept(({ isSigned }) => (isSigned ? undefined : forger));
  await advance(2_000);
  intercept(({ isSigned }) => (isSigned ? "drop" : forger));
  await advance(1_000);
  peerNode.crash("process");
  assertWithin(await timeUntil("unreachable"), 1_500, 2_100);
});

test("an announcement is confirmed although every attempt of the first signed query is lost", async () => {
  const harness = await openHeartbeatHarness("a peer with the key");
  const { simulation, peer, peerNode, intercept, advance, timeUntil } = harness;
  let firstMs: number | undefined;
  intercept(({ isSigned }) => {
    if (isSigned) firstMs ??= simulation.nowMs;
    return isSigned && simulation.nowMs < firstMs! + 1_400 ? "drop" : undefined;
  });
  peer().announceRestart();
  await advance(500);
  await advance(firstMs! + 1_600 - simulation.nowMs);
  peerNode.crash("process");
  assertWithin(await timeUntil("unreachable"), 29_000, 30_020);
});

test("an announcement keeps the serial and causes no transfer", async () => {
  const { peer, hosts, advance, seen } = await openHeartbeatHarness("a peer with the key");
  const { serial } = peer();
  peer().announceRestart();
  await advance(2_000);
  assert.equal(peer().serial, serial);
  peer().publish(new Map([[hosts[0]!, ["192.0.2.9"]]]));
  await advance(1_000);
  const { whole, incremental } = peer().transfers.counters;
  assert.deepEqual([seen(hosts[0]!), whole, incremental], ["fresh 192.0.2.9", 1, 1]);
});

test("a peer that lost its address during an outage is granted restart windows again", async () => {
  const harness = await openHeartbeatHarness("a peer with the key");
  const { peer, peerNode, session, restart, advance, timeUntil } = harness;
  peerNode.crash("process");
  await timeUntil("unreachable");
  session.setServers([]);
  await restart();
  session.setServers([peerServer]);
  await advance(5_000);
  peer().announceRestart();
  await advance(2_000);
  peerNode.crash("process");
  session.handleNotify();
  assertWithin(await timeUntil("unreachable"), 29_000, 30_020);
});
