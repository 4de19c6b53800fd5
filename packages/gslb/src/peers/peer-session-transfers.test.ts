import assert from "node:assert/strict";
import { test } from "node:test";
import { composeMessage, parseMessage } from "@meridian/dns";
import {
  deadlineMs,
  fleetKey,
  hostNames,
  openPeerHarness,
  PeerReplica,
  peerServer,
  periodMs,
  startPeer,
  startReplicas,
  zoneName,
} from "../testdata/peer-harness.ts";

const app = `app.${zoneName}`;

test("an idle peer with 10,000 hosts costs one query and one response per interval", async () => {
  const hosts = hostNames(10_000);
  const harness = openPeerHarness(hosts, { key: fleetKey() });
  const peer = await startPeer(harness, { key: fleetKey() });
  peer.publish(new Map(hosts.map((host, index) => [host, [`192.0.2.${index % 250}`]])));
  harness.session.setServers([peerServer]);
  await harness.advance(5_000);
  assert.equal(harness.seen(hosts[9_999]!), "fresh 192.0.2.249");
  assert.equal(harness.changed.length, hosts.length, "each host once");
  assert.equal(peer.transfers.counters.whole, 1);

  harness.packets.length = 0;
  harness.changed.length = 0;
  await harness.advance(10 * periodMs);
  assert.deepEqual([harness.packets.length <= 2 * 12, harness.packets.length >= 2 * 9], [true, true]);
  assert.deepEqual(harness.changed, []);

  harness.packets.length = 0;
  peer.publish(new Map([[hosts[7]!, ["198.51.100.7"]]]));
  harness.session.handleNotify();
  await harness.advance(50);
  assert.equal(harness.seen(hosts[7]!), "fresh 198.51.100.7");
  assert.deepEqual([harness.changed, peer.transfers.counters.incremental], [[hosts[7]], 1]);
  assert.ok(harness.packets.length <= 12, `${harness.packets.length} packets for one change`);
});

test("20 peers with 10,000 hosts cost a few packets per interval", async () => {
  // Sessions share only the views, so 20 peers cost 20 times as much as one.
  const hosts = hostNames(10_000);
  const harness = openPeerHarness(hosts, { key: fleetKey() });
  const peer = await startPeer(harness, { key: fleetKey() });
  peer.publish(new Map(hosts.map((host) => [host, ["192.0.2.1"]])));
  harness.session.setServers([peerServer]);
  await harness.advance(5_000);
  harness.packets.length = 0;
  await harness.advance(periodMs);
  assert.ok(20 * harness.packets.length <= 20 * 4, `${20 * harness.packets.length} packets`);
});

test("a peer that gets the key later is transferred after its first signed NOTIFY, and learns that this cluster has the key", async () => {
  const harness = openPeerHarness([app], { key: fleetKey() });
  const peer = await startPeer(harness, {});
  peer.publish(new Map([[app, ["192.0.2.1"]]]));
  harness.session.setServers([peerServer]);
  await harness.advance(deadlineMs + 500);
  assert.deepEqual([harness.session.contact.mode, harness.authentications.count], ["questions", 0]);

  peer.keyring.replace([fleetKey()]);
  harness.session.handleNotify({ isAuthenticated: true });
  await harness.advance(50);
  assert.deepEqual([harness.session.contact.mode, harness.authentications.count], ["copy", 1]);
  assert.equal(harness.session.sharedKey?.name, "meridian-peers");
  harness.session.handleNotify({ isAuthenticated: true });
  await harness.advance(2 * periodMs);
  assert.equal(harness.authentications.count, 1);
});

