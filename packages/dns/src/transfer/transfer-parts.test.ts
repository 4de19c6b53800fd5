import assert from "node:assert/strict";
import test from "node:test";
import { finish } from "@meridian/runtime/internal";
import { nameFromText } from "../name/name.ts";
import { rdataFromText } from "../message/rdata.ts";
import type { WireRecord, ZoneDelta } from "../zone/wire-record.ts";
import { parseZoneFile } from "../zone/zone-file.ts";
import type { Zone } from "../zone/zone.ts";
import { refreshTimes } from "./refresh-times.ts";
import { TransferPolicy, type AccessRule } from "./transfer-policy.ts";
import { TransferSlots } from "./transfer-slots.ts";
import { applyDeltas, toRecordSets } from "./transferred-sets.ts";
import { condenseDeltas, ZoneJournal } from "./zone-journal.ts";

const soa = (serial: number): WireRecord => ({
  owner: nameFromText("p.test"),
  type: 6,
  ttl: 60,
  rdata: rdataFromText(6, `a. b. ${serial} 1 1 1 1`),
});
const a = (owner: string, data = "192.0.2.1", ttl = 60): WireRecord => ({
  owner: nameFromText(owner),
  type: 1,
  ttl,
  rdata: rdataFromText(1, data),
});
const ns = (owner: string, data: string): WireRecord => ({
  owner: nameFromText(owner),
  type: 2,
  ttl: 60,
  rdata: rdataFromText(2, data),
});
const step = (from: number, removed: readonly WireRecord[], added: readonly WireRecord[]): ZoneDelta => ({
  fromSerial: from,
  toSerial: from + 1,
  removed: [soa(from), ...removed],
  added: [soa(from + 1), ...added],
});

function journal(octetsMax: number): { journal: ZoneJournal; emit: (delta: ZoneDelta) => void } {
  let emit: (delta: ZoneDelta) => void = () => assert.fail("no listener is registered");
  const kept = new ZoneJournal(
    {
      observe(listener) {
        emit = listener;
        return { [Symbol.dispose]() {} };
      },
    },
    { octetsMax },
  );
  return { journal: kept, emit: (delta) => emit(delta) };
}

test("a journal returns the deltas since a serial, or undefined for an unknown serial", () => {
  const { journal: kept, emit } = journal(10_000);
  for (let serial = 1; serial < 5; serial++) emit(step(serial, [], [a(`n${serial}.p.test`)]));
  assert.deepEqual(
    finish(kept.since(3))?.map((delta) => delta.fromSerial),
    [3, 4],
  );
  assert.equal(finish(kept.since(0)), undefined);
  assert.equal(finish(kept.since(5)), undefined);
});

test("a journal returns records unchanged, up to the largest values of their fields", () => {
  const owner = nameFromText(`${"A.".repeat(126)}b`);
  const rdata = Uint8Array.from({ length: 65_535 }, (_, index) => index);
  const delta = step(
    1,
    [{ owner, type: 65_535, ttl: 2 ** 32 - 1, rdata }],
    [{ ...a("p.test"), rdata: new Uint8Array() }],
  );
  const { journal: kept, emit } = journal(100_000);
  emit(delta);
  assert.deepEqual(finish(kept.since(1)), [delta]);
});

test("a journal drops the oldest deltas at its size limit, and any delta that exceeds it", () => {
  const one = step(1, [], [a("n1.p.test")]);
  const { journal: kept, emit } = journal(1_000);
  for (let serial = 1; serial < 100; serial++) emit({ ...one, fromSerial: serial, toSerial: serial + 1 });
  assert.ok(kept.octets <= 1_000 && kept.octets > 500);
  assert.equal(finish(kept.since(1)), undefined);
  assert.ok(finish(kept.since(99)) !== undefined);
  emit({ ...step(100, [], []), added: Array.from({ length: 200 }, () => a("x.p.test")) });
  assert.equal(kept.octets, 0);
  assert.equal(finish(kept.since(99)), undefined);
});

test("a journal is cleared after a gap in the serials", () => {
  const { journal: kept, emit } = journal(10_000);
  emit(step(1, [], []));
  emit(step(7, [], []));
  assert.equal(finish(kept.since(1)), undefined);
  assert.equal(finish(kept.since(7))?.length, 1);
});

