import assert from "node:assert/strict";
import { test } from "node:test";
import { serveDns } from "@meridian/dns";
import type { Runtime } from "@meridian/runtime";
import { Simulation } from "@meridian/runtime/sim";
import { TaskScope } from "../tasks/task-scope.ts";
import {
  fleetKey,
  openPeerHarness,
  PeerReplica,
  peerServer,
  periodMs,
  zoneName,
} from "../testdata/peer-harness.ts";
import { ViewTransfer, type ViewTransferOptions } from "./view-transfer-client.ts";

function commonOptions({ clock, log }: Pick<Runtime, "clock" | "log">) {
  return {
    tasks: new TaskScope(log),
    onFailureChange() {},
    zone: zoneName,
    clock,
    deadlineMs: 2_000,
    periodMs,
  };
}

const answersSerial: ViewTransferOptions["dnsClient"] = {
  query: ({ name, type }) =>
    Promise.resolve({
      state: "answered",
      outcome: "data",
      server: peerServer,
      authoritative: true,
      authority: [],
      additional: [],
      records: [{ name, type, class: 1, ttl: 30, data: "ns.example.com. h.example.com. 7 1 1 1 1" }],
    }),
};

test("a notified serial is fetched although the SOA query and some transfers reach an outdated replica", async () => {
  const simulation = new Simulation({ seed: 1 });
  const { clock, log } = simulation.node({ name: "eu", addresses: ["10.0.0.1"] }).runtime;
  const serials = [7, 7, 7, 8];
  let transfers = 0;
  const transfer = new ViewTransfer({
    ...commonOptions({ clock, log }),
    dnsClient: answersSerial,
    transfers: {
      async fetchZone({ haveSerial }) {
        const serial = serials[transfers++] ?? 8;
        const soa = { mname: "ns", rname: "h", serial, refresh: 1, retry: 1, expire: 1, minimum: 1, ttl: 1 };
        return { kind: serial === haveSerial ? "current" : "whole", soa, sets: [], server: peerServer };
      },
    },
  });
  transfer.setKey(fleetKey());
  const check = async (notified?: number) => {
    if (notified !== undefined) transfer.expectSerial(notified);
    await simulation.complete(
      transfer.check({ servers: [peerServer], signal: new AbortController().signal }),
    );
    return { serial: transfer.view.serial, transfers };
  };
  assert.deepEqual(await check(), { serial: 7, transfers: 1 });
  assert.deepEqual(await check(8), { serial: 8, transfers: 4 });
  assert.deepEqual(await check(8), { serial: 8, transfers: 4 });
  // A serial that no replica serves is tried in one check only.
  assert.deepEqual(await check(9), { serial: 8, transfers: 12 });
  assert.deepEqual(await check(), { serial: 8, transfers: 12 });
  // For one polling interval, each NOTIFY then costs one transfer.
  assert.deepEqual(await check(10), { serial: 8, transfers: 13 });
  await simulation.run({ untilMs: simulation.nowMs + periodMs });
  // A replica that has only a part of the changes does not end the search.
  [serials[13], serials[14]] = [9, 10];
  assert.deepEqual(await check(10), { serial: 9, transfers: 14 });
  assert.deepEqual(await check(), { serial: 10, transfers: 15 });
});

const noRecords = { records: [], authority: [], additional: [] };
for (const [rcode, verdict] of [
  ["SERVFAIL", { state: "refused", rcode: "SERVFAIL" }],
  ["NXDOMAIN", { state: "answered", outcome: "nxdomain", authoritative: true, ...noRecords }],
] as const)
  test(`a peer that returns ${rcode} authenticates, even if its unsigned response arrives first`, async () => {
    const simulation = new Simulation({ seed: 1 });
    const { clock, log } = simulation.node({ name: "eu", addresses: ["10.0.0.1"] }).runtime;
    const transfer = new ViewTransfer({
      ...commonOptions({ clock, log }),
      dnsClient: {
        async query({ key }) {
          await clock.sleep(key === undefined ? 10 : 30);
          return { ...verdict, server: peerServer };
        },
      },
      transfers: { fetchZone: () => assert.fail("there is no serial to transfer") },
    });
    transfer.setKey(fleetKey());
    await simulation.complete(
      transfer.check({ servers: [peerServer], signal: new AbortController().signal }),
    );
    assert.deepEqual([transfer.isAuthenticated, transfer.authentication], [true, "authenticated"]);
  });

