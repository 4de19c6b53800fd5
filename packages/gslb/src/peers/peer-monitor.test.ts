import assert from "node:assert/strict";
import { test } from "node:test";
import {
  assertWithin,
  openHeartbeatHarness,
  peerKinds,
  type PeerKind,
} from "../testdata/heartbeat-harness.ts";
import { peerAddress, peerServer, periodMs } from "../testdata/peer-harness.ts";

const keyed = "a peer with the key";

for (const kind of Object.keys(peerKinds) as PeerKind[]) {
  test(`${kind} is dropped about 2 s after it is killed, and is back within 1 s of its return`, async () => {
    for (let seed = 0; seed < 4; seed++) {
      const { peerNode, restart, timeUntil, advance, session } = await openHeartbeatHarness(kind, { seed });
      peerNode.crash("process");
      assertWithin(await timeUntil("unreachable"), 1_500, 2_100);
      assert.deepEqual([session.contact.isUp, session.heartbeat?.status], [false, "dead"]);
      await advance(seed * 21_000);
      await restart();
      assertWithin(await timeUntil("fresh"), 0, 1_000);
      assert.equal(await timeUntil("unreachable", 2 * periodMs), Infinity);
      assert.deepEqual([session.contact.isUp, session.heartbeat?.verdicts], [true, 1]);
    }
  });

  test(`${kind} is dropped while it is frozen, but not for a pause of 1 s`, async () => {
    const { peerNode, timeUntil, advance, changed } = await openHeartbeatHarness(kind);
    for (let pauses = 0; pauses < 10; pauses++) {
      peerNode.pause();
      await advance(1_000);
      peerNode.resume();
      await advance(3_070);
    }
    assert.deepEqual(changed, []);
    peerNode.pause();
    assertWithin(await timeUntil("unreachable"), 1_500, 3_000);
    await advance(10_000);
    peerNode.resume();
    assertWithin(await timeUntil("fresh"), 0, 1_000);
  });

  test(`${kind} that is down at start-up is used within 3 s of its start`, async () => {
    const { restart, timeUntil, session } = await openHeartbeatHarness(kind, { isDown: true });
    assert.equal(session.heartbeat?.status, "unknown");
    await restart();
    assertWithin(await timeUntil("fresh"), 0, 3_000);
  });

  test(`${kind} that restarts is used as soon as it is ready`, async () => {
    const { peerNode, peer, restart, timeUntil, advance } = await openHeartbeatHarness(kind);
    peerNode.crash("process");
    await advance(5_000);
    await restart({ isReady: false });
    assert.equal(await timeUntil("fresh", 8_000), Infinity);
    peer().isReady = true;
    assertWithin(await timeUntil("fresh"), 0, 3_000);
  });

  test(`${kind} that starts to answer SERVFAIL is dropped without waiting for the poll`, async () => {
    const { peer, timeUntil } = await openHeartbeatHarness(kind);
    peer().isReady = false;
    assertWithin(await timeUntil("unreachable"), 0, 1_000);
  });

  test(`${kind} is not dropped because this process stalls`, async () => {
    const { node, advance, changed, session } = await openHeartbeatHarness(kind);
    for (let stalls = 0; stalls < 200; stalls++) {
      node.pause();
      await advance(300 + 97 * stalls);
      node.resume();
      await advance(stalls % 70);
    }
    await advance(5_000);
    assert.deepEqual([changed, session.heartbeat?.verdicts], [[], 0]);
  });
}

test("a frozen peer is dropped although this process is so overloaded that every timer is late", async () => {
  const { node, peerNode, advance, session } = await openHeartbeatHarness("a peer with the key");
  peerNode.pause();
  for (let stalls = 0; stalls < 45; stalls++) {
    node.pause();
    await advance(170);
    node.resume();
    await advance(5);
  }
  assert.equal(session.heartbeat?.status, "dead");
});

