import assert from "node:assert/strict";
import { test } from "node:test";
import {
  deadlineMs,
  fleetKey,
  hostNames,
  openPeerHarness,
  PeerReplica,
  peerServer,
  periodMs,
  startPeer,
  zoneName,
  type PeerHarness,
} from "../testdata/peer-harness.ts";

const app = `app.${zoneName}`;

for (const [what, ours, theirs] of [
  ["that has no view, such as k8gb,", { key: fleetKey() }, { hasView: false }],
  ["that has no key", { key: fleetKey() }, {}],
  ["that has another key", { key: fleetKey() }, { key: fleetKey("B") }],
  ["of a cluster without a key", {}, { key: fleetKey() }],
] as const)
  test(`a peer ${what} is polled per host`, async () => {
    const hosts = hostNames(100);
    const harness = openPeerHarness(hosts, ours);
    const peer = await startPeer(harness, theirs);
    peer.publish(new Map(hosts.map((host) => [host, ["192.0.2.1"]])));
    harness.session.setServers([peerServer]);
    await harness.advance(deadlineMs + 500);
    assert.deepEqual(new Set(hosts.map(harness.seen)), new Set(["fresh 192.0.2.1"]));
    assert.equal(harness.views.of(hosts[0]!)[0]?.carried, undefined, "the peer does not report its hosts");
    peer.publish(new Map([[hosts[5]!, []]]));
    await harness.advance(periodMs + deadlineMs);
    assert.equal(harness.seen(hosts[5]!), "empty");
    assert.equal(peer.transfers.counters.whole, 0);
  });

for (const [what, theirs] of [
  ["no key", {}],
  ["another key", { key: fleetKey("B") }],
] as const)
  test(`a NOTIFY from a peer with ${what} does not wait for a signed query to time out`, async () => {
    const harness = openPeerHarness([app], { key: fleetKey() });
    const peer = await startPeer(harness, theirs);
    peer.publish(new Map([[app, ["192.0.2.1"]]]));
    harness.session.setServers([peerServer]);
    await harness.advance(deadlineMs + 500);
    for (const [targets, seen] of [
      [["192.0.2.2"], "fresh 192.0.2.2"],
      [[], "empty"],
      [["192.0.2.3"], "fresh 192.0.2.3"],
    ] as const) {
      await harness.advance(1_100);
      peer.publish(new Map([[app, targets]]));
      harness.session.handleNotify();
      await harness.advance(40);
      assert.equal(harness.seen(app), seen);
    }
  });

test("a second NOTIFY for a serial that is being polled does not query the hosts again", async () => {
  const hosts = hostNames(600);
  const harness = openPeerHarness(hosts, { periodMs: 1e9, link: { delayMs: { min: 100, max: 100 } } });
  const peer = await startPeer(harness, {});
  harness.session.setServers([peerServer]);
  await harness.advance(10_000);
  peer.publish(new Map(hosts.map((host) => [host, ["192.0.2.1"]])));
  harness.packets.length = 0;
  harness.session.handleNotify();
  harness.session.handleNotify();
  await harness.advance(10_000);
  assert.deepEqual(new Set(hosts.map(harness.seen)), new Set(["fresh 192.0.2.1"]));
  const sent = harness.packets.filter((line) => line.includes("datagram 10.0.0.1"));
  assert.equal(
    sent.length,
    2 * hosts.length + 2 + 1,
    "A and AAAA for each host, two serial checks, and one query for recent changes",
  );
});

for (const lagMs of [100, 5_000])
  test(`hosts that a replica answered ${lagMs} ms before it caught up are queried again`, async () => {
    const harness = openPeerHarness([app], { periodMs: 1e9 });
    const peer = await startPeer(harness, {});
    harness.session.setServers([peerServer]);
    await harness.advance(10_000);
    // The serial comes from one replica, and the targets from another that lags behind it.
    peer.publish(new Map([[app, ["192.0.2.1"]]]));
    harness.session.handleNotify({ serial: peer.serial });
    await harness.advance(lagMs);
    assert.equal(harness.seen(app), "fresh 192.0.2.1");
    peer.authority.zone(zoneName)!.replace(new Map([[`localtargets-${app}`, []]]));
    harness.session.handleNotify({ serial: peer.serial });
    await harness.advance(1_000);
    assert.equal(harness.seen(app), "empty");
  });

