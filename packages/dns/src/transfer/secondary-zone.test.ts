import assert from "node:assert/strict";
import test from "node:test";
import type { Clock, TcpConnection } from "@meridian/runtime";
import { Simulation } from "@meridian/runtime/sim";
import { DnsClient } from "../client/dns-client.ts";
import { FrameReader, toFrame } from "../message/frame-reader.ts";
import { composeMessage, parseMessage, type Message, type MessageRecord } from "../message/message.ts";
import { Authority } from "../server/authority.ts";
import {
  at,
  key,
  largeName,
  lines,
  longKey,
  makeZone,
  memoryOf,
  primaryNode,
  put,
  serveZone,
  setup,
} from "../testdata/secondary-fixture.ts";
import { WorkSlices } from "../zone/work-slices.ts";
import type { ZoneDelta } from "../zone/wire-record.ts";
import { parseZoneFile } from "../zone/zone-file.ts";
import { SecondaryZone } from "./secondary-zone.ts";
import { ZoneTransferClient } from "./zone-transfer-client.ts";

test("a zone is transferred and then refreshed at the SOA interval, with jitter", async () => {
  for (const seed of [1, 2, 3]) {
    const { sim, open } = setup(seed);
    const zone = makeZone();
    await primaryNode(sim, 2, zone);
    const secondary = await open([at(2)]);
    assert.equal(secondary.zone.ready, false);
    await sim.run({ until: () => secondary.zone.ready, untilMs: 5_000 });
    assert.deepEqual(lines(secondary.zone), lines(zone));
    const start = sim.nowMs;
    put(zone, "new.p.test", ["192.0.2.9"]);
    await sim.run({ until: () => secondary.zone.serial === zone.serial, untilMs: start + 70_000 });
    assert.deepEqual(lines(secondary.zone), lines(zone));
    const tookMs = sim.nowMs - start;
    assert.ok(tookMs > 44_000 && tookMs < 61_000, `${tookMs}`);
  }
});

test("NOTIFY is accepted only from primaries and triggers at most one refresh per second", async () => {
  const { sim, open } = setup();
  const zone = makeZone();
  await primaryNode(sim, 2, zone);
  const secondary = await open([at(2)]);
  await sim.run({ until: () => secondary.zone.ready, untilMs: 5_000 });
  assert.equal(secondary.takeNotify({ from: at(3) }), false);
  const before = secondary.state.checks;
  const start = sim.nowMs;
  for (let ms = 0; ms < 5_000; ms += 10)
    sim.schedule(start + ms, () => void secondary.takeNotify({ from: at(2) }));
  put(zone, "new.p.test", ["192.0.2.9"]);
  await sim.run({ until: () => secondary.zone.serial === zone.serial, untilMs: start + 1_500 });
  assert.equal(secondary.zone.serial, zone.serial);
  await sim.run({ untilMs: start + 7_000 });
  const checks = secondary.state.checks - before;
  assert.ok(checks >= 5 && checks <= 6, `${checks}`);
});

test("NOTIFY from a primary with a key is matched by key, not by address", async () => {
  const { open } = setup();
  const secondary = await open([{ ...at(2), key }]);
  assert.equal(secondary.takeNotify({ from: at(2) }), false);
  assert.equal(secondary.takeNotify({ from: at(2), key: "other" }), false);
  assert.equal(secondary.takeNotify({ from: at(9), key: "k" }), true);
});

test("a zone expires exactly at its expire time and recovers when the primary returns", async () => {
  const { sim, open } = setup();
  const zone = makeZone();
  const node = await primaryNode(sim, 2, zone);
  const secondary = await open([at(2)]);
  await sim.run({ until: () => secondary.zone.ready, untilMs: 5_000 });
  const start = sim.nowMs;
  node.crash();
  await sim.run({ untilMs: start + 299_000 });
  assert.equal(secondary.state.at, "current");
  assert.ok(secondary.zone.ready && secondary.state.problem !== undefined);
  await sim.run({ until: () => !secondary.zone.ready, untilMs: start + 370_000 });
  assert.equal(secondary.state.at, "expired");
  node.restart();
  const older = makeZone(3);
  await sim.complete(serveZone(node, 2, older));
  await sim.run({ until: () => secondary.zone.ready, untilMs: sim.nowMs + 60_000 });
  assert.equal(secondary.zone.serial, 3, "an expired zone accepts an older serial");
});

