import assert from "node:assert/strict";
import { test } from "node:test";
import type { RecordSet } from "@meridian/dns";
import { metadataName, publishedName } from "../protocol/published-host.ts";
import {
  fleetKey,
  hostNames,
  openPeerHarness,
  peerServer,
  periodMs,
  startPeer,
  zoneName,
} from "../testdata/peer-harness.ts";
import { PeerMemory } from "./peer-memory.ts";
import { TransferredView, type ViewTransferContent } from "./transferred-view.ts";

const mebibyte = 2 ** 20;
const app = `app.${zoneName}`;
const withTargets = (hosts: readonly string[], targets?: readonly string[]): Map<string, typeof targets> =>
  new Map(hosts.map((host) => [host, targets]));

// 200 hosts are refused after the transfer, and 1,000 while they arrive.
for (const count of [200, 1_000])
  test(`a peer with ${count} hosts over the limit is polled, rarely downloaded, and transferred once it fits`, async () => {
    const harness = openPeerHarness([app], { key: fleetKey(), memory: new PeerMemory(mebibyte) });
    const { session } = harness;
    const peer = await startPeer(harness, { key: fleetKey() });
    const downloads = (): number => peer.transfers.counters.whole + peer.transfers.counters.broken;
    peer.publish(withTargets([app, ...hostNames(count)], ["192.0.2.1"]));
    session.setServers([peerServer]);
    await harness.advance(5 * periodMs);
    assert.deepEqual(
      [session.isOversized, session.transferFailure, session.contact.mode, harness.seen(app), downloads()],
      [true, "its data exceeds the limit of 1 MiB per peer", "questions", "fresh 192.0.2.1", 1],
    );

    for (let index = 2; index < 40; index++) {
      peer.publish(withTargets([app], [`192.0.2.${index}`]));
      session.handleNotify({ isAuthenticated: true });
      await harness.advance(1_000);
      assert.equal(harness.seen(app), `fresh 192.0.2.${index}`);
    }
    assert.ok(session.isOversized && downloads() <= 4, `${downloads()} downloads`);

    peer.publish(withTargets(hostNames(count)));
    await harness.advance(4 * periodMs);
    assert.deepEqual([session.isOversized, session.contact.mode], [false, "copy"]);
  });

test("small IXFRs cannot grow a view past the limit, and its hosts stay declared", async () => {
  const harness = openPeerHarness([app], { key: fleetKey(), memory: new PeerMemory(mebibyte) });
  const { session } = harness;
  const peer = await startPeer(harness, { key: fleetKey() });
  peer.publish(withTargets([app], ["192.0.2.1"]));
  session.setServers([peerServer]);
  const hosts = hostNames(200);
  for (let at = 0; at < hosts.length; at += 5) {
    peer.publish(withTargets(hosts.slice(at, at + 5), ["192.0.2.1"]));
    session.handleNotify({ isAuthenticated: true });
    await harness.advance(1_000);
  }
  assert.ok(session.isOversized && session.transferredView.declares(hosts[100]!));
  assert.ok(session.transferredView.bytes <= mebibyte);
});

const soa = { mname: ".", rname: ".", serial: 1, refresh: 0, retry: 0, expire: 0, minimum: 0, ttl: 0 };
const whole = (sets: readonly RecordSet[]): ViewTransferContent => ({
  kind: "whole",
  soa,
  sets,
  server: peerServer,
});
const hostSets = (hosts: readonly string[]): RecordSet[] =>
  hosts.map((host) => ({ name: publishedName(host, zoneName), type: "A", ttl: 5, data: ["192.0.2.1"] }));

test("the limit covers a peer's zones together, and all peers' distinct hosts", () => {
  const memory = new PeerMemory(mebibyte);
  const admits = (geoTag: string, sets: readonly RecordSet[]): boolean => {
    const view = new TransferredView(zoneName);
    const account = memory.open(geoTag, () => view);
    return view.apply(whole(sets), (size) => account.problemWith(size) === undefined) !== undefined;
  };
  const sets = hostSets(hostNames(310));
  const text = { name: metadataName("x", zoneName), type: "TXT", ttl: 0, data: ["x".repeat(mebibyte)] };
  assert.equal(admits("us", [text]), false);
  assert.equal(admits("us", sets.slice(0, 100)), true);
  assert.equal(admits("us", sets.slice(100, 200)), false);
  assert.equal(admits("ap", sets.slice(0, 100)), true);
  assert.equal(admits("za", sets.slice(100, 190)), true);
  assert.equal(admits("sa", sets.slice(200, 300)), false);
  assert.equal(admits("sa", sets.slice(300)), true);
});