test("a repeated poll that fails is retried after the next serial check", async () => {
  const harness = openPeerHarness([app], { periodMs: 1e9 });
  const peer = await startPeer(harness, {});
  harness.session.setServers([peerServer]);
  peer.publish(new Map([[app, ["192.0.2.1"]]]));
  for (const [isReady, serial] of [
    [true, peer.serial],
    [false, peer.serial],
    [true, undefined],
  ] as const) {
    await harness.advance(10_000);
    peer.authority.zone(zoneName)!.setReady(isReady);
    harness.session.handleNotify({ serial });
  }
  await harness.advance(100);
  assert.equal(harness.seen(app), "fresh 192.0.2.1");
});

test("a flood of NOTIFYs for one serial queries each host five times", async () => {
  const harness = openPeerHarness([app], { periodMs: 1e9 });
  const peer = await startPeer(harness, {});
  harness.session.setServers([peerServer]);
  await harness.advance(10_000);
  harness.packets.length = 0;
  for (let count = 0; count < 20; count++) {
    harness.session.handleNotify({ serial: peer.serial });
    await harness.advance(1_100);
  }
  const sent = harness.packets.filter((line) => line.includes("datagram 10.0.0.1"));
  assert.equal(
    sent.length,
    2 * 5 + 20 + 1,
    "A and AAAA for each poll, a serial check for each NOTIFY, and one query for recent changes",
  );
});

test("each host is queried once per interval, and the queries are spread over it", async () => {
  const hosts = hostNames(600);
  const harness = openPeerHarness(hosts);
  const peer = await startPeer(harness, { hasView: false });
  peer.publish(new Map(hosts.map((host) => [host, ["192.0.2.1"]])));
  harness.session.setServers([peerServer]);
  await harness.advance(2 * periodMs);
  const bySecond: number[] = [];
  for (let second = 0; second < 60; second++) {
    harness.packets.length = 0;
    await harness.advance(1_000);
    bySecond.push(harness.packets.length / 4);
  }
  const asked = bySecond.reduce((sum, count) => sum + count, 0);
  // Two rounds of two queries and responses per host, plus up to 10% because rounds start slightly early.
  assert.ok(asked >= 2 * 600 * 0.9 && asked <= 2 * 600 * 1.25, `${asked} hosts asked`);
  assert.ok(Math.max(...bySecond) <= 2 * (600 / 25.5), `${Math.max(...bySecond)} hosts in one second`);
});

test("a host added between rounds is queried within one interval", async () => {
  const harness = openPeerHarness(hostNames(20));
  const peer = await startPeer(harness, { hasView: false });
  harness.session.setServers([peerServer]);
  await harness.advance(2.3 * periodMs);
  for (const host of ["x1", "x2", "x3", "x4"].map((label) => `${label}.${zoneName}`)) {
    harness.views.add(host, { zone: zoneName, thresholdSeconds: 0 });
    harness.session.fetchHost(host);
    await harness.advance(100);
    assert.equal(harness.seen(host), "empty");
    peer.publish(new Map([[host, ["192.0.2.1"]]]));
    await harness.advance(periodMs + 100);
    assert.equal(harness.seen(host), "fresh 192.0.2.1");
    await harness.advance(3_333);
  }
});

test("a peer with 2,000 hosts is unreachable after two timeouts, gets few queries, and recovers quickly", async () => {
  const hosts = hostNames(2_000);
  const harness = openPeerHarness(hosts);
  const peer = await startPeer(harness, { hasView: false });
  peer.publish(new Map(hosts.map((host) => [host, ["192.0.2.1"]])));
  harness.session.setServers([peerServer]);
  await harness.advance(2 * periodMs);
  harness.simulation.partition("us", "eu", "one");
  await harness.advance(periodMs + deadlineMs);
  const states = new Set(hosts.map((host) => harness.seen(host).split(" ")[0]));
  assert.deepEqual(states, new Set(["unreachable"]));
  harness.packets.length = 0;
  await harness.advance(periodMs);
  assert.ok(harness.packets.length <= 120, `${harness.packets.length} packets in a period`);
  harness.simulation.heal();
  await harness.advance(periodMs / 16 + deadlineMs + 1_000);
  assert.deepEqual(new Set(hosts.map(harness.seen)), new Set(["fresh 192.0.2.1"]));
});

for (const [how, key] of [
  ["is polled per host", undefined],
  ["uses zone transfers", fleetKey()],
] as const)
  test(`a peer that ${how} is unreachable only after two failed queries`, async () => {
    const harness = openPeerHarness([app], { key });
    const peer = await startPeer(harness, { key });
    peer.publish(new Map([[app, ["192.0.2.1"]]]));
    harness.session.setServers([peerServer]);
    await harness.advance(deadlineMs + 1_500);
    const look = (): void =>
      key === undefined ? harness.session.fetchHost(app) : harness.session.handleNotify();

    harness.simulation.partition("us", "eu", "one");
    look();
    await harness.advance(deadlineMs + 100);
    assert.equal(harness.seen(app), "fresh 192.0.2.1");
    harness.simulation.heal();
    await harness.advance(deadlineMs);
    assert.equal(harness.seen(app), "fresh 192.0.2.1");

    harness.simulation.partition("us", "eu", "one");
    look();
    await harness.advance(2 * deadlineMs + 100);
    assert.equal(harness.seen(app), "unreachable 192.0.2.1");
  });

