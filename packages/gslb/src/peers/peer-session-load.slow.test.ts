import assert from "node:assert/strict";
import { test } from "node:test";
import { parseMessage, serveDns } from "@meridian/dns";
import {
  PeerReplica,
  deadlineMs,
  fleetKey,
  hostNames,
  openPeerWorld,
  peerServer,
  periodMs,
  startPeer,
  zoneName,
} from "../testdata/peer-world.ts";

test("a peer whose answers do not come is sent as little for 10,000 hosts as for 1,000", async () => {
  const sent = async (count: number): Promise<number> => {
    const world = openPeerWorld(hostNames(count));
    await startPeer(world, {});
    world.simulation.partition("us", "eu", "one");
    world.session.setServers([peerServer]);
    await world.pass(3 * deadlineMs);
    return world.packets.length;
  };
  const [few, many] = [await sent(1_000), await sent(10_000)];
  assert.ok(few > 0 && many < 1.5 * few, `${few} and ${many} packets`);
});

test("a round pauses when answers stop coming in its middle, and catches up when they come again", async () => {
  const hosts = hostNames(1_000);
  const world = openPeerWorld(hosts);
  const peer = await startPeer(world, {});
  world.session.setServers([peerServer]);
  await world.pass(2_000);
  peer.publish(new Map(hosts.map((host) => [host, ["192.0.2.1"]])));
  world.simulation.partition("us", "eu", "one");
  world.packets.length = 0;
  await world.pass(1.5 * deadlineMs);
  assert.ok(world.packets.length < 600, `${world.packets.length} packets`);
  world.simulation.heal();
  await world.pass(periodMs);
  assert.ok(hosts.every((host) => world.seen(host) === "fresh 192.0.2.1"));
});

const drops: Record<string, (question: { name: string; type: string }) => boolean> = {
  "a tenth of all names": ({ name }) => name.includes("7."),
  "every question for AAAA": ({ type }) => type === "AAAA",
};
for (const [what, isDropped] of Object.entries(drops))
  test(`a peer that drops ${what} keeps the views that it answers`, async () => {
    const hosts = hostNames(1_500);
    const world = openPeerWorld(hosts);
    const peer = new PeerReplica(world.simulation.node({ name: "us", addresses: [peerServer.address] }), {});
    peer.publish(new Map(hosts.map((host) => [host, ["192.0.2.1"]])));
    const { authority, node } = peer;
    const answer: typeof authority.answer = (...datagram) => {
      const [input, offset, length] = datagram;
      return parseMessage(input.slice(offset, offset + length)).questions.some(isDropped)
        ? 0
        : authority.answer(...datagram);
    };
    await world.simulation.complete(serveDns(node.runtime, { authority, listen: [peerServer], answer }));
    world.session.setServers([peerServer]);
    const answered = hosts.filter((name) => !isDropped({ name, type: "A" }));
    for (let ms = 0; ms < periodMs; ms += 1_000) {
      await world.pass(1_000);
      assert.equal(
        answered.filter((host) => world.seen(host).startsWith("unreachable")).length,
        0,
        `at ${ms} ms`,
      );
    }
    assert.ok(answered.every((host) => world.seen(host) === "fresh 192.0.2.1"));
  });

test("a peer with the key that has started, and whose NOTIFY was lost, is copied and not asked for each host", async () => {
  const hosts = hostNames(2_000);
  const world = openPeerWorld(hosts, { key: fleetKey() });
  const peer = await startPeer(world, { key: fleetKey() });
  peer.publish(new Map(hosts.map((host) => [host, ["192.0.2.1"]])));
  for (const zone of peer.authority.zones) zone.setReady(false);
  world.session.setServers([peerServer]);
  await world.pass(1_000);
  for (const zone of peer.authority.zones) zone.setReady(true);
  world.packets.length = 0;
  await world.pass(periodMs / 4);
  assert.equal(world.seen(`h0.${zoneName}`), "fresh 192.0.2.1");
  assert.ok(world.packets.length < 200, `${world.packets.length} packets`);
});

test("a round that begins late, behind a slow check, leaves no host out", async () => {
  const hosts = hostNames(200);
  const world = openPeerWorld(hosts, { key: fleetKey(), periodMs: 5_000 });
  const peer = await startPeer(world, { key: fleetKey("B") });
  const view = peer.authority.zones.find(({ origin }) => origin !== zoneName)!;
  peer.publish(new Map(hosts.map((host) => [host, ["192.0.2.1"]])));
  world.session.setServers([peerServer]);
  // While it has a view its proof is waited for; without one the next round begins at once.
  await world.pass(deadlineMs + 300);
  peer.authority.removeZone(view.origin);
  await world.pass(200);
  peer.publish(new Map(hosts.map((host) => [host, ["192.0.2.2"]])));
  await world.pass(5_100);
  assert.deepEqual(
    hosts.filter((host) => world.seen(host) !== "fresh 192.0.2.2"),
    [],
  );
});
