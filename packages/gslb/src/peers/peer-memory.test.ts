import assert from "node:assert/strict";
import { test } from "node:test";
import { setImmediate } from "node:timers/promises";
import type { RecordSet } from "@meridian/dns";
import { metadataName, publishedName } from "../protocol/published-host.ts";
import { finish } from "../tasks/steps.ts";
import { openHeartbeatHarness } from "../testdata/heartbeat-harness.ts";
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
const record = { owner: Uint8Array.of(0), type: 1, class: 1, ttl: 5, rdata: new Uint8Array(4) };
const app = `app.${zoneName}`;
const withTargets = (hosts: readonly string[], targets?: readonly string[]): Map<string, typeof targets> =>
  new Map(hosts.map((host) => [host, targets]));

for (const side of ["this cluster", "the peer"])
  test(`the hosts of a peer that was always over the limit are unknown until ${side} has no key`, async () => {
    const harness = openPeerHarness([app], { key: fleetKey(), memory: new PeerMemory(mebibyte) });
    const peer = await startPeer(harness, { key: fleetKey() });
    peer.publish(withTargets([app, ...hostNames(200)], ["192.0.2.1"]));
    harness.session.setServers([peerServer]);
    await harness.advance(3 * periodMs);
    assert.deepEqual([harness.seen(app), harness.session.areDeclaredHostsKnown], ["fresh 192.0.2.1", false]);
    if (side === "the peer") peer.keyring.replace([]);
    else harness.session.setKey(undefined);
    await harness.advance(3 * periodMs);
    assert.equal(harness.declaredHostsChanges.at(-1), true);
  });

for (const requiresAuthentication of [false, true])
  test(`the hosts of a polled peer that loses its key ${requiresAuthentication ? "fail if it is required" : "never fail"}`, async () => {
    const { advance, peer, seen, hosts } = await openHeartbeatHarness("a peer with the key", {
      memory: new PeerMemory(mebibyte),
      hostCount: 30,
      requiresAuthentication,
    });
    peer().publish(withTargets(hostNames(200), ["192.0.2.1"]));
    await advance(2.2 * periodMs);
    peer().keyring.replace([]);
    const states = new Set<string>();
    for (let elapsedMs = 0; elapsedMs < 2 * periodMs; elapsedMs += 100) {
      await advance(100);
      for (const host of hosts) states.add(seen(host));
    }
    if (requiresAuthentication)
      assert.deepEqual(new Set(hosts.map(seen)), new Set(["unreachable 192.0.2.1"]));
    else assert.deepEqual([...states], ["fresh 192.0.2.1"]);
  });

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
    const prepared = finish(view.prepare(whole(sets)))!;
    return account.problemWith(prepared.size) === undefined && prepared.commit() !== undefined;
  };
  const sets = hostSets(hostNames(310));
  const text = { name: metadataName("x", zoneName), type: "TXT", ttl: 0, data: ["x".repeat(mebibyte)] };
  assert.equal(admits("us", [text]), false);
  assert.equal(admits("us", sets.slice(0, 100)), true);
  assert.equal(admits("us", sets.slice(100, 200)), false);
  assert.equal(admits("ap", sets.slice(0, 100)), true);
  const isNearlyUsed = () => memory.subLimits().some((each) => each.usedBytes > 0.8 * each.limitBytes);
  assert.equal(isNearlyUsed(), false);
  assert.equal(admits("za", sets.slice(100, 190)), true);
  assert.equal(isNearlyUsed(), true);
  assert.equal(admits("sa", sets.slice(200, 300)), false);
  assert.equal(admits("sa", sets.slice(300)), true);
});