test("condensing deltas omits changes that cancel out", () => {
  const { removed, added, fromSerial, toSerial } = finish(
    condenseDeltas([
      step(1, [a("gone.p.test")], [a("x.p.test"), a("flap.p.test")]),
      step(2, [a("X.p.test")], [a("y.p.test"), a("gone.p.test", "192.0.2.9")]),
      step(3, [a("flap.p.test")], []),
    ]),
  );
  assert.deepEqual([fromSerial, toSerial], [1, 4]);
  assert.deepEqual(removed, [soa(1), a("gone.p.test")]);
  assert.deepEqual(added, [soa(4), a("y.p.test"), a("gone.p.test", "192.0.2.9")]);
});

const rules: readonly AccessRule[] = [
  { zone: "p.test", allow: [{}] },
  {
    zone: "a.p.test",
    allow: [{ key: "Peer-Key." }, { clients: "192.0.2.0/25" }, { clients: "2001:db8::/33" }],
  },
  { zone: "z.a.p.test", allow: [] },
  { zone: "both.test", allow: [{ key: "k", clients: "192.0.2.7" }] },
];
const accesses: readonly [string, string | undefined, string, boolean][] = [
  ["p.test", undefined, "203.0.113.1", true],
  ["x.P.test", undefined, "203.0.113.1", true],
  ["a.p.test", undefined, "203.0.113.1", false],
  ["a.p.test", "peer-key", "203.0.113.1", true],
  ["a.p.test", undefined, "192.0.2.127", true],
  ["a.p.test", undefined, "192.0.2.128", false],
  ["a.p.test", undefined, "::ffff:192.0.2.127", true],
  ["a.p.test", undefined, "2001:db8:7fff::1", true],
  ["a.p.test", undefined, "2001:db8:8000::1", false],
  ["b.a.p.test", "other", "192.0.2.1", true],
  ["z.a.p.test", "peer-key", "192.0.2.1", false],
  ["aa.p.test", undefined, "203.0.113.1", true],
  ["both.test", "k", "192.0.2.7", true],
  ["both.test", "k", "192.0.2.8", false],
  ["both.test", undefined, "192.0.2.7", false],
  ["test", "peer-key", "192.0.2.1", false],
  ["elsewhere", "peer-key", "127.0.0.1", false],
];
test("only the most specific access rule applies", () => {
  for (const order of [rules, [...rules].reverse()]) {
    const policy = new TransferPolicy(order);
    for (const [zone, key, address, expected] of accesses)
      assert.equal(
        policy.allows(nameFromText(zone), { key, address }),
        expected,
        `${zone} ${key} ${address}`,
      );
  }
  for (const clients of ["192.0.2.0/33", "192.0.2.0/", "x", "192.0.2.0/8/8", "2001:db8::/129", "1.2.3.4/-1"])
    assert.throws(
      () => new TransferPolicy([{ zone: ".", allow: [{ clients }] }]),
      { code: "BadRecord" },
      clients,
    );
});

test("transfers are limited to one per client and to a total maximum", async () => {
  const slots = new TransferSlots({ max: 2, waitingMax: 2 });
  const { signal } = new AbortController();
  const order: string[] = [];
  const first = await slots.acquire("a", signal);
  const waiting = slots.acquire("a", signal).then((release) => (order.push("a again"), release));
  const second = await slots.acquire("b", signal);
  const third = slots.acquire("c", signal).then((release) => (order.push("c"), release));
  assert.equal(await slots.acquire("d", signal), undefined, "the queue is full");
  second!();
  second!();
  (await third)!();
  assert.deepEqual(order, ["c"], "a waiter for a busy key does not block other keys");
  first!();
  (await waiting)!();
  assert.deepEqual(order, ["c", "a again"]);
});

test("an aborted waiter leaves the queue", async () => {
  const slots = new TransferSlots({ max: 1, waitingMax: 1 });
  const leaving = new AbortController();
  const first = await slots.acquire("a", new AbortController().signal);
  const waiting = slots.acquire("b", leaving.signal);
  leaving.abort(new Error("gone"));
  await assert.rejects(waiting, /gone/);
  const next = slots.acquire("c", new AbortController().signal);
  first!();
  assert.ok((await next) !== undefined);
});