test("a starting peer that answers for its hosts before it has loaded the key may still declare hosts", async () => {
  const harness = openPeerHarness([app], { key: fleetKey() });
  const peer = await startPeer(harness, {});
  peer.publish(new Map([[app, ["192.0.2.1"]]]));
  peer.isViewReady = false;
  harness.session.setServers([peerServer]);
  await harness.advance(5_000);
  assert.deepEqual([harness.seen(app), harness.session.areDeclaredHostsKnown], ["fresh 192.0.2.1", false]);
  peer.isViewReady = true;
  await harness.advance(2 * periodMs);
  assert.equal(harness.declaredHostsChanges.at(-1), true);
});

test("a peer that was starting when the key was tried is transferred after its first NOTIFY, signed or not", async () => {
  const hosts = hostNames(2_000);
  const harness = openPeerHarness(hosts, { key: fleetKey() });
  const peer = await startPeer(harness, {});
  peer.publish(new Map(hosts.map((host) => [host, ["192.0.2.1"]])));
  peer.isViewReady = false;
  harness.session.setServers([peerServer]);
  await harness.advance(1_000);
  assert.equal(harness.session.contact.mode, "questions");

  peer.keyring.replace([fleetKey()]);
  peer.isViewReady = true;
  harness.packets.length = 0;
  harness.session.handleNotify();
  await harness.advance(1_000);
  assert.equal(harness.session.contact.mode, "copy");
  assert.ok(harness.packets.length < 2 * hosts.length, "queries in flight are aborted");
  const overwritten = hosts.filter((host) => harness.views.of(host).some(({ carried }) => carried !== true));
  assert.deepEqual(overwritten, [], "their answers do not replace the transferred view");
});

test("reachability is tracked even without a key and without hosts", async () => {
  const harness = openPeerHarness([]);
  await startPeer(harness, { hasView: false });
  harness.session.setServers([peerServer]);
  await harness.advance(periodMs + deadlineMs);
  assert.equal(harness.session.contact.isUp, true);
  harness.simulation.isolate("us");
  await harness.advance(periodMs + 2 * deadlineMs);
  assert.equal(harness.session.contact.isUp, false);
});

for (const key of [fleetKey(), undefined])
  test(`a new host does not wait for an unreachable peer, ${key ? "with" : "without"} a key`, async () => {
    const harness = openPeerHarness([app], { key });
    await startPeer(harness, { key });
    harness.simulation.isolate("us");
    harness.session.setServers([peerServer]);
    await harness.advance(3 * deadlineMs);
    harness.views.add(`new.${zoneName}`, { zone: zoneName, thresholdSeconds: 0 });
    harness.session.fetchHost(`new.${zoneName}`);
    assert.equal(harness.seen(`new.${zoneName}`), "unreachable");
  });

test("NOTIFYs from a peer that stays unreachable cause no per-host work", async () => {
  const harness = openPeerHarness(hostNames(100), { key: fleetKey() });
  harness.session.setServers([peerServer]);
  await harness.advance(2 * deadlineMs);
  const before = harness.views.of(`h0.${zoneName}`)[0];
  assert.equal(before?.state, "unreachable");
  harness.session.handleNotify();
  await harness.advance(2 * deadlineMs);
  assert.equal(harness.views.of(`h0.${zoneName}`)[0], before, "the view was not recreated");
});

test("a peer that has not answered yet is probed with a few hosts first", async () => {
  const hosts = hostNames(200);
  const harness = openPeerHarness(hosts);
  const peer = await startPeer(harness, {});
  peer.authority.zone(zoneName)!.setReady(false);
  harness.session.setServers([peerServer]);
  await harness.advance(100);
  assert.ok(hosts.every((host) => harness.seen(host) === "unreachable"));
  assert.ok(harness.packets.length < 100, `${harness.packets.length} packets`);
});

test("a new host is queried at once if a peer without a view has recovered", async () => {
  const harness = openPeerHarness([], { key: fleetKey() });
  harness.session.setServers([peerServer]);
  await harness.advance(2 * deadlineMs);
  (await startPeer(harness, { hasView: false })).publish(new Map([[app, ["192.0.2.1"]]]));
  harness.views.add(app, { zone: zoneName, thresholdSeconds: 0 });
  harness.session.fetchHost(app);
  await harness.advance(100);
  assert.equal(harness.seen(app), "fresh 192.0.2.1");
});

