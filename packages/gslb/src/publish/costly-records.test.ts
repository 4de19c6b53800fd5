import assert from "node:assert/strict";
import { test } from "node:test";
import { ChallengeEvents } from "../acme/challenge-events.ts";
import { Challenges } from "../acme/challenges.ts";
import { defaultAnswerModes } from "../decide/answer-modes.ts";
import type { DnsEndpointRecord } from "../resources/dns-endpoint.ts";
import { createPublisherFixture } from "../testdata/publisher-fixture.ts";
import { toRecordSet } from "./record-data.ts";
import { RecordIndex, trackedConflictsMax } from "./record-index.ts";

const origin = "cloud.example.com";
const app = `app.${origin}`;
const times = <T>(length: number, item: (at: number) => T): T[] =>
  Array.from({ length }, (_, at) => item(at));
const address = (at: number): string => `10.0.${at >> 8}.${at & 255}`;
const record = (dnsName: string, recordType = "A", targets = [address(0)]): DnsEndpointRecord => ({
  dnsName,
  recordType,
  targets,
});
const weights = (count: number) =>
  Object.fromEntries(times(count, (at) => [`weight-t${at}-0-1`, address(at)] as const));
const parts = (count: number) => ({ "meridian-shares": times(count, () => `1:${address(0)}`).join(" ") });

async function openFixture() {
  const challenges = new Challenges({
    geoTag: "eu",
    trustedNamespaces: [],
    zones: () => [origin],
    owners: { revision: 0, of: () => undefined, below: () => [] },
    peers: { of: () => [] },
    events: new ChallengeEvents({ record() {} }, { warn() {} }),
  });
  const fixture = createPublisherFixture(undefined, challenges);
  const { publisher, simulation, authority } = fixture;
  publisher.setZone({ loadBalancedZone: origin, parentZone: "example.com", negativeTtlSeconds: 20 });
  publisher.open();
  const settle = (): Promise<void> => simulation.run({ untilMs: simulation.nowMs + 1000 });
  await settle();
  return { ...fixture, challenges, settle, zone: authority.zone(origin)! };
}

test("an object is not read again for each of its invalid entries", async (t) => {
  const { objects, put, settle, notes } = await openFixture();
  const { mock } = t.mock.method(objects, "get");
  put(
    "tenant/a",
    times(300, (at) => record(`h${at}.${origin}`, "A", ["x"])),
  );
  await settle();
  assert.deepEqual([notes.length, mock.callCount()], [300, 2]);
});

test("each of many objects with one name gets an event, and a new winner repeats only a few", async () => {
  const { put, settle, notes, zone } = await openFixture();
  for (let at = 100; at < 200; at += 1) put(`tenant/o${at}`, [record(app, "A", [address(at)])]);
  await settle();
  assert.equal(notes.splice(0).length, 99);
  put("tenant/o100", undefined);
  await settle();
  assert.deepEqual([notes.length, zone.recordSetsOf(app)[0]?.data], [trackedConflictsMax, [address(101)]]);
});

test("a Gslb's conflict is always listed, however many older ones there are", () => {
  const index = new RecordIndex();
  for (let at = 10; at <= 50; at += 1)
    index.set({ key: `${at}`, since: "", isOwn: at === 50, records: [record(app)] });
  times(2, () => assert.equal(index.resolve(app, origin, { isReporting: true }).problems.at(-1)?.key, "50"));
});

for (const [shape, records] of Object.entries({
  "50,000 targets": [record(app, "A", times(50_000, address))],
  "a huge text": [record(app, "TXT", ["x".repeat(500_000)])],
  "weights and parts in separate entries": [weights(200), parts(200)].map((labels) => ({
    ...record(app),
    labels,
  })),
  "a geoip group per address": [
    { ...record(app, "A", times(2_000, address)), labels: { strategy: "geoip", ...weights(2_000) } },
  ],
}))
  test(`a record set with ${shape} is refused before it is built, and the name's other types stay`, async () => {
    const { put, settle, notes, zone } = await openFixture();
    put("tenant/a", [...records, record(app, "MX", ["1 mail.example.com"])]);
    await settle();
    assert.deepEqual(
      zone.recordSetsOf(app).map(({ type }) => type),
      ["MX"],
    );
    assert.match(
      notes.join(),
      /^tenant\/a app.* spec.endpoints for this name are too large \(over about 400 kB\); use fewer/,
    );
  });

test("a name keeps full record sets of the common types", async () => {
  const { put, settle, notes, zone } = await openFixture();
  put("tenant/a", [
    record(app, "A", times(4_062, address)),
    record(
      app,
      "AAAA",
      times(2_321, (at) => `2001:db8::${at}`),
    ),
    record(app, "TXT", ["x".repeat(64_000)]),
  ]);
  await settle();
  assert.deepEqual([notes, zone.recordSetsOf(app).length], [[], 3]);
});

test("a record set that fits only with name compression is served", async () => {
  const { put, settle, notes, zone } = await openFixture();
  put("tenant/a", [
    record(
      app,
      "MX",
      times(2_500, (at) => `1 m${at}.${origin}`),
    ),
  ]);
  await settle();
  assert.deepEqual([notes, zone.recordSetsOf(app)[0]?.data.length], [[], 2_500]);
});

