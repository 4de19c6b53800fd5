import assert from "node:assert/strict";
import { test } from "node:test";
import { LiveZone } from "../publish/live-zone.ts";
import { hostNames, openPeerHarness, peerServer, startPeer, zoneName } from "../testdata/peer-harness.ts";

const app = `app.${zoneName}`;
const others = hostNames(200);

async function open() {
  const harness = openPeerHarness([...others, app], { periodMs: 1e9 });
  const peer = await startPeer(harness, {});
  const live = new LiveZone(zoneName, "ns.example.com");
  live.open(peer.authority);
  harness.session.setServers([peerServer]);
  await harness.advance(10_000);
  const change = (namespace: string, hosts: readonly string[], target: string) => {
    peer.publish(new Map(hosts.map((host) => [host, [target]])));
    for (const host of hosts) live.addChange({ host, namespace, at: harness.simulation.nowMs });
    harness.session.handleNotify({ serial: peer.serial });
  };
  const queriesIn = async (ms: number) => {
    harness.packets.length = 0;
    await harness.advance(ms);
    return harness.packets.filter((line) => line.includes("datagram 10.0.0.1")).length;
  };
  return { ...harness, live, change, queriesIn };
}

test("a polled peer's failover arrives within 60 ms while another namespace keeps changing", async () => {
  const { change, advance, seen } = await open();
  for (let round = 1; round <= 70; round++) {
    change("shop", [app], `192.0.2.${round}`);
    change("tenant", others, `192.0.2.${round}`);
    await advance(60);
    assert.equal(seen(app), `fresh 192.0.2.${round}`);
  }
  await advance(2_000);
  assert.deepEqual(new Set(others.map(seen)), new Set(["fresh 192.0.2.70"]));
});

test("a listed host is queried once, and the list is read for 2 s", async () => {
  const { change, advance, queriesIn } = await open();
  change("shop", [app], "192.0.2.1");
  await advance(500);
  assert.equal(await queriesIn(1_000), 25);
  await advance(600);
  assert.equal(await queriesIn(10_000), 0);
});

test("forged NOTIFYs with new serials cost one query per second", async () => {
  const { change, advance, queriesIn, session } = await open();
  change("shop", [app], "192.0.2.1");
  await advance(5_000);
  let queries = 0;
  for (let serial = 100; serial < 135; serial++) {
    session.handleNotify({ serial });
    queries += await queriesIn(100);
  }
  assert.equal(queries, 4);
});

test("an invalid list does not keep the hosts from being polled", async () => {
  const { change, advance, live, seen } = await open();
  change("shop", [app], "192.0.2.1");
  await advance(0);
  live.set("changes", [`"" "." "_._" "${"x".repeat(255)}"`]);
  await advance(500);
  assert.equal(seen(app), "fresh 192.0.2.1");
});