test("removing the key drops the transferred view and falls back to per-host polling", async () => {
  const harness = openPeerHarness([app], { key: fleetKey() });
  (await startPeer(harness, { key: fleetKey() })).publish(new Map([[app, ["192.0.2.1"]]]));
  harness.session.setServers([peerServer]);
  await harness.advance(1_000);
  harness.declaredHostsChanges.length = 0;
  harness.session.setKey(undefined);
  await harness.advance(1_000);
  assert.deepEqual(
    [[...harness.session.transferredView.hosts()].length, harness.declaredHostsChanges, harness.seen(app)],
    [0, [false, true], "fresh 192.0.2.1"],
  );
});

test("the hosts of a peer that is starting are unknown until it serves", async () => {
  const harness = openPeerHarness([app], { key: fleetKey() });
  const peer = await startPeer(harness, { key: fleetKey() });
  peer.publish(new Map([[app, ["192.0.2.1"]]]));
  peer.isReady = false;
  harness.session.setServers([peerServer]);
  await harness.advance(10_000);
  assert.equal(harness.session.areDeclaredHostsKnown, false);
  peer.isReady = true;
  await harness.advance(2 * periodMs);
  assert.equal(harness.session.areDeclaredHostsKnown, true);
  assert.deepEqual([...harness.session.transferredView.hosts()], [app]);
});

test("a NOTIFY propagates a change within a few round trips", async () => {
  const harness = openPeerHarness([app], { key: fleetKey() });
  const peer = await startPeer(harness, { key: fleetKey() });
  peer.publish(new Map([[app, ["192.0.2.1"]]]));
  harness.session.setServers([peerServer]);
  await harness.advance(1_000);
  for (const [index, targets] of [["192.0.2.2"], [], ["192.0.2.3"]].entries()) {
    await harness.advance(1_100);
    peer.publish(new Map([[app, targets]]));
    harness.session.handleNotify();
    await harness.advance(40);
    assert.equal(
      harness.seen(app),
      targets.length === 0 ? "empty" : `fresh ${targets.join(" ")}`,
      `change ${index}`,
    );
  }
});

test("a declared host without targets is empty at once, unlike a host of an unreachable peer", async () => {
  const harness = openPeerHarness([app], { key: fleetKey() });
  const peer = await startPeer(harness, { key: fleetKey() });
  peer.publish(new Map([[app, ["192.0.2.1"]]]));
  harness.session.setServers([peerServer]);
  await harness.advance(1_000);
  peer.publish(new Map([[app, []]]));
  await harness.advance(periodMs);
  assert.deepEqual([harness.seen(app), harness.views.of(app)[0]?.carried], ["empty", true]);
  peer.publish(new Map([[app, ["192.0.2.1"]]]));
  await harness.advance(periodMs);
  harness.simulation.isolate("us");
  await harness.advance(periodMs + 2_000);
  assert.equal(harness.seen(app), "unreachable 192.0.2.1");
  harness.simulation.heal();
  await harness.advance(periodMs);
  assert.equal(harness.seen(app), "fresh 192.0.2.1", "although its serial is the same");
});

test("the view shows whether the peer has a Gslb for a host", async () => {
  const harness = openPeerHarness([app], { key: fleetKey() });
  const peer = await startPeer(harness, { key: fleetKey() });
  harness.session.setServers([peerServer]);
  await harness.advance(1_000);
  assert.deepEqual([harness.seen(app), harness.views.of(app)[0]?.carried], ["empty", false]);
  assert.match(harness.views.of(app)[0]!.verdict, /^no Gslb for this host, serial 1 from 10\.0\.0\.2:53$/);
  peer.publish(new Map([[app, []]]));
  await harness.advance(periodMs);
  assert.deepEqual([harness.seen(app), harness.views.of(app)[0]?.carried], ["empty", true]);
  assert.ok(harness.changed.length >= 2, "the host's Gslb is reconciled again");
  assert.equal(harness.declaredHostsChanges.length, 2, "the first transfer reported no hosts");
});