test("the next primary is tried if one is unreachable or has an older serial", async () => {
  const { sim, open } = setup();
  const zone = makeZone(20);
  await primaryNode(sim, 2, makeZone(5));
  await primaryNode(sim, 3, zone);
  const secondary = await open([at(9), at(3), at(2)]);
  await sim.run({ until: () => secondary.zone.ready, untilMs: 60_000 });
  assert.equal(secondary.zone.serial, 20);
  const before = secondary.state.checks;
  assert.equal(secondary.takeNotify({ from: at(2) }), true);
  await sim.run({
    until: () => secondary.state.checks > before && secondary.state.problem === undefined,
    untilMs: 120_000,
  });
  assert.equal(secondary.zone.serial, 20, "a primary with an older serial changes nothing");
});

test("new primaries take over at once, and do not change the served version or its expire time", async () => {
  const { sim, open } = setup();
  const zone = makeZone();
  const first = await primaryNode(sim, 2, zone);
  const second = await primaryNode(sim, 3, makeZone(11));
  const secondary = await open([at(2)]);
  await sim.run({ untilMs: 1_000 });
  first.pause();
  secondary.refresh();
  await sim.run({ untilMs: 1_100 });
  secondary.reconfigure({ primaries: [at(3)] });
  assert.deepEqual([secondary.takeNotify({ from: at(2) }), secondary.zone.ready], [false, true]);
  await sim.run({ untilMs: 2_000 });
  assert.equal(secondary.zone.serial, 11);
  second.crash();
  await sim.run({ untilMs: 200_000 });
  secondary.reconfigure({ primaries: [at(9)] });
  await sim.run({ untilMs: 300_000 });
  assert.equal(secondary.state.at, "current");
  await sim.run({ untilMs: 302_000 });
  assert.equal(secondary.state.at, "expired");
  assert.throws(() => secondary.reconfigure({ primaries: [] }), { code: "BadZone" });
});

for (const serial of [5, 10, 12])
  test(`a zone is transferred in full from primaries that replace all others, with serial ${serial}`, async (t) => {
    const { sim, open } = setup();
    await primaryNode(sim, 2, makeZone(10));
    await primaryNode(sim, 3, makeZone(serial));
    const secondary = await open([at(2)]);
    await sim.run({ untilMs: 1_000 });
    const fetches = t.mock.method(ZoneTransferClient.prototype, "fetchRecords");
    secondary.reconfigure({ primaries: [at(3)] });
    await sim.run({ untilMs: 2_000 });
    secondary.reconfigure({ primaries: [at(3), at(4)] });
    await sim.run({ untilMs: 3_000 });
    const fromSerials = fetches.mock.calls.map((call) => call.arguments[0].haveSerial);
    assert.deepEqual([fromSerials, secondary.zone.serial], [[undefined], serial]);
  });

type Script = (connection: TcpConnection, question: Message) => Promise<void>;

/** Starts a primary that reports serial 11 over UDP and runs `script` for TCP requests. */
async function scriptedPrimary(sim: Simulation, octet: number, script: Script): Promise<void> {
  const { network } = sim.node({ name: `liar${octet}`, addresses: [at(octet).address] }).runtime;
  await network.serveUdp({
    ...at(octet),
    // oxlint-disable-next-line max-params -- the shape of AnswerDatagram
    answer: (input, offset, length, _client, output) => {
      const { id, questions } = parseMessage(input.slice(offset, offset + length));
      const reply = composeMessage({
        id,
        questions,
        response: true,
        authoritative: true,
        answers: [record("SOA11")],
      });
      output.set(reply);
      return reply.length;
    },
  });
  await network.listenTcp({
    ...at(octet),
    onConnection: (connection) =>
      void (async () => {
        const frames = new FrameReader();
        for await (const chunk of connection.received)
          for (const frame of frames.read(chunk))
            if (typeof frame !== "string") await script(connection, parseMessage(frame));
      })().catch(() => {}),
  });
}

function record(word: string): MessageRecord {
  const serial = /^SOA(\d+)$/.exec(word)?.[1];
  const [name, type, data] =
    serial === undefined ? word.split(" ") : ["p.test", "SOA", `ns. h. ${serial} 60 10 300 30`];
  return { name: name!, type: type!, class: 1, ttl: 60, data: data! };
}

const reply = (question: Message, words: readonly string[], more: Partial<Message> = {}): Uint8Array =>
  toFrame(
    composeMessage({
      id: question.id,
      response: true,
      authoritative: true,
      questions: question.questions,
      answers: words.map(record),
      ...more,
    }),
  );