for (const isAnnounced of [false, true])
  test(`a peer with the key that returns as k8gb after a ${isAnnounced ? "planned restart" : "crash"} is used within seconds`, async () => {
    for (const downMs of [3_000, 12_000]) {
      const { peerNode, peer, restart, advance, hosts, seen } = await openHeartbeatHarness(keyed, {
        periodMs: 300_000,
      });
      if (isAnnounced) peer().announceRestart();
      await advance(2_000);
      peerNode.crash("process");
      await advance(downMs);
      await restart({ as: "a k8gb peer" });
      peer().publish(new Map([[hosts[0]!, ["192.0.2.9"]]]));
      await advance(5_000);
      assert.equal(seen(hosts[0]!), "fresh 192.0.2.9");
    }
  });

test("the heartbeat costs two queries per second, however many hosts there are", async () => {
  for (const hostCount of [1, 1_000]) {
    const { advance, packets } = await openHeartbeatHarness(keyed, { hostCount, periodMs: 3_600_000 });
    await advance(60_000);
    assert.equal(packets.length, 2 * 120);
  }
});

test("without heartbeats, a dead peer is found by the poll", async () => {
  const { peerNode, timeUntil, session } = await openHeartbeatHarness(keyed, { heartbeatMs: 0 });
  peerNode.crash("process");
  assertWithin(await timeUntil("unreachable"), 15_000, periodMs + 4_000);
  assert.equal(session.heartbeat, undefined);
});

for (const followsSerial of [true, false])
  test(`a new serial ${followsSerial ? "replaces a lost NOTIFY" : "waits for the poll if NOTIFY is disabled"}`, async () => {
    const { peer, hosts, advance, seen } = await openHeartbeatHarness(keyed, { followsSerial });
    peer().publish(new Map([[hosts[0]!, ["192.0.2.9"]]]));
    await advance(600);
    assert.equal(seen(hosts[0]!), followsSerial ? "fresh 192.0.2.9" : "fresh 192.0.2.1");
  });

test("a peer stays up while one of its addresses responds", async () => {
  const { session, advance, changed, peerNode, timeUntil } = await openHeartbeatHarness(keyed);
  const dead = Array.from({ length: 9 }, (_, index) => ({ address: `10.0.1.${index + 1}`, port: 53 }));
  session.setServers([...dead, { address: peerAddress, port: 5353 }, peerServer]);
  await advance(2 * periodMs);
  assert.deepEqual(changed, []);
  peerNode.crash("process");
  assertWithin(await timeUntil("unreachable"), 1_500, 2_100);
});

test("a peer that never answers heartbeats is left to polling", async () => {
  const { restart, intercept, timeUntil, session } = await openHeartbeatHarness("a k8gb peer", {
    isDown: true,
  });
  intercept((query) => (query.type === "SOA" ? "drop" : undefined));
  await restart();
  session.setKey(undefined);
  assertWithin(await timeUntil("fresh"), 0, periodMs);
  assert.equal(await timeUntil("unreachable", 3 * periodMs), Infinity);
  assert.deepEqual([session.heartbeat?.status, session.heartbeat?.verdicts], ["unknown", 0]);
});

test("a peer that stops answering only heartbeats is dropped once, and then left to polling", async () => {
  const { intercept, timeUntil, advance, session } = await openHeartbeatHarness(keyed);
  intercept((query) => (query.isSigned ? undefined : "drop"));
  await advance(10 * periodMs);
  assert.equal(await timeUntil("fresh"), 0);
  assert.deepEqual([session.heartbeat?.status, session.heartbeat?.verdicts], ["unknown", 1]);
});

test("a truncated response, as from rate limiting, is a sign of life", async () => {
  const { intercept, advance, changed, session } = await openHeartbeatHarness(keyed);
  intercept((query) => (query.isSigned ? undefined : "truncate"));
  await advance(2 * periodMs);
  assert.deepEqual([changed, session.heartbeat?.suspicions], [[], 0]);
});

test("a dead replica behind a load balancer that hashes source ports causes no failover", async () => {
  const { intercept, advance, changed, session } = await openHeartbeatHarness(keyed);
  intercept((query) => (query.sourcePort % 2 === 0 ? "drop" : undefined));
  await advance(20 * periodMs);
  assert.deepEqual([changed, session.heartbeat?.verdicts], [[], 0]);
});