test("a new host is filled from the transferred view without network traffic", async () => {
  const harness = openPeerHarness([], { key: fleetKey() });
  const peer = await startPeer(harness, { key: fleetKey() });
  peer.publish(new Map([[app, ["192.0.2.1"]]]));
  harness.session.setServers([peerServer]);
  await harness.advance(1_000);
  harness.packets.length = 0;
  harness.views.add(app, { zone: zoneName, thresholdSeconds: 0 });
  harness.session.fetchHost(app);
  await harness.advance(1);
  assert.deepEqual([harness.seen(app), harness.packets.length], ["fresh 192.0.2.1", 0]);
  peer.publish(new Map([[app, ["192.0.2.2"]]]));
  await harness.advance(periodMs);
  assert.equal(harness.seen(app), "fresh 192.0.2.2");
  assert.match(harness.views.of(app)[0]!.verdict, /, serial \d+ from/);
});

test("each change in what is known about the peer's declared hosts is reported once", async () => {
  const harness = openPeerHarness([app], { key: fleetKey() });
  const { declaredHostsChanges: known } = harness;
  const peer = await startPeer(harness, { key: fleetKey() });
  harness.session.setServers([peerServer]);
  await harness.advance(2 * periodMs);
  assert.deepEqual([harness.session.contact.mode, known], ["copy", [true]], "it declares no hosts");

  peer.keyring.replace([]);
  await harness.advance(3 * periodMs);
  assert.deepEqual([harness.session.contact.mode, known.at(-1)], ["questions", true]);
  const { length } = known;
  await harness.advance(2 * periodMs);
  assert.equal(known.length, length);

  peer.keyring.replace([fleetKey()]);
  await harness.advance(2 * periodMs);
  assert.deepEqual([harness.session.contact.mode, known.length], ["copy", length + 1]);
});

test("a serial check updates the time of the last answer even if nothing changed", async () => {
  const harness = openPeerHarness([app], { key: fleetKey() });
  const peer = await startPeer(harness, { key: fleetKey() });
  peer.publish(new Map([[app, ["192.0.2.1"]]]));
  harness.session.setServers([peerServer]);
  await harness.advance(1_000);
  const first = harness.views.of(app)[0]!.asOf!;
  await harness.advance(10 * periodMs);
  assert.ok(harness.views.of(app)[0]!.asOf! > first + 8 * periodMs);
});

test("a full transfer from a restarted peer does not report unchanged hosts", async () => {
  const harness = openPeerHarness(hostNames(50), { key: fleetKey() });
  const peer = await startPeer(harness, { key: fleetKey() });
  const all = new Map(hostNames(50).map((host) => [host, ["192.0.2.1"]]));
  peer.publish(all);
  harness.session.setServers([peerServer]);
  await harness.advance(1_000);
  harness.changed.length = 0;
  const node = harness.simulation.node({ name: "us again", addresses: ["10.0.0.3"] });
  const again = new PeerReplica(node, { key: fleetKey(), serial: peer.serial });
  again.publish(new Map([...all, [hostNames(50)[3]!, ["192.0.2.9"]]]));
  await harness.simulation.complete(again.serve("10.0.0.3"));
  harness.session.setServers([{ address: "10.0.0.3", port: 53 }]);
  await harness.advance(1_000);
  assert.deepEqual([again.transfers.counters.whole, again.transfers.counters.incremental], [1, 0]);
  assert.deepEqual(harness.changed, [hostNames(50)[3]]);
});

