import assert from "node:assert/strict";
import test from "node:test";
import { ReusedClient } from "@meridian/runtime";
import { Simulation } from "@meridian/runtime/sim";
import { caseZoneText, concat, hex, loadZone, question } from "../testdata/case-zone.ts";
import { Authority } from "./authority.ts";
import { QueryLogRing } from "./query-log-ring.ts";
import { QueryLog, type QueryLogOptions } from "./query-log.ts";

interface Fixture {
  readonly sim: Simulation;
  readonly log: QueryLog;
  readonly lines: string[];
  readonly ask: (message: Uint8Array, times?: number) => void;
}

function start(options: Partial<QueryLogOptions> = {}): Fixture {
  const sim = new Simulation({ seed: 5 });
  const { runtime } = sim.node({ name: "server", addresses: ["10.0.0.2"] });
  const authority = new Authority(runtime);
  authority.setZone(loadZone(caseZoneText));
  const lines: string[] = [];
  const write = async (text: string): Promise<void> => {
    lines.push(...text.trimEnd().split("\n"));
  };
  const log = new QueryLog(runtime, { write, ...options });
  const answer = log.noting(authority.answer);
  const client = new ReusedClient("udp", { address: "192.0.2.7", port: 4321 });
  const output = new Uint8Array(65_535);
  const ask = (message: Uint8Array, times = 1): void => {
    for (let index = 0; index < times; index++) answer(message, 0, message.length, client, output);
  };
  return { sim, log, lines, ask };
}

test("logs the client, question and result of a query", async () => {
  const { sim, lines, ask } = start();
  ask(question("www.p.test", "A"));
  ask(question("nx.p.test", "TYPE65280"));
  ask(question("www.p.test", "A", { response: true }));
  await sim.run({ untilMs: 500 });
  const entries = lines.map((line) => JSON.parse(line) as Record<string, unknown>);
  assert.deepEqual(
    entries.map(({ name, type, rcode, flags }) => [name, type, rcode, (flags as string[]).includes("aa")]),
    [
      ["www.p.test.", "A", "NOERROR", true],
      ["nx.p.test.", "TYPE65280", "NXDOMAIN", true],
      ["www.p.test.", "A", "SILENCE", false],
    ],
  );
  assert.equal(entries[0]!["client"], "192.0.2.7");
  assert.equal(entries[0]!["port"], 4321);
  assert.equal(entries[0]!["transport"], "udp");
  assert.match(String(entries[0]!["time"]), /^\d{4}-\d\d-\d\dT/);
});

test("logs the extended rcode", async () => {
  const { sim, lines, ask } = start();
  for (const version of [0, 1]) {
    const message = question("www.p.test", "A");
    message[11] = 1;
    ask(concat(message, hex("00 0029 04d0 00"), Uint8Array.of(version, 0, 0, 0, 0)));
  }
  await sim.run({ untilMs: 500 });
  assert.deepEqual(
    lines.map((line) => (JSON.parse(line) as { rcode: string }).rcode),
    ["NOERROR", "BADVERS"],
  );
});

test("the text format writes one space-separated line", async () => {
  const { sim, lines, ask } = start({ format: "text" });
  ask(question("www.p.test", "A"));
  await sim.run({ untilMs: 500 });
  assert.match(lines[0]!, /^\S+Z udp 192\.0\.2\.7#4321 QUERY www\.p\.test\. IN A NOERROR aa\S* \d+$/);
});

test("a rate of one in ten logs every tenth", async () => {
  const { sim, lines, ask } = start({ rate: 0.1 });
  ask(question("www.p.test", "A"), 100);
  await sim.run({ untilMs: 500 });
  assert.equal(lines.length, 10);
});

test("logs messages that have no complete question", async () => {
  const { sim, lines, ask } = start();
  ask(hex("0001 0000 0001 0000 0000 0000 c00c 0001 0001"));
  ask(hex("0001 0000 0001 0000 0000 0000 3f"));
  ask(hex("0001 0000 0000 0000 0000 0000"));
  ask(concat(hex("0001 0000 0001 0000 0000 0000"), new Uint8Array(400).fill(1)));
  ask(hex("00"));
  await sim.run({ untilMs: 500 });
  assert.deepEqual(
    lines.map((line) => (JSON.parse(line) as { name: string }).name),
    ["-", "-", "-", "-"],
  );
});

test("never logs a client subnet or cookie", async () => {
  const { sim, lines, ask } = start();
  const message = question("www.p.test", "A");
  // OPT with a subnet of 198.51.100.0/24 and a cookie.
  const options = hex("0008 0007 0001 18 00 c6 33 64  000a 0008 6162636465666768");
  const opt = concat(hex("00 0029 04d0 00000000"), Uint8Array.of(0, options.length), options);
  message[11] = 1;
  ask(concat(message, opt));
  await sim.run({ untilMs: 500 });
  assert.equal(lines.length, 1);
  assert.doesNotMatch(lines[0]!, /198\.51|abcdefgh|6162/);
});

test("a stalled sink does not block queries, and overflowing entries are counted as lost", async () => {
  let taken = 0;
  const { sim, log, ask } = start({
    write: (text) => {
      taken += text.trimEnd().split("\n").length;
      return new Promise(() => {});
    },
  });
  ask(question("www.p.test", "A"));
  await sim.run({ untilMs: 500 });
  ask(question("www.p.test", "A"), 5_000);
  await sim.run({ untilMs: 5_000 });
  assert.equal(taken, 1);
  assert.equal(log.counters.lost, 5_000 - 4_096);
});

test("a failed write loses only its own lines", async () => {
  let fails = true;
  const lines: string[] = [];
  const { sim, log, ask } = start({
    write: async (text) => {
      if (fails) throw new Error("the disk is full");
      lines.push(text);
    },
  });
  ask(question("www.p.test", "A"), 3);
  await sim.run({ untilMs: 500 });
  fails = false;
  ask(question("www.p.test", "A"));
  await sim.complete(Promise.resolve(log[Symbol.asyncDispose]()));
  assert.equal(lines.length, 1);
  assert.deepEqual(log.counters, { written: 1, lost: 3 });
});

test("another thread can write to a ring through its shared memory", () => {
  const ring = QueryLogRing.create({ every: 1 });
  const other = new QueryLogRing(ring.shared);
  const answer = other.noting(() => -1, { nowMs: () => 1_000 });
  const client = new ReusedClient("tls", { address: "2001:db8::1", port: 9 });
  const message = question("www.p.test", "A");
  answer(message, 0, message.length, client, new Uint8Array(512));
  const entry = ring.take();
  assert.deepEqual(
    [entry?.timeMs, entry?.transport, entry?.client.length, entry?.port, entry?.answerOctets],
    [1_000, "tls", 16, 9, -1],
  );
  assert.equal(ring.take(), undefined);
  const passing = other.noting(() => -1, { nowMs: () => 1_000, passesOn: true });
  passing(message, 0, message.length, client, new Uint8Array(512));
  assert.equal(ring.take(), undefined, "a deferred query is logged by the thread that answers it");
});