test("either of two replicas behind a load balancer can fall silent at any time", async () => {
  const { intercept, advance, changed, session } = await openHeartbeatHarness(keyed);
  for (let round = 0; round < 200; round++) {
    const silent = round % 2;
    intercept((query) => (query.sourcePort % 2 === silent ? "drop" : undefined));
    await advance(3_000 + 37 * round);
  }
  assert.deepEqual([changed, session.heartbeat?.verdicts], [[], 0]);
});

test("a peer that is down costs 16 source ports, and then one every 2 s", async () => {
  const { intercept, advance } = await openHeartbeatHarness(keyed);
  const ports = new Set<number>();
  intercept((query) => (ports.add(query.sourcePort), "drop"));
  await advance(240_000);
  assert.ok(ports.size > 16 && ports.size <= 16 + 120, `${ports.size} ports`);
});

test("a peer whose main thread hangs is dropped at the next poll, although its workers answer heartbeats", async () => {
  const { intercept, timeUntil } = await openHeartbeatHarness(keyed, { requiresAuthentication: true });
  intercept((query) => (query.isSigned ? "drop" : undefined));
  assertWithin(await timeUntil("unreachable"), 0, periodMs + 4_000);
});

for (const requiresAuthentication of [true, false])
  test(`a peer whose main thread hung is transferred again without a poll or NOTIFY, ${requiresAuthentication ? "with" : "without"} required authentication`, async () => {
    const { intercept, timeUntil, advance, session } = await openHeartbeatHarness(keyed, {
      requiresAuthentication,
      periodMs: 10 * periodMs,
    });
    intercept((query) => (query.isSigned ? "drop" : undefined));
    session.handleNotify();
    await advance(7_000);
    assert.notEqual(session.contact.mode, "copy");
    intercept(() => undefined);
    await advance(5_000);
    assert.deepEqual([session.contact.mode, await timeUntil("fresh")], ["copy", 0]);
  });

test("a peer that returns too slowly for a transfer and for host queries is used soon after it has caught up", async () => {
  const harness = await openHeartbeatHarness(keyed, { periodMs: 10 * periodMs });
  const { simulation, hosts, peer, intercept, stallTcp, timeUntil, advance, session } = harness;
  simulation.partition("eu", "us");
  peer().publish(new Map([[hosts[0]!, ["192.0.2.2"]]]));
  await advance(5_000);
  // Heartbeats and serial checks succeed, so nothing but the missing view shows a problem.
  intercept((query) => (query.type === "SOA" ? undefined : "drop"));
  stallTcp(true);
  simulation.heal();
  await advance(5_000);
  assert.equal(await timeUntil("unreachable"), 0);
  intercept(() => undefined);
  stallTcp(false);
  const freshMs = await timeUntil("fresh");
  assertWithin(freshMs, 0, 2_000);
  await advance(3_000 - freshMs);
  assert.equal(session.contact.mode, "copy");
});

test("serial checks of a peer that answers only heartbeats back off, and are then left to polling", async () => {
  const { intercept, advance, session } = await openHeartbeatHarness(keyed, {
    requiresAuthentication: true,
    periodMs: 10 * periodMs,
  });
  let signedQueries = 0;
  intercept((query) => (query.isSigned ? (signedQueries++, "drop") : undefined));
  session.handleNotify();
  await advance(30 * periodMs);
  signedQueries = 0;
  await advance(30 * periodMs);
  // Up to four polls, each of which sends its query three times.
  assert.ok(signedQueries <= 12, `${signedQueries} queries`);
});

test("forged heartbeat responses keep a dead peer only until the next poll", async () => {
  const { intercept, timeUntil, peer } = await openHeartbeatHarness(keyed, { requiresAuthentication: true });
  peer().announceRestart();
  intercept((query) => (query.isSigned ? "drop" : undefined));
  assertWithin(await timeUntil("unreachable"), 0, periodMs + 4_000);
});

test("a closed session sends nothing", async () => {
  const { session, advance, packets } = await openHeartbeatHarness(keyed);
  session.close();
  await advance(100);
  packets.length = 0;
  await advance(periodMs);
  assert.deepEqual(packets, []);
});