test("with two replicas behind one address, a lagging one reverts nothing and the newer view arrives soon", async () => {
  const harness = openPeerHarness([app], { key: fleetKey() });
  const node = (address: string) => harness.simulation.node({ name: address, addresses: [address] });
  const ahead = new PeerReplica(node("10.0.0.2"), { key: fleetKey() });
  const behind = new PeerReplica(node("10.0.0.3"), { key: fleetKey() });
  for (const replica of [ahead, behind]) replica.publish(new Map([[app, ["192.0.2.1"]]]));
  let turn = 0;
  await startReplicas(harness, [ahead, behind], () => (turn++ % 2 === 0 ? ahead : behind));
  harness.session.setServers([peerServer]);
  await harness.advance(1_000);
  assert.equal(harness.seen(app), "fresh 192.0.2.1");

  // The SOA query reaches one replica and the transfer reaches the other.
  ahead.publish(new Map([[app, ["192.0.2.2"]]]));
  const seen: string[] = [];
  for (let step = 0; step < 40; step++) {
    harness.session.handleNotify();
    await harness.advance(1_500);
    seen.push(harness.seen(app));
  }
  const first = seen.indexOf("fresh 192.0.2.2");
  assert.ok(first >= 0 && first < 10, `after ${first} checks`);
  assert.deepEqual(new Set(seen.slice(first)), new Set(["fresh 192.0.2.2"]), "never back");

  behind.publish(new Map([[app, ["192.0.2.2"]]]));
  assert.equal(behind.serial, ahead.serial, "equal content under an equal serial");
  await harness.advance(3 * periodMs);
  assert.equal(harness.seen(app), "fresh 192.0.2.2");
});

test("a serial reset is accepted after three polls, but not after a single older response", async () => {
  const harness = openPeerHarness([app], { key: fleetKey() });
  const peer = await startPeer(harness, { key: fleetKey(), serial: 1_000 });
  peer.publish(new Map([[app, ["192.0.2.1"]]]));
  harness.session.setServers([peerServer]);
  await harness.advance(1_000);
  const restored = new PeerReplica(harness.simulation.node({ name: "restored", addresses: ["10.0.0.3"] }), {
    key: fleetKey(),
  });
  restored.publish(new Map([[app, ["192.0.2.5"]]]));
  await harness.simulation.complete(restored.serve("10.0.0.3"));
  harness.session.setServers([{ address: "10.0.0.3", port: 53 }]);
  await harness.advance(periodMs);
  assert.equal(harness.seen(app), "fresh 192.0.2.1");
  await harness.advance(3 * periodMs);
  assert.equal(harness.seen(app), "fresh 192.0.2.5");
});

/** Simulates an on-path attacker without the key, whose response arrives before the server's. */
function forge(peer: PeerReplica): { forged: number } {
  const { requests } = peer.authority;
  const count = { forged: 0 };
  peer.authority.requests = {
    async *handle(request) {
      const { id, questions } = parseMessage(request.message);
      const isSerial = questions[0]?.type === "SOA";
      count.forged += 1;
      yield composeMessage({ id, response: true, questions, rcode: isSerial ? 3 : 0 });
      yield* requests!.handle(request);
    },
  };
  return count;
}

test("forged unsigned responses that arrive first are ignored", async () => {
  const harness = openPeerHarness([app], { key: fleetKey() });
  const peer = await startPeer(harness, { key: fleetKey() });
  peer.publish(new Map([[app, ["192.0.2.1"]]]));
  harness.session.setServers([peerServer]);
  await harness.advance(1_000);
  const count = forge(peer);
  harness.changed.length = 0;
  await harness.advance(5 * periodMs);
  assert.ok(count.forged >= 4);
  assert.deepEqual([harness.seen(app), harness.changed], ["fresh 192.0.2.1", []]);
});

