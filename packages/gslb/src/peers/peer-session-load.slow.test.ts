import assert from "node:assert/strict";
import { test } from "node:test";
import { parseMessage, serveDns } from "@meridian/dns";
import {
  PeerReplica,
  deadlineMs,
  fleetKey,
  hostNames,
  openPeerHarness,
  peerServer,
  periodMs,
  startPeer,
  zoneName,
} from "../testdata/peer-harness.ts";

test("an unresponsive peer gets no more queries for 10,000 hosts than for 1,000", async () => {
  const sent = async (count: number): Promise<number> => {
    const harness = openPeerHarness(hostNames(count));
    await startPeer(harness, {});
    harness.simulation.partition("us", "eu", "one");
    harness.session.setServers([peerServer]);
    await harness.advance(3 * deadlineMs);
    return harness.packets.length;
  };
  const [few, many] = [await sent(1_000), await sent(10_000)];
  assert.ok(few > 0 && many < 1.5 * few, `${few} and ${many} packets`);
});

test("a round pauses when answers stop, and catches up when they resume", async () => {
  const hosts = hostNames(1_000);
  const harness = openPeerHarness(hosts);
  const peer = await startPeer(harness, {});
  harness.session.setServers([peerServer]);
  await harness.advance(2_000);
  peer.publish(new Map(hosts.map((host) => [host, ["192.0.2.1"]])));
  harness.simulation.partition("us", "eu", "one");
  harness.packets.length = 0;
  await harness.advance(1.5 * deadlineMs);
  assert.ok(harness.packets.length < 600, `${harness.packets.length} packets`);
  harness.simulation.heal();
  await harness.advance(periodMs);
  assert.ok(hosts.every((host) => harness.seen(host) === "fresh 192.0.2.1"));
});

const drops: Record<string, (question: { name: string; type: string }) => boolean> = {
  "a tenth of all names": ({ name }) => name.includes("7."),
  "every AAAA query": ({ type }) => type === "AAAA",
};
for (const [what, isDropped] of Object.entries(drops))
  test(`a peer that drops ${what} keeps the views that it answers`, async () => {
    const hosts = hostNames(1_500);
    const harness = openPeerHarness(hosts);
    const peer = new PeerReplica(
      harness.simulation.node({ name: "us", addresses: [peerServer.address] }),
      {},
    );
    peer.publish(new Map(hosts.map((host) => [host, ["192.0.2.1"]])));
    const { authority, node } = peer;
    const answer: typeof authority.answer = (...datagram) => {
      const [input, offset, length] = datagram;
      return parseMessage(input.slice(offset, offset + length)).questions.some(isDropped)
        ? 0
        : authority.answer(...datagram);
    };
    await harness.simulation.complete(serveDns(node.runtime, { authority, listen: [peerServer], answer }));
    harness.session.setServers([peerServer]);
    const answered = hosts.filter((name) => !isDropped({ name, type: "A" }));
    for (let ms = 0; ms < periodMs; ms += 1_000) {
      await harness.advance(1_000);
      assert.equal(
        answered.filter((host) => harness.seen(host).startsWith("unreachable")).length,
        0,
        `at ${ms} ms`,
      );
    }
    assert.ok(answered.every((host) => harness.seen(host) === "fresh 192.0.2.1"));
  });

test("a peer with the key whose start-up NOTIFY was lost is transferred instead of polled per host", async () => {
  const hosts = hostNames(2_000);
  const harness = openPeerHarness(hosts, { key: fleetKey() });
  const peer = await startPeer(harness, { key: fleetKey() });
  peer.publish(new Map(hosts.map((host) => [host, ["192.0.2.1"]])));
  for (const zone of peer.authority.zones) zone.setReady(false);
  harness.session.setServers([peerServer]);
  await harness.advance(1_000);
  for (const zone of peer.authority.zones) zone.setReady(true);
  harness.packets.length = 0;
  await harness.advance(periodMs / 4);
  assert.equal(harness.seen(`h0.${zoneName}`), "fresh 192.0.2.1");
  assert.ok(harness.packets.length < 200, `${harness.packets.length} packets`);
});