test("SOA timers are clamped", () => {
  const times = (refresh: number, retry: number, expire: number): number[] =>
    Object.values(refreshTimes({ refresh, retry, expire })).map((ms) => ms / 1000);
  assert.deepEqual(times(3600, 600, 86_400), [3600, 600, 86_400]);
  assert.deepEqual(times(0, 0, 0), [5, 2, 7]);
  assert.deepEqual(times(2 ** 32 - 1, 2 ** 32 - 1, 2 ** 32 - 1), [2_419_200, 1_209_600, 14_515_200]);
});

function zoneAfter(deltas: readonly ZoneDelta[]): Zone {
  const zone = parseZoneFile(`$ORIGIN p.test.
@ 60 SOA a. b. 1 1 1 1 1
@ 60 NS a.
www 60 A 192.0.2.1
www 60 A 192.0.2.2
sub 60 NS NS1
`).zone!;
  finish(applyDeltas(zone, soa(deltas.at(-1)!.toSerial), deltas));
  return zone;
}

test("applyDeltas rejects deltas that would make the zone invalid", () => {
  const types = Array.from({ length: 256 }, (_, index) => ({ ...a("www.p.test"), type: 1_000 + index }));
  for (const [delta, message] of [
    [step(1, [ns("p.test", "a.")], []), /no NS records/],
    [step(1, [], [{ ...ns("www.p.test", "a."), type: 5 }]), /CNAME cannot coexist/],
    [step(1, [], types), /at most 256 record types/],
  ] as const)
    assert.throws(() => zoneAfter([delta]), { code: "BadTransfer", message });
});

test("applyDeltas edits owners in order and rejects deltas that do not match the zone", () => {
  const zone = zoneAfter([
    step(1, [a("WWW.p.test", "192.0.2.1")], [a("www.p.test", "192.0.2.3"), a("new.p.test")]),
    step(2, [a("new.p.test"), ns("sub.p.test", "ns1.P.test.")], []),
  ]);
  const rotate = { policy: { kind: "rotate" } };
  assert.deepEqual(
    ["www.p.test", "new.p.test", "sub.p.test"].map((owner) => [owner, zone.recordSetsOf(owner)]),
    [
      [
        "www.p.test",
        [{ name: "www.p.test", type: "A", ttl: 60, data: ["192.0.2.2", "192.0.2.3"], ...rotate }],
      ],
      ["new.p.test", []],
      ["sub.p.test", []],
    ],
  );
  assert.equal(zone.nameCount, 2);
  const wrong = (removed: WireRecord[], added: WireRecord[]): (() => unknown) => {
    return () => zoneAfter([step(1, removed, added)]);
  };
  assert.throws(wrong([a("www.p.test", "192.0.2.9")], []), {
    code: "BadTransfer",
    message: /does not exist/,
  });
  assert.throws(wrong([a("nx.p.test")], []), { code: "BadTransfer" });
  assert.throws(wrong([], [a("www.p.test", "192.0.2.2")]), {
    code: "BadTransfer",
    message: /already exists/,
  });
});

test("a delta that replaces all records of an RRset changes its TTL", () => {
  const zone = zoneAfter([
    step(
      1,
      [a("www.p.test", "192.0.2.1"), a("www.p.test", "192.0.2.2")],
      [a("www.p.test", "192.0.2.1", 300), a("www.p.test", "192.0.2.2", 300)],
    ),
  ]);
  assert.equal(zone.recordSetsOf("www.p.test")[0]?.ttl, 300);
});

test("toRecordSets merges owners case-insensitively, uses the lowest TTL, and drops the SOA and duplicates", async () => {
  const sets = await toRecordSets([
    soa(1),
    ns("p.test", "ns.p.test."),
    a("www.p.test", "192.0.2.1", 300),
    ns("x.p.test", "ns.p.test."),
    a("WWW.P.test", "192.0.2.2", 60),
    a("www.p.test", "192.0.2.2", 60),
  ]);
  assert.deepEqual(
    sets.map(({ name, type, ttl, data }) => [name, type, ttl, data]),
    [
      ["p.test", "NS", 60, ["ns.p.test."]],
      ["www.p.test", "A", 60, ["192.0.2.1", "192.0.2.2"]],
      ["x.p.test", "NS", 60, ["ns.p.test."]],
    ],
  );
});