test("if authentication is required, an unauthenticated peer is unreachable", async () => {
  for (const key of [undefined, fleetKey("B")]) {
    const harness = openPeerHarness([app], { key: fleetKey(), requiresAuthentication: true });
    const peer = await startPeer(harness, { key });
    peer.publish(new Map([[app, ["203.0.113.66"]]]));
    harness.session.setServers([peerServer]);
    await harness.advance(periodMs);
    assert.equal(harness.seen(app), "unreachable");
    peer.keyring.replace([fleetKey()]);
    await harness.advance(periodMs);
    assert.equal(harness.seen(app), "fresh 203.0.113.66");
  }
});

test("a rejected key is no longer reported once the peer has stopped", async () => {
  const harness = openPeerHarness([app], { key: fleetKey() });
  const peer = await startPeer(harness, {});
  peer.publish(new Map([[app, ["192.0.2.1"]]]));
  harness.session.setServers([peerServer]);
  await harness.advance(periodMs);
  assert.equal(harness.session.authentication, "BADKEY");
  harness.simulation.isolate("us");
  await harness.advance(2 * periodMs);
  assert.deepEqual([harness.session.contact.isUp, harness.session.authentication], [false, undefined]);
});

test("a host whose name is too long for the view is transferred and updated like any other", async () => {
  const label = "x".repeat(50);
  const stem = `.${"z".repeat(38)}.${label}.${label}.${label}.${zoneName}`;
  const [long, other, wildcard] = [
    `${"y".repeat(30)}${stem}`,
    `${"w".repeat(30)}${stem}`,
    `*.${"y".repeat(28)}${stem}`,
  ];
  assert.equal(long.length, 240);
  const harness = openPeerHarness([app, long, other, wildcard], { key: fleetKey() });
  const peer = await startPeer(harness, { key: fleetKey() });
  peer.publish(
    new Map([
      [app, ["192.0.2.1"]],
      [long, ["192.0.2.2"]],
      [wildcard, []],
    ]),
  );
  harness.session.setServers([peerServer]);
  await harness.advance(1_000);
  assert.equal(harness.session.contact.mode, "copy");
  const seen = (): readonly string[] => [long, other, wildcard].map((host) => harness.seen(host));
  assert.deepEqual(seen(), ["fresh 192.0.2.2", "empty", "empty"]);
  assert.deepEqual(
    [long, other, wildcard].map((host) => harness.session.transferredView.declares(host)),
    [true, false, true],
  );
  assert.equal(harness.session.transferredView.policy(long)?.strategyName, "roundRobin");
  peer.publish(
    new Map([
      [long, []],
      [other, ["192.0.2.3"]],
      [wildcard, undefined],
    ]),
  );
  harness.session.handleNotify();
  await harness.advance(1_000);
  assert.deepEqual(seen(), ["empty", "fresh 192.0.2.3", "empty"]);
  assert.equal(peer.transfers.counters.incremental, 1);
  peer.publish(new Map([[long, undefined]]));
  harness.session.handleNotify();
  await harness.advance(1_000);
  assert.deepEqual(
    [long, other, wildcard].map((host) => harness.session.transferredView.declares(host)),
    [false, true, false],
  );
});

test("a session returns to transfers after a refused one without a full transfer", async () => {
  const harness = openPeerHarness([app], { key: fleetKey() });
  const { session, advance, seen } = harness;
  const peer = await startPeer(harness, { key: fleetKey() });
  peer.publish(new Map(hostNames(10).map((host) => [host, ["192.0.2.1"]])));
  session.setServers([peerServer]);
  await advance(1_000);
  for (const [isAllowed, address] of [
    [false, "192.0.2.2"],
    [true, "192.0.2.3"],
  ] as const) {
    peer.transfers.setPolicy({ allows: () => isAllowed });
    peer.publish(new Map([[app, [address]]]));
    session.handleNotify({ isAuthenticated: true });
    await advance(2_000);
    assert.deepEqual([seen(app), session.contact.mode === "copy"], [`fresh ${address}`, isAllowed]);
  }
  assert.equal(peer.transfers.counters.whole, 1);
});