const whole = ["SOA11", "p.test NS ns.p.test.", "evil.p.test A 192.0.2.66", "SOA11"];

const badTransfers: readonly [string, Script][] = [
  ["an early close", async (c, q) => (await c.write(reply(q, whole.slice(0, 3))), c.end())],
  ["a connection reset", async (c, q) => (await c.write(reply(q, whole.slice(0, 3))), c.destroy())],
  ["a stalled connection", async (c, q) => c.write(reply(q, whole.slice(0, 3)))],
  ["another id", async (c, q) => c.write(reply(q, whole, { id: q.id ^ 1 }))],
  ["QR=0", async (c, q) => c.write(reply(q, whole, { response: false }))],
  ["truncation", async (c, q) => c.write(reply(q, whole, { truncated: true }))],
  ["REFUSED with data", async (c, q) => c.write(reply(q, whole, { rcode: 5 }))],
  ["NOTAUTH", async (c, q) => c.write(reply(q, [], { rcode: 9 }))],
  ["an SOA that changes", async (c, q) => c.write(reply(q, [...whole.slice(0, 3), "SOA12"]))],
  ["no name server", async (c, q) => c.write(reply(q, ["SOA11", "evil.p.test A 192.0.2.66", "SOA11"]))],
  [
    "a CNAME beside data",
    async (c, q) =>
      c.write(
        reply(q, ["SOA11", "p.test NS ns.p.test.", "e.p.test A 192.0.2.66", "e.p.test CNAME x.", "SOA11"]),
      ),
  ],
  [
    "deltas that do not apply",
    async (c, q) =>
      c.write(
        reply(q, ["SOA11", "SOA10", "nx.p.test A 192.0.2.1", "SOA11", "evil.p.test A 192.0.2.66", "SOA11"]),
      ),
  ],
  ["garbage", async (c) => c.write(toFrame(new Uint8Array(40).fill(0xff)))],
  ["a frame that is too short", async (c) => c.write(Uint8Array.of(0, 1, 0))],
  [
    "endless records",
    async (c, q) => {
      await c.write(reply(q, whole.slice(0, 3)));
      for (;;)
        await c.write(
          reply(
            q,
            Array.from({ length: 50 }, () => "evil.p.test A 192.0.2.66"),
            { questions: [] },
          ),
        );
    },
  ],
];
for (const [name, script] of badTransfers) {
  test(`a transfer with ${name} changes nothing, and the next primary is tried`, async () => {
    const { sim, open } = setup();
    const zone = makeZone(10);
    await primaryNode(sim, 2, zone);
    await scriptedPrimary(sim, 3, script);
    const secondary = await open([at(2), at(3)], { bounds: { refreshMin: 100_000 } });
    await sim.run({ until: () => secondary.zone.ready, untilMs: 5_000 });
    const before = lines(secondary.zone);
    secondary.takeNotify({ from: at(3) });
    const { checks } = secondary.state;
    await sim.run({
      until: () => secondary.state.checks > checks && secondary.state.problem === undefined,
      untilMs: 10_000,
    });
    await sim.run({ untilMs: sim.nowMs + 60_000 });
    assert.deepEqual(lines(secondary.zone), before);
    assert.ok(secondary.zone.ready);
    assert.equal(secondary.state.problem, undefined, "the valid primary confirmed the serial");
    put(zone, "after.p.test", ["192.0.2.9"]);
    secondary.takeNotify({ from: at(2) });
    await sim.run({ until: () => secondary.zone.serial === zone.serial, untilMs: sim.nowMs + 60_000 });
    assert.deepEqual(lines(secondary.zone), lines(zone));
  });
}

test("out-of-zone records are ignored", async () => {
  const { sim, open } = setup();
  await scriptedPrimary(sim, 3, async (c, q) =>
    c.write(reply(q, [...whole.slice(0, 3), "www.other.test A 192.0.2.66", "test A 192.0.2.66", "SOA11"])),
  );
  const secondary = await open([at(3)]);
  await sim.run({ until: () => secondary.zone.ready, untilMs: 5_000 });
  assert.deepEqual(
    [...secondary.zone.recordSets()].map((set) => set.name),
    ["p.test", "p.test", "evil.p.test"],
  );
});

test("an unsigned transfer is rejected if the primary has a key", async () => {
  const { sim, open } = setup();
  await scriptedPrimary(sim, 3, async (c, q) => c.write(reply(q, whole)));
  const secondary = await open([{ ...at(3), key }]);
  await sim.run({ untilMs: 30_000 });
  assert.equal(secondary.state.at, "empty");
  assert.match(secondary.state.problem ?? "", /unsigned/);
});