test("large transfers are converted one at a time, and neither a small nor an abandoned one is held up", async () => {
  const account = new PeerMemory(100 * mebibyte).open("us", () => new TransferredView(zoneName));
  const converting: string[] = [];
  const receive = (name: string, records: number): Disposable => {
    const reception = account.receive();
    reception.startMeter()(Array.from({ length: records }, () => record));
    void reception.waitToConvert().then(() => converting.push(name));
    return reception;
  };
  const [first, abandoned] = [receive("first", 5_000), receive("abandoned", 5_000)];
  receive("last", 5_000);
  receive("small", 10);
  abandoned[Symbol.dispose]();
  await setImmediate();
  assert.deepEqual(converting.toSorted(), ["first", "small"]);
  first[Symbol.dispose]();
  await setImmediate();
  assert.equal(converting.at(-1), "last");
});

for (const dies of [true, false])
  test(`a transfer that waits for longer than a poll ${dies ? "does not revive a peer that has died" : "does not time out"}`, async () => {
    const memory = new PeerMemory(100 * mebibyte);
    const { session, advance, peer, peerNode, seen, hosts, timeUntil } = await openHeartbeatHarness(
      "a peer with the key",
      { memory },
    );
    const other = memory.open("za", () => new TransferredView(zoneName)).receive();
    other.startMeter()(Array.from({ length: 5_000 }, () => record));
    await other.waitToConvert();
    const added = hostNames(1_000);
    peer().publish(withTargets(added, ["192.0.2.2"]));
    session.handleNotify({ isAuthenticated: true });
    await advance(periodMs + 1_000);
    assert.equal(seen(hosts[0]!), "fresh 192.0.2.1");
    if (dies) {
      peerNode.crash();
      assert.ok((await timeUntil("unreachable")) < 3_000);
    }
    other[Symbol.dispose]();
    await advance(20);
    assert.deepEqual(
      [session.transferredView.declares(added.at(-1)!), session.transferFailure, seen(hosts[0]!)],
      [true, undefined, dies ? "unreachable 192.0.2.1" : "fresh 192.0.2.2"],
    );
  });

test("a cluster report that is larger than a DNS message is refused, although it fits the memory", () => {
  const view = new TransferredView(zoneName);
  const account = new PeerMemory(64 * mebibyte).open("us", () => view);
  const problemWith = (drains: number) => {
    const data = Array.from({ length: drains }, (_, index) => `"drain=us" "until=${index}"`);
    const report = { name: metadataName("cluster", zoneName), type: "TXT", ttl: 0, data };
    return account.problemWith(finish(view.prepare(whole([report])))!.size);
  };
  assert.equal(problemWith(2_000), undefined);
  assert.equal(
    problemWith(5_000),
    "one of its TXT record sets exceeds the fixed limit of 100,000 characters",
  );
});

test("a host's record set cannot outgrow a DNS message", () => {
  const view = new TransferredView(zoneName);
  const account = new PeerMemory(64 * mebibyte).open("us", () => view);
  const adding = (type: string, data: string[], name = publishedName(app, zoneName)) =>
    finish(
      view.prepare({
        kind: "changes",
        soa,
        server: peerServer,
        removed: [],
        added: [{ name, type, ttl: 5, data }],
      }),
    )!;
  const largest = adding(
    "A",
    Array.from({ length: 4_096 }, (_, at) => `10.0.${at >> 8}.${at & 255}`),
  );
  assert.equal(account.problemWith(largest.size), undefined);
  largest.commit();
  const text = `"host=${app}"${' ""'.repeat(40_000)}`;
  for (const { size } of [
    adding("A", ["192.0.2.1"]),
    adding("TXT", [text]),
    adding("TXT", [text], metadataName("host-1", zoneName)),
  ])
    assert.match(account.problemWith(size) ?? "", /fixed limit/);
});

test("records of many types at one name count as separate record sets", () => {
  const meter = new PeerMemory(mebibyte)
    .open("us", () => new TransferredView(zoneName))
    .receive()
    .startMeter();
  const records = Array.from({ length: 500 }, (_, at) => ({ ...record, type: 1_000 + at }));
  assert.throws(() => meter(records), /exceeds the limit/);
});