test("a round that a slow serial check delays still queries every host", async () => {
  const hosts = hostNames(200);
  const harness = openPeerHarness(hosts, { key: fleetKey(), periodMs: 5_000 });
  const peer = await startPeer(harness, { key: fleetKey("B") });
  const view = peer.authority.zones.find(({ origin }) => origin !== zoneName)!;
  peer.publish(new Map(hosts.map((host) => [host, ["192.0.2.1"]])));
  harness.session.setServers([peerServer]);
  // While the peer has a view, the check waits for a signed response. Without one, the next round starts at once.
  await harness.advance(deadlineMs + 300);
  peer.authority.removeZone(view.origin);
  await harness.advance(200);
  peer.publish(new Map(hosts.map((host) => [host, ["192.0.2.2"]])));
  await harness.advance(5_100);
  assert.deepEqual(
    hosts.filter((host) => harness.seen(host) !== "fresh 192.0.2.2"),
    [],
  );
});

test("frequent changes at a polled peer do not multiply the queries, and every host is still refreshed", async () => {
  const hosts = hostNames(3_000);
  const harness = openPeerHarness(hosts, { key: fleetKey(), link: { delayMs: { min: 40, max: 40 } } });
  const peer = await startPeer(harness, { key: fleetKey() });
  peer.transfers.setPolicy({ allows: () => false });
  harness.session.setServers([peerServer]);
  await harness.advance(6_000);
  peer.publish(new Map(hosts.map((host) => [host, ["192.0.2.1"]])));
  const packetsPerSecond = [];
  for (let second = 0; second < 5; second++) {
    harness.packets.length = 0;
    for (let change = 0; change < 5; change++) {
      peer.publish(new Map([[`busy.${zoneName}`, [`192.0.${second}.${change}`]]]));
      harness.session.handleNotify({ isAuthenticated: true, serial: peer.serial });
      await harness.advance(200);
    }
    packetsPerSecond.push(harness.packets.length);
  }
  assert.ok(packetsPerSecond[4]! < 1.5 * packetsPerSecond[0]!, packetsPerSecond.join());
  assert.deepEqual(new Set(hosts.map(harness.seen)), new Set(["fresh 192.0.2.1"]));
});

test("without the peer key, a failover does not wait for the queries of another namespace's hosts", async () => {
  const hosts = hostNames(3_000);
  const small = hosts.at(-1)!;
  const harness = openPeerHarness(hosts, { link: { delayMs: { min: 20, max: 20 } } });
  harness.views.namespaceOf = (host) => (host === small ? "demo" : "tenant");
  const peer = await startPeer(harness, {});
  harness.session.setServers([peerServer]);
  await harness.advance(6_000);
  // The second change arrives while the first one's queries are still being sent.
  for (const target of ["192.0.2.1", "192.0.2.2"]) {
    peer.publish(new Map([[small, [target]]]));
    harness.session.handleNotify({ serial: peer.serial });
    // One round trip for the serial, and one for the host.
    await harness.advance(90);
    assert.equal(harness.seen(small), `fresh ${target}`);
    await harness.advance(1_000);
  }
});

test("frequent changes at a polled peer that loses queries do not pile them up, and the last change arrives", async () => {
  const hosts = hostNames(60);
  const harness = openPeerHarness(hosts, { key: fleetKey() });
  const node = harness.simulation.node({ name: "us", addresses: [peerServer.address] });
  const peer = new PeerReplica(node, { key: fleetKey() });
  const { authority } = peer;
  let isDropping = false;
  const answer: typeof authority.answer = (...datagram) => {
    const [input, offset, length] = datagram;
    const [question] = parseMessage(input.slice(offset, offset + length)).questions;
    return isDropping && question?.type === "AAAA" ? 0 : authority.answer(...datagram);
  };
  await harness.simulation.complete(serveDns(node.runtime, { authority, listen: [peerServer], answer }));
  peer.transfers.setPolicy({ allows: () => false });
  harness.session.setServers([peerServer]);
  await harness.advance(6_000);
  isDropping = true;
  harness.packets.length = 0;
  for (let change = 1; change <= 100; change++) {
    peer.publish(new Map(hosts.map((host) => [host, [`192.0.2.${change}`]])));
    harness.session.handleNotify({ isAuthenticated: true, serial: peer.serial });
    await harness.advance(100);
  }
  assert.ok(harness.packets.length < 5_000, `${harness.packets.length} packets`);
  isDropping = false;
  await harness.advance(deadlineMs);
  assert.deepEqual(new Set(hosts.map(harness.seen)), new Set(["fresh 192.0.2.100"]));
});