for (const signedBy of [key, longKey])
  test(`a transfer is signed and verified with ${signedBy.algorithm}`, async () => {
    const { sim, open } = setup();
    const zone = makeZone();
    for (let index = 0; index < 400; index++) put(zone, `n${index}.p.test`, ["192.0.2.1"]);
    await primaryNode(sim, 2, zone);
    const secondary = await open([{ ...at(2), key: signedBy }]);
    await sim.run({ until: () => secondary.zone.ready, untilMs: 10_000 });
    assert.deepEqual(lines(secondary.zone), lines(zone));
  });

test("DNSSEC records are transferred even if the apex is not signed", async () => {
  const { sim, open } = setup();
  const sets = [...whole.slice(0, 3), "SOA11"].map(record);
  const alias = { name: "c.p.test", class: 1, ttl: 60 };
  const signed: MessageRecord[] = [
    { ...alias, type: "CNAME", data: "www.p.test." },
    { ...alias, type: "NSEC", data: "www.p.test. CNAME RRSIG NSEC" },
  ];
  const answers = [...sets.slice(0, 3), ...signed, sets[3]!];
  await scriptedPrimary(sim, 3, async (c, q) => c.write(reply(q, [], { answers })));
  const secondary = await open([at(3)]);
  await sim.run({ until: () => secondary.zone.ready, untilMs: 5_000 });
  assert.equal(secondary.zone.presigned, false);
  assert.deepEqual(
    secondary.zone.recordSetsOf("c.p.test").map(({ type }) => type),
    ["CNAME", "NSEC"],
  );
});

test("without copyFolder, an idle zone sets no extra timers", async () => {
  const { sim, node } = setup();
  await primaryNode(sim, 2, makeZone());
  let timers = 0;
  const { clock } = node.runtime;
  const counted: Clock = {
    now: () => clock.now(),
    monotonicMs: () => clock.monotonicMs(),
    sleep: (ms, signal) => clock.sleep(ms, signal),
    after: (ms, callback) => {
      timers++;
      return clock.after(ms, callback);
    },
  };
  const runtime = { ...node.runtime, clock: counted };
  const [client, transfers] = [new DnsClient(node.runtime), new ZoneTransferClient(node.runtime)];
  const secondary = await SecondaryZone.open(runtime, {
    origin: "p.test",
    primaries: [at(2)],
    client,
    transfers,
  });
  await sim.run({ until: () => secondary.zone.ready, untilMs: 5_000 });
  timers = 0;
  const { checks } = secondary.state;
  await sim.run({ untilMs: sim.nowMs + 600_000 });
  const made = secondary.state.checks - checks;
  assert.ok(made >= 9, `${made} checks`);
  // Each refresh sets one refresh timer and one expire timer.
  assert.ok(timers <= 2 * made + 2, `${timers} timers for ${made} checks`);
});

test("adopting a very different zone swaps its memory and notifies observers and threads", async () => {
  const { sim, open } = setup();
  const zone = makeZone();
  await primaryNode(sim, 2, zone);
  const secondary = await open([at(2)]);
  await sim.run({ until: () => secondary.zone.ready, untilMs: 5_000 });
  const authority = new Authority(sim.node({ name: "other", addresses: ["10.0.0.77"] }).runtime);
  authority.setZone(secondary.zone);
  const deltas: ZoneDelta[] = [];
  using _listening = secondary.zone.observe((delta) => void deltas.push(delta));
  let shared = 0;
  authority.onShareChanged = () => {
    shared++;
  };
  const large = parseZoneFile(
    `$ORIGIN p.test.\n@ 60 SOA ns host 7 60 10 300 30\n@ 60 NS ns2\n${Array.from({ length: 5_000 }, (_, index) => `n${index} 60 A 192.0.2.1`).join("\n")}\n`,
    { hashSeed: authority.hashSeed },
  ).zone!;
  const expected = lines(large);
  await secondary.zone.adopt(
    large,
    new WorkSlices(sim.node({ name: "c", addresses: ["10.0.0.78"] }).runtime.clock),
  );
  assert.deepEqual(lines(secondary.zone), expected);
  assert.equal(shared, 1, "threads are notified of the new memory");
  assert.deepEqual(
    deltas.map(({ fromSerial, toSerial, isAnew, removed, added }) => ({
      fromSerial,
      toSerial,
      isAnew,
      records: [removed.length, added.length],
    })),
    [{ fromSerial: 10, toSerial: 7, isAnew: true, records: [1, 1] }],
  );
  put(secondary.zone, "n1.p.test", ["192.0.2.99"]);
  assert.deepEqual(deltas.at(-1)?.added.length, 2, "observers still get later deltas");
});