test("a slow transfer times out after one polling interval, and the peer is polled per host", async () => {
  const simulation = new Simulation({ seed: 1 });
  const { clock, log } = simulation.node({ name: "eu", addresses: ["10.0.0.1"] }).runtime;
  let transfers = 0;
  const options: ViewTransferOptions = {
    ...commonOptions({ clock, log }),
    dnsClient: answersSerial,
    transfers: {
      fetchZone: ({ signal, onStart }) =>
        new Promise((_, reject) => {
          transfers += 1;
          onStart?.();
          signal!.addEventListener("abort", () => reject(signal!.reason as Error));
        }),
    },
  };
  const transfer = new ViewTransfer(options);
  transfer.setKey(fleetKey());
  const startMs = clock.monotonicMs();
  const question = { servers: [peerServer], signal: new AbortController().signal };
  const check = await simulation.complete(transfer.check(question));
  assert.deepEqual(
    [check.kind, check.kind === "not transferable" && check.isAuthenticated],
    ["not transferable", true],
  );
  assert.deepEqual([clock.monotonicMs() - startMs, transfers], [periodMs, 1]);

  const ending = new AbortController();
  const aborted = new ViewTransfer(options);
  aborted.setKey(fleetKey());
  const asked = aborted.check({ servers: [peerServer], signal: ending.signal });
  clock.after(1_000, () => ending.abort(new Error("the peer is not asked any more")));
  await assert.rejects(simulation.complete(asked), /not asked any more/);
});

test("while TCP is blocked, changes do not wait for the transfer, and transfers resume when it opens", async () => {
  const host = `app.${zoneName}`;
  const { simulation, session, advance, seen } = openPeerHarness([host], { key: fleetKey() });
  const node = simulation.node({ name: "us", addresses: [peerServer.address] });
  const peer = new PeerReplica(node, { key: fleetKey() });
  let isBlocked = true;
  const { runtime } = node;
  const serveStreams = runtime.network.serveStreams.bind(runtime.network);
  runtime.network.serveStreams = (options) =>
    serveStreams({
      ...options,
      onConnection: (connection) =>
        isBlocked
          ? { onOctets() {}, onEnd() {}, onDrain() {}, onClose() {} }
          : options.onConnection(connection),
    });
  await simulation.complete(serveDns(runtime, { authority: peer.authority, listen: [peerServer] }));
  session.setServers([peerServer]);
  await advance(5_000);
  assert.match(session.transferFailure ?? "", /^TCP 10\.0\.0\.2:53: /);

  for (const address of ["192.0.2.1", "192.0.2.2", "192.0.2.3"]) {
    peer.publish(new Map([[host, [address]]]));
    session.handleNotify({ isAuthenticated: true });
    await advance(200);
    assert.equal(seen(host), `fresh ${address}`);
  }

  isBlocked = false;
  await advance(periodMs);
  assert.deepEqual([session.transferFailure, session.contact.mode], [undefined, "copy"]);
  assert.equal(seen(host), "fresh 192.0.2.3");
});

test("a signed response that arrives after the key was removed does not authenticate the peer", async () => {
  const simulation = new Simulation({ seed: 1 });
  const { clock, log } = simulation.node({ name: "eu", addresses: ["10.0.0.1"] }).runtime;
  const transfer = new ViewTransfer({
    ...commonOptions({ clock, log }),
    dnsClient: answersSerial,
    transfers: { fetchZone: () => assert.fail("nothing may be transferred without the key") },
  });
  transfer.setKey(fleetKey());
  const checked = transfer.check({ servers: [peerServer], signal: new AbortController().signal });
  transfer.setKey(undefined);
  assert.equal((await simulation.complete(checked)).kind, "not transferable");
  assert.equal(transfer.isAuthenticated, false);
});

test("a notified serial needs no SOA query within a second of the last, unless its transfer fails", async () => {
  const simulation = new Simulation({ seed: 1 });
  const { clock, log } = simulation.node({ name: "eu", addresses: ["10.0.0.1"] }).runtime;
  const requests: string[] = [];
  let [serial, isRefused] = [6, false];
  const transfer = new ViewTransfer({
    ...commonOptions({ clock, log }),
    dnsClient: {
      query(question) {
        if (question.key !== undefined) requests.push("SOA");
        return answersSerial.query(question);
      },
    },
    transfers: {
      async fetchZone() {
        requests.push("transfer");
        if (isRefused) return { kind: "refused", rcode: "REFUSED", server: peerServer };
        const soa = { mname: "ns", rname: "h", serial, refresh: 1, retry: 1, expire: 1, minimum: 1, ttl: 1 };
        return { kind: "whole", soa, sets: [], server: peerServer };
      },
    },
  });
  transfer.setKey(fleetKey());
  const change = async (server = peerServer) => {
    transfer.expectSerial(++serial);
    await simulation.complete(transfer.check({ servers: [server], signal: new AbortController().signal }));
    assert.equal(transfer.view.serial, isRefused ? serial - 1 : serial);
    return requests.splice(0).join();
  };
  assert.equal(await change(), "SOA,transfer");
  assert.equal(await change(), "transfer");
  await simulation.run({ untilMs: simulation.nowMs + 1_000 });
  assert.equal(await change(), "SOA,transfer");
  assert.equal(await change({ address: "10.0.0.3", port: 53 }), "SOA,transfer");
  isRefused = true;
  assert.equal(await change(), "transfer,SOA");
  assert.match(transfer.failure!, /REFUSED/);
});