test("the types that fit at a name do not depend on the order of edits", () => {
  const all = times(600, (at) => record(app, `TYPE${1000 + at}`));
  const typesAfter = (...edits: DnsEndpointRecord[][]): string[] => {
    const index = new RecordIndex();
    for (const records of edits) index.set({ key: "a", since: "", isOwn: false, records });
    return index
      .resolve(app, origin)
      .sets.map(({ type }) => type)
      .sort();
  };
  assert.ok(typesAfter(all).length < 400);
  assert.deepEqual(typesAfter(all.slice(300), all), typesAfter(all));
});

test("a long geo tag is not stored in full for each part", () => {
  const labels = { [`weight-${"t".repeat(3_000)}-0-1`]: address(0), ...parts(100) };
  const { set } = toRecordSet(
    { name: app, type: "A", ttl: 1, targets: [address(0)], labels },
    defaultAnswerModes,
  );
  assert.ok(JSON.stringify(set).length < 100 * 200);
});

for (const [shape, records] of Object.entries({
  "a few names with much data": times(5, (at) => record(`h${at}.${origin}`, "TXT", ["x".repeat(60_000)])),
  "many challenges": times(500, (at) => record(`_acme-challenge.h${at}.${origin}`, "TXT", ["v"])),
}))
  test(`${shape} are served in one update, which a failover does not wait for`, async () => {
    const { put, settle, zone } = await openFixture();
    const counts: number[] = [];
    zone.observe(() =>
      counts.push(records.filter(({ dnsName }) => zone.recordSetsOf(dnsName!).length > 0).length),
    );
    put("tenant/a", records);
    for (let turn = 0; turn < 5; turn += 1) await Promise.resolve();
    put("own/app", [record(app)]);
    await settle();
    assert.deepEqual(counts, [0, records.length]);
  });

test("the memory of deleted records is released", async () => {
  const { put, settle, zone } = await openFixture();
  put("own/app", [record(app)]);
  put(
    "tenant/a",
    times(700, (at) => ({ dnsName: `h${at}.${origin}`, recordType: "WKS", targets: ["192.0.2.1 6 65535"] })),
  );
  await settle();
  assert.ok(zone.tree.usedOctets > 5_000_000);
  put("tenant/a", undefined);
  await settle();
  assert.ok(zone.tree.usedOctets < 100_000 && zone.recordSetsOf(app).length === 1);
});

test("refused names are counted, and logged once for each change to their object", async () => {
  const { put, settle, publisher, warnings } = await openFixture();
  put(
    "tenant/a",
    times(30, (at) => record(`h${at}.${origin}`, "A", ["x"])),
  );
  await settle();
  assert.deepEqual(publisher.refusedNames, [["tenant/a", 30]]);
  assert.deepEqual(warnings, [
    { dnsEndpoint: "tenant/a", problem: `h0.${origin} A has invalid targets, which are ignored: "x"` },
  ]);
  put("tenant/a", undefined);
  await settle();
  assert.deepEqual(publisher.refusedNames, []);
});

test("the message for a very long name is short, and keeps its reason", async () => {
  const { put, settle, notes } = await openFixture();
  put("tenant/a", [record(`${"x".repeat(50_000)}.${origin}`, "A", [address(0)])]);
  await settle();
  assert.match(
    notes.join("\n"),
    /^tenant\/a x{500}\.\.\.x+\.cloud\.example\.com A cannot be served: .+; shorten it$/,
  );
});

test("a failover does not wait while many challenges are built and published", async () => {
  const { put, settle, zone, challenges } = await openFixture();
  let published = 0;
  challenges.on("metadata", () => (published += 1));
  const seen: number[] = [];
  zone.observe(() => seen.push(published));
  put(
    "tenant/a",
    times(150, (at) => record(`_acme-challenge.h${at}.${origin}`, "TXT", ["v"])),
  );
  put("own/app", [record(app, "A", [address(0)])]);
  await settle();
  assert.deepEqual(seen, [0, 150]);
});

test("a challenge is never served without the copy of the wildcard above it", async () => {
  const { put, settle, zone } = await openFixture();
  const challenge = (at: number) => record(`_acme-challenge.c${at}.apps.${origin}`, "TXT", ["v"]);
  put("tenant/wildcard", [record(`*.apps.${origin}`, "A", [address(0)])]);
  await settle();
  const seen = new Set<string>();
  zone.observe(() =>
    seen.add(
      ["_acme-challenge.c0", "c0"].map((label) => zone.recordSetsOf(`${label}.apps.${origin}`).length).join(),
    ),
  );
  put("tenant/a", times(150, challenge));
  await Promise.resolve();
  put("tenant/b", [{ ...challenge(0), targets: ["w"] }]);
  await settle();
  for (const key of ["tenant/a", "tenant/b"]) put(key, undefined);
  put("own/app", [record(app, "A", [address(0)])]);
  await settle();
  assert.deepEqual([...seen], ["1,1", "0,0"]);
});