test("one responding address of a peer is enough", async () => {
  for (const key of [undefined, fleetKey()]) {
    const harness = openPeerHarness([app], { key });
    const peer = await startPeer(harness, { key, addresses: ["10.0.0.3"] });
    peer.publish(new Map([[app, ["192.0.2.1"]]]));
    harness.session.setServers([
      peerServer,
      { address: "10.0.0.4", port: 53 },
      { address: "10.0.0.3", port: 53 },
    ]);
    await harness.advance(deadlineMs);
    assert.equal(harness.seen(app), "fresh 192.0.2.1");
    assert.deepEqual(harness.session.notifyServers.length, 3);
  }
});

/** An authenticated peer whose view cannot be transferred. */
async function openUntransferable(): Promise<{ readonly harness: PeerHarness; readonly peer: PeerReplica }> {
  const harness = openPeerHarness([app], { key: fleetKey() });
  const peer = await startPeer(harness, { key: fleetKey() });
  peer.publish(new Map([[app, ["192.0.2.1"]]]));
  peer.transfers.setPolicy({ allows: () => false });
  harness.session.setServers([peerServer]);
  await harness.advance(deadlineMs);
  return { harness, peer };
}

test("an authenticated peer whose view cannot be transferred is polled with signed queries", async () => {
  const { harness } = await openUntransferable();
  assert.equal(harness.seen(app), "fresh 192.0.2.1");
  const questions = harness.packets.filter((line) => line.includes("datagram 10.0.0.1"));
  assert.ok(questions.length > 0);
});

test("a NOTIFY from an authenticated, polled peer queries its hosts at once, and only once per serial", async () => {
  const { harness, peer } = await openUntransferable();
  harness.session.handleNotify();
  await harness.advance(1_100);
  for (const [targets, seen] of [
    [["192.0.2.2"], "fresh 192.0.2.2"],
    [[], "empty"],
  ] as const) {
    peer.publish(new Map([[app, targets]]));
    harness.session.handleNotify();
    await harness.advance(1_100);
    assert.equal(harness.seen(app), seen);
  }
  harness.packets.length = 0;
  harness.session.handleNotify();
  await harness.advance(1_100);
  const sent = harness.packets.filter((line) => line.includes("datagram 10.0.0.1"));
  assert.equal(sent.length, 1, "the serial is the same");
});

test("a peer that withholds its view is polled per host, and is unreachable if it withholds those answers too", async () => {
  const harness = openPeerHarness([app], { key: fleetKey() });
  const peer = await startPeer(harness, { key: fleetKey() });
  peer.publish(new Map([[app, ["192.0.2.1"]]]));
  harness.session.setServers([peerServer]);
  await harness.advance(1_000);
  peer.isViewReady = false;
  await harness.advance(periodMs);
  assert.equal(harness.seen(app), "fresh 192.0.2.1");
  peer.authority.lease?.renew(0);
  await harness.advance(periodMs + deadlineMs);
  assert.equal(harness.seen(app), "unreachable 192.0.2.1");
  peer.authority.lease?.renew(1e9);
  peer.isViewReady = true;
  await harness.advance(periodMs + deadlineMs);
  assert.equal(harness.seen(app), "fresh 192.0.2.1");
});

test("a peer's targets stay known while it switches to k8gb and back", async () => {
  const harness = openPeerHarness([app], { key: fleetKey() });
  const peer = await startPeer(harness, { key: fleetKey() });
  peer.publish(new Map([[app, ["192.0.2.1"]]]));
  harness.session.setServers([peerServer]);
  await harness.advance(1_000);
  assert.equal(peer.transfers.counters.whole, 1);
  peer.keyring.replace([]);
  peer.authority.removeZone(`_localtargets.${zoneName}`);
  harness.changed.length = 0;
  await harness.advance(3 * periodMs);
  assert.equal(harness.seen(app), "fresh 192.0.2.1");
  assert.deepEqual(
    harness.changed.filter((_, index) => index > 1),
    [],
    "the only change is that the peer no longer reports whether it declares the host",
  );
});