for (const [primaryState, kind] of [
  ["has responded", "whole"],
  ["is frozen", "unreachable"],
] as const)
  test(`after a stall of the client, a transfer from a primary that ${primaryState} is ${kind}`, async () => {
    const { sim, node } = setup();
    const primary = await primaryNode(sim, 2, makeZone());
    if (primaryState === "is frozen") primary.pause();
    const transfers = new ZoneTransferClient(node.runtime, { idleMs: 1_000 });
    const transfer = transfers.fetchZone({ zone: "p.test", primaries: [at(2)] });
    await sim.run({ untilMs: sim.nowMs + 0.01 });
    node.pause();
    await sim.run({ untilMs: 3_000 });
    node.resume();
    assert.equal((await sim.complete(transfer)).kind, kind);
    assert.ok(sim.nowMs <= 4_100, `${sim.nowMs}`);
  });

/** Starts an IXFR that adds 100 names. Every step uses up a time slice, after which `onPause` is called. */
async function slicedIxfr(suffix: string, onPause?: (secondary: SecondaryZone) => void) {
  const { sim, node } = setup();
  const zone = makeZone();
  for (let index = 0; index < 400; index++) put(zone, largeName(index), ["192.0.2.1"]);
  await primaryNode(sim, 2, zone);
  const { clock } = node.runtime;
  const [client, transfers] = [new DnsClient(node.runtime), new ZoneTransferClient(node.runtime)];
  const { counters } = transfers;
  let busyMs = 0;
  const isApplying = (): boolean => counters.incremental === 1 && counters.whole === 1;
  const slow: Clock = {
    now: () => clock.now(),
    monotonicMs: () => clock.monotonicMs() + (busyMs += isApplying() ? 6 : 0),
    after: (ms, callback) => clock.after(ms, callback),
    sleep: (ms, signal) => clock.sleep(ms, signal).then(() => onPause?.(secondary)),
  };
  const memory = memoryOf(1);
  const options = { origin: "p.test", primaries: [at(2)], client, transfers, memory };
  const secondary = await SecondaryZone.open({ ...node.runtime, clock: slow }, options);
  await sim.run({ until: () => secondary.zone.ready, untilMs: 5_000 });
  const before = lines(zone);
  const names = Array.from({ length: 100 }, (_, index) => `n${index}.${suffix}`);
  zone.replace(new Map(names.map((name) => [name, [{ name, type: "A", ttl: 60, data: ["192.0.2.2"] }]])));
  secondary.refresh();
  await sim.run({ untilMs: sim.nowMs + 5_000 });
  return { before, after: lines(zone), served: lines(secondary.zone), counters, memory };
}

test("an IXFR is prepared in time slices and applied atomically", async () => {
  const seen: string[] = [];
  const { served, after, counters } = await slicedIxfr("p.test", ({ zone }) =>
    seen.push(`${zone.serial} ${zone.nameCount}`),
  );
  assert.ok(seen.length >= 400, `${seen.length} pauses`);
  assert.deepEqual([[...new Set(seen)], served, counters.whole], [["410 403"], after, 1]);
});

test("closing a zone abandons the IXFR that is being prepared", async () => {
  let pauses = 0;
  const { served, before, memory } = await slicedIxfr("p.test", (secondary) => {
    if (++pauses === 250) void secondary[Symbol.asyncDispose]();
  });
  assert.deepEqual([pauses, served, memory.usedBytes], [250, before, 0]);
});

test("an IXFR falls back to AXFR if the zone changes while it is being prepared", async () => {
  let pauses = 0;
  const { served, after, counters } = await slicedIxfr("p.test", ({ zone }) => {
    if (++pauses === 250) put(zone, "local.p.test", ["192.0.2.3"]);
  });
  assert.deepEqual([served, counters.whole], [after, 2]);
});

test("an IXFR that fits with short owner names falls back to AXFR with long ones", async () => {
  const { served, after, counters } = await slicedIxfr(`${"a.".repeat(110)}p.test`);
  assert.deepEqual([served, counters.whole], [after, 2]);
});
