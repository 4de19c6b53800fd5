import assert from "node:assert/strict";
import { test } from "node:test";
import { serveDns } from "@meridian/dns";
import {
  fleetKey,
  hostNames,
  openPeerHarness,
  PeerReplica,
  peerServer,
  startPeer,
  zoneName,
} from "../testdata/peer-harness.ts";

const key = fleetKey();
const hosts = hostNames(20);
const app = hosts[0]!;

/** Two replicas with disjoint journals. New connections alternate between them. */
async function open(declared = hosts) {
  const harness = openPeerHarness(hosts, { key });
  const { simulation, session, advance } = harness;
  const node = simulation.node({ name: "us", addresses: [peerServer.address] });
  const replicas = [new PeerReplica(node, { key }), new PeerReplica(node, { key })];
  const { authority } = replicas[0]!;
  const pipelines = replicas.map((replica) => replica.authority.requests!);
  const connections = new Map<number, number>();
  authority.requests = {
    handle(request) {
      const { transport, port } = request.client;
      const index =
        transport === "udp" ? 0 : connections.getOrInsertComputed(port, () => connections.size % 2);
      return pipelines[index]!.handle(request);
    },
  };
  const serve = () => simulation.complete(serveDns(node.runtime, { authority, listen: [peerServer] }));
  const server = await serve();
  for (const replica of replicas) replica.publish(new Map(declared.map((host) => [host, ["192.0.2.0"]])));
  session.setServers([peerServer]);
  await advance(500);
  let serial = 10;
  const change = async (address: string, changed = replicas) => {
    for (const replica of changed) replica.publish(new Map([[app, [address]]]), ++serial);
    session.handleNotify({ isAuthenticated: true, serial });
    await advance(150);
    assert.equal(harness.seen(app), `fresh ${address}`);
  };
  const fullTransfers = () => replicas.map(({ transfers }) => transfers.counters.whole);
  return { ...harness, replicas, connections, server, serve, change, fullTransfers };
}

test("a burst of changes is transferred incrementally, although each replica has its own serials", async () => {
  const { change, fullTransfers } = await open();
  for (let index = 1; index <= 20; index++) await change(`192.0.2.${index}`);
  assert.deepEqual(fullTransfers(), [1, 0]);
});

test("a connection is given up when its replica lacks a change", async () => {
  const { change, replicas, fullTransfers } = await open();
  await change("192.0.2.1");
  await change("192.0.2.2", replicas.slice(1));
  assert.deepEqual(fullTransfers(), [1, 1]);
});

for (const catchesUp of [true, false])
  test(`a large view waits briefly for its replica, which ${catchesUp ? "catches up" : "keeps lagging"}`, async () => {
    const { replicas, session, advance, seen, fullTransfers } = await open(hostNames(1_000));
    const change = new Map([[app, ["192.0.2.1"]]]);
    replicas[1]!.publish(change, 20);
    session.handleNotify({ isAuthenticated: true, serial: 20 });
    await advance(100);
    assert.equal(seen(app), "fresh 192.0.2.0");
    if (catchesUp) replicas[0]!.publish(change, 21);
    await advance(150);
    assert.deepEqual([seen(app), fullTransfers()], ["fresh 192.0.2.1", [1, catchesUp ? 0 : 1]]);
  });

test("a transfer that reaches a replica without the view is repeated at another", async () => {
  const { advance, change, replicas, session } = await open();
  await advance(4_000);
  replicas[1]!.authority.removeZone(`_localtargets.${zoneName}`);
  await change("192.0.2.1", replicas.slice(0, 1));
  assert.deepEqual([replicas[1]!.transfers.counters.refused, session.contact.mode], [1, "copy"]);
});

test("an idle connection is closed after a few seconds, or with its session", async () => {
  const { server, advance, change, session } = await open();
  await advance(4_000);
  assert.equal(server.counters.tcpOpen, 0);
  await change("192.0.2.1");
  assert.equal(server.counters.tcpOpen, 1);
  session.close();
  await advance(10);
  assert.equal(server.counters.tcpOpen, 0);
});

test("an idle connection neither delays a server's shutdown nor causes a full transfer afterwards", async () => {
  const { simulation, connections, server, serve, change, fullTransfers } = await open();
  const startMs = simulation.nowMs;
  await simulation.complete(Promise.resolve(server[Symbol.asyncDispose]()));
  assert.ok(simulation.nowMs - startMs < 50);
  // The next connection reaches the first replica again.
  connections.clear();
  await serve();
  await change("192.0.2.1");
  assert.deepEqual(fullTransfers(), [1, 0]);
});

test("a change is transferred incrementally unless it has more records than the zone", async () => {
  const harness = openPeerHarness(hosts, { key });
  const peer = await startPeer(harness, { key });
  const publish = async (changed: readonly string[], network: string) => {
    const addresses = Array.from({ length: 50 }, (_, index) => `${network}.${index}`);
    peer.publish(new Map(changed.map((host) => [host, addresses])));
    harness.session.handleNotify({ isAuthenticated: true });
    await harness.advance(500);
    return peer.transfers.counters.whole;
  };
  await publish(hosts, "192.0.2");
  harness.session.setServers([peerServer]);
  await harness.advance(500);
  assert.equal(await publish([app], "198.51.100"), 1);
  assert.equal(await publish(hosts, "203.0.113"), 2);
});