test("adding or removing the key takes effect at once", async () => {
  const harness = openPeerHarness([app]);
  const peer = await startPeer(harness, { key: fleetKey() });
  peer.publish(new Map([[app, ["192.0.2.1"]]]));
  harness.session.setServers([peerServer]);
  await harness.advance(1_000);
  assert.deepEqual([harness.seen(app), peer.transfers.counters.whole], ["fresh 192.0.2.1", 0]);
  harness.session.setKey(fleetKey());
  await harness.advance(1_000);
  assert.equal(peer.transfers.counters.whole, 1);
  harness.session.setKey(undefined);
  peer.publish(new Map([[app, ["192.0.2.2"]]]));
  await harness.advance(periodMs);
  assert.deepEqual([harness.seen(app), peer.transfers.counters.whole], ["fresh 192.0.2.2", 1]);
});

test("a refusing server does not hide a working one, and a truncated answer is fetched in full", async () => {
  const many = Array.from({ length: 120 }, (_, index) => `192.0.2.${index + 1}`).sort();
  for (const key of [undefined, fleetKey()]) {
    const harness = openPeerHarness([app], { key });
    const refusing = new PeerReplica(harness.simulation.node({ name: "refusing", addresses: ["10.0.0.9"] }), {
      key,
    });
    refusing.authority.removeZone(zoneName);
    refusing.authority.removeZone(`_localtargets.${zoneName}`);
    await harness.simulation.complete(refusing.serve("10.0.0.9"));
    const peer = await startPeer(harness, { key });
    peer.publish(new Map([[app, many]]));
    harness.session.setServers([{ address: "10.0.0.9", port: 53 }, peerServer]);
    await harness.advance(2 * deadlineMs);
    assert.deepEqual(harness.seen(app), `fresh ${many.join(" ")}`);
  }
});

test("a peer that never responds is unreachable after one timeout", async () => {
  for (const key of [undefined, fleetKey()]) {
    const harness = openPeerHarness([app], { key });
    harness.simulation.node({ name: "us", addresses: ["10.0.0.2"] });
    harness.session.setServers([peerServer]);
    await harness.advance(deadlineMs - 100);
    assert.equal(harness.seen(app), "unknown");
    await harness.advance(200);
    assert.equal(harness.seen(app), "unreachable");
  }
});

test("a poll of all hosts is sent in batches, which are further apart during a garbage collection", async () => {
  const hosts = hostNames(200);
  const harness = openPeerHarness(hosts, { periodMs: 1e9, link: { delayMs: { min: 1, max: 1 } } });
  const peer = await startPeer(harness, {});
  harness.session.setServers([peerServer]);
  await harness.advance(10_000);
  Object.assign(harness.node.runtime.clock, { garbageCollection: () => new Promise(() => {}) });
  peer.publish(new Map(hosts.map((host) => [host, ["192.0.2.1"]])));
  harness.session.handleNotify({ serial: peer.serial });
  const countAfter = async (ms: number) => {
    await harness.advance(ms);
    return hosts.filter((host) => harness.seen(host) === "fresh 192.0.2.1").length;
  };
  const first = await countAfter(25);
  assert.ok(first > 0 && first <= 12, `${first} hosts`);
  assert.deepEqual([await countAfter(40), await countAfter(1_000)], [first + 12, 200]);
});

/** Adds 2,000 hosts in small parts, as the slices of a large Gslb do. Querying them takes over 3 s. */
async function withNewHostsQueued() {
  const harness = openPeerHarness([app], { periodMs: 1e6, link: { delayMs: { min: 100, max: 100 } } });
  const peer = await startPeer(harness, {});
  harness.session.setServers([peerServer]);
  await harness.advance(10_000);
  const hosts = hostNames(2_000);
  for (const [index, host] of hosts.entries()) {
    harness.views.add(host, { zone: zoneName, thresholdSeconds: 0 });
    harness.session.fetchHost(host);
    if (index % 50 === 49) await harness.advance(1);
  }
  return { harness, peer, hosts };
}

test("a change at a polled peer does not wait for the queries of new hosts", async () => {
  const { harness, peer, hosts } = await withNewHostsQueued();
  peer.publish(new Map([[app, ["192.0.2.1"]]]));
  harness.session.handleNotify({ serial: peer.serial });
  await harness.advance(700);
  assert.deepEqual([app, hosts.at(-1)!].map(harness.seen), ["fresh 192.0.2.1", "unknown"]);
  await harness.advance(10_000);
  assert.deepEqual(new Set(hosts.map(harness.seen)), new Set(["empty"]));
});

test("hosts that are removed while their queries are queued are not queried", async () => {
  const { harness, hosts } = await withNewHostsQueued();
  for (const host of hosts) harness.views.remove(host);
  await harness.advance(300);
  harness.packets.length = 0;
  await harness.advance(10_000);
  assert.deepEqual(harness.packets, []);
});
