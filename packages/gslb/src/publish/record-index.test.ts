import assert from "node:assert/strict";
import { test } from "node:test";
import * as fc from "fast-check";
import { fallbackNameLabel } from "../decide/answer-labels.ts";
import { defaultAnswerModes } from "../decide/answer-modes.ts";
import type { DnsEndpointRecord } from "../resources/dns-endpoint.ts";
import { byAge, type RecordSource } from "./record-claims.ts";
import { RecordIndex } from "./record-index.ts";

function object(
  key: string,
  records: readonly DnsEndpointRecord[],
  more: Partial<RecordSource> = {},
): RecordSource {
  return { key, since: "2026-01-01T00:00:00Z", isOwn: false, records, ...more };
}

const a = (
  dnsName: string,
  targets: readonly string[],
  more: Partial<DnsEndpointRecord> = {},
): DnsEndpointRecord => ({ dnsName, recordType: "A", recordTTL: 5, targets, ...more });

function indexOf(...objects: readonly RecordSource[]): RecordIndex {
  const recordIndex = new RecordIndex();
  for (const each of objects) recordIndex.set(each);
  return recordIndex;
}

const dataOf = (recordIndex: RecordIndex, name: string): Readonly<Record<string, readonly string[]>> =>
  Object.fromEntries(recordIndex.resolve(name, "x").sets.map((set) => [set.type, set.data]));

test("only the names whose records changed are dirty", () => {
  const recordIndex = indexOf(object("d/one", [a("a.x", ["192.0.2.1"]), a("b.x", ["192.0.2.1"])]));
  assert.deepEqual(
    [...recordIndex.set(object("d/one", [a("B.x", ["192.0.2.1"]), a("c.x", ["192.0.2.1"])]))].sort(),
    ["a.x", "c.x"],
  );
  assert.deepEqual([...recordIndex.remove("d/one")].sort(), ["b.x", "c.x"]);
  assert.deepEqual([...recordIndex.names()], []);
});

test("spellings of one name are merged, each target once", () => {
  const recordIndex = indexOf(
    object("d/one", [a("APP.x", ["192.0.2.1"], { recordTTL: 7 }), a("app.x", ["192.0.2.2", "192.0.2.1"])]),
  );
  const { sets } = recordIndex.resolve("app.x", "x");
  assert.deepEqual(
    sets.map(({ name, ttl, data }) => ({ name, ttl, data })),
    [{ name: "app.x", ttl: 7, data: ["192.0.2.1", "192.0.2.2"] }],
  );
});

test("name escapes and numeric types do not bypass the conflict rules", () => {
  const own = object("d/app", [a("app.x", ["192.0.2.1"]), a("localtargets-app.x", ["192.0.2.1"])], {
    isOwn: true,
    since: "2025-01-01T00:00:00Z",
  });
  const of = (dnsName: string, recordType: string, target: string): DnsEndpointRecord => ({
    dnsName,
    recordType,
    targets: [target],
  });
  const bypasses: readonly (readonly [string, DnsEndpointRecord])[] = [
    ["app.x", of("app.x", "TYPE1", "203.0.113.66")],
    ["app.x", of("app.x", "type00001", "203.0.113.66")],
    ["app.x", of("app.x", "TYPE5", "evil.example.net")],
    ["app.x", of("app.x", "TYPE6", "\\# 0")],
    ["app.x", of("app.x", "TYPE28", "2001:db8::66")],
    ["app.x", of("\\097pp.x", "A", "203.0.113.66")],
    ["app.x", of("\\APP.x.", "A", "203.0.113.66")],
    ["app.x", of("a\\pp.x", "TYPE2", "evil.example.net")],
    ["x", of("\\120", "TYPE39", "evil.example.net")],
    ["localtargets-app.x", of("\\108ocaltargets-app.x", "A", "203.0.113.66")],
    ["localtargets-new.x", of("\\076ocaltargets-new.x", "AAAA", "2001:db8::66")],
  ];
  for (const [name, record] of bypasses) {
    const recordIndex = indexOf(own, object("d/evil", [record]));
    const label = `${record.dnsName} ${record.recordType}`;
    const { sets, problems } = recordIndex.resolve(name, "y");
    const expected = indexOf(own).resolve(name, "y").sets;
    assert.deepEqual(sets, expected, label);
    assert.deepEqual(
      problems.map(({ key }) => key),
      ["d/evil"],
      label,
    );
    assert.deepEqual(
      [...recordIndex.names()].sort(),
      [...new Set(["app.x", "localtargets-app.x", name])].sort(),
    );
  }
});

test("an invalid name does not collide with a valid one", () => {
  const recordIndex = indexOf(
    object("d/one", [a("app.x", ["192.0.2.1"])]),
    object("d/two", [a("app.x..", ["192.0.2.2"]), a("\u212Ait.x", ["192.0.2.2"]), a("\\999pp.x", [])]),
  );
  assert.deepEqual([...recordIndex.names()], ["app.x", "app.x..", "\u212Ait.x", "\\999pp.x"]);
});

test("objects share a name by type", () => {
  const recordIndex = indexOf(
    object("d/one", [a("app.x", ["192.0.2.1"])]),
    object("d/two", [{ dnsName: "app.x", recordType: "TXT", targets: ["v=1"] }]),
  );
  assert.deepEqual(dataOf(recordIndex, "app.x"), { A: ["192.0.2.1"], TXT: ['"v=1"'] });
  assert.deepEqual(recordIndex.resolve("app.x", "x").problems, []);
});

test("the older object wins a name and type, regardless of order", () => {
  const older = object("d/z", [a("app.x", ["192.0.2.1"])], { since: "2025-12-31T00:00:00Z" });
  const younger = object("d/a", [a("app.x", ["192.0.2.9"])]);
  for (const order of [
    [older, younger],
    [younger, older],
  ]) {
    const recordIndex = indexOf(...order);
    assert.deepEqual(dataOf(recordIndex, "app.x"), { A: ["192.0.2.1"] });
    assert.deepEqual(
      recordIndex.resolve("app.x", "x").problems.map(({ key }) => key),
      ["d/a"],
    );
    assert.match(
      recordIndex.resolve("app.x", "x").problems[0]!.message,
      /already defined by the older DNSEndpoint d\/z/,
    );
  }
  const recordIndex = indexOf(older, younger);
  recordIndex.remove("d/z");
  assert.deepEqual(dataOf(recordIndex, "app.x"), { A: ["192.0.2.9"] });
});

test("only the operator's own objects own localtargets names", () => {
  const evil = object("d/evil", [a("LocalTargets-app.x", ["203.0.113.66"])], {
    since: "2020-01-01T00:00:00Z",
  });
  const own = object("d/app", [a("localtargets-app.x", ["192.0.2.1"])], { isOwn: true });
  const recordIndex = indexOf(evil, own);
  assert.deepEqual(dataOf(recordIndex, "localtargets-app.x"), { A: ["192.0.2.1"] });
  assert.deepEqual(
    recordIndex.resolve("localtargets-app.x", "x").problems.map(({ key }) => key),
    ["d/evil"],
  );
});

test("SOA and DNSSEC key records are rejected, including wildcards", () => {
  const types = ["SOA", "DNSKEY", "CDS", "CDNSKEY", "TYPE48"];
  for (const dnsName of ["x", "*.x"])
    for (const recordType of types) {
      const { sets, problems } = indexOf(
        object("d/evil", [{ dnsName, recordType, targets: ["\\# 1 00"] }], { isOwn: true }),
      ).resolve(dnsName, "x");
      assert.deepEqual(sets, []);
      assert.match(problems[0]!.message, /is managed by the operator; remove it/);
    }
});

test("another object cannot add a second address family to a Gslb's host", () => {
  const v6 = { dnsName: "app.x", recordType: "AAAA", recordTTL: 5, targets: ["2001:db8::1"] };
  const own = object("d/app", [v6], { isOwn: true });
  const later = { since: "2026-02-01T00:00:00Z" };
  const recordIndex = indexOf(own, object("d/evil", [a("app.x", ["203.0.113.66"])], later));
  assert.deepEqual(dataOf(recordIndex, "app.x"), { AAAA: ["2001:db8::1"] });
  assert.deepEqual(
    recordIndex.resolve("app.x", "x").problems.map(({ key }) => key),
    ["d/evil"],
  );
  const plain = indexOf(object("d/one", [v6]), object("d/two", [a("app.x", ["192.0.2.1"])]));
  assert.deepEqual(dataOf(plain, "app.x"), { AAAA: ["2001:db8::1"], A: ["192.0.2.1"] });
});

test("a host without targets exists, but a localtargets name without targets does not", () => {
  const recordIndex = indexOf(
    object("d/app", [a("app.x", []), a("localtargets-app.x", [])], { isOwn: true }),
  );
  assert.deepEqual(dataOf(recordIndex, "app.x"), { A: [] });
  assert.deepEqual(recordIndex.resolve("localtargets-app.x", "x").sets, []);
});

test("a CNAME conflicts with other types, and the older object wins", () => {
  const cname = { dnsName: "app.x", recordType: "CNAME", targets: ["other.example.net"] };
  const older = { since: "2025-01-01T00:00:00Z" };
  const first = indexOf(object("d/c", [cname], older), object("d/a", [a("app.x", ["192.0.2.1"])]));
  assert.deepEqual(dataOf(first, "app.x"), { CNAME: ["other.example.net."] });
  const second = indexOf(object("d/c", [cname]), object("d/a", [a("app.x", ["192.0.2.1"])], older));
  assert.deepEqual(dataOf(second, "app.x"), { A: ["192.0.2.1"] });
});

test("invalid targets are dropped and reported, and valid ones are kept", () => {
  const recordIndex = indexOf(object("d/one", [a("app.x", ["1.2.3.4.5", "192.0.2.1", "2001:db8::1"])]));
  assert.deepEqual(dataOf(recordIndex, "app.x"), { A: ["192.0.2.1"] });
  assert.equal(recordIndex.resolve("app.x", "x").problems.length, 1);
});

test("labels select the answer policy", () => {
  const policyOf = (labels: Readonly<Record<string, string>>): unknown =>
    indexOf(object("d/one", [a("app.x", ["192.0.2.1", "192.0.2.2"], { labels })])).resolve("app.x", "x")
      .sets[0]?.policy;
  assert.deepEqual(policyOf({}), { kind: "fixed" });
  assert.deepEqual(policyOf({ strategy: "failover" }), { kind: "fixed" });
  assert.deepEqual(policyOf({ strategy: "geoip" }), { kind: "geo" });
  assert.deepEqual(policyOf({ strategy: "roundRobin" }), { kind: "rotate" });
  assert.deepEqual(
    policyOf({ strategy: "roundRobin", "weight-eu-0-7": "192.0.2.1", "weight-us-0-3": "192.0.2.2" }),
    {
      kind: "weighted",
      groups: [
        { weight: 7, tag: "eu", data: ["192.0.2.1"] },
        { weight: 3, tag: "us", data: ["192.0.2.2"] },
      ],
    },
  );
});

test("k8gb's modes return weights as an order and TXT targets as strings of one record", () => {
  const recordIndex = new RecordIndex({ ...defaultAnswerModes, weights: "order", txtTargets: "strings" });
  const labels = { "weight-us-east-1-0-7": "192.0.2.1", "WEIGHT-eu-0-0": "192.0.2.2" };
  recordIndex.set(
    object("d/one", [
      a("app.x", ["192.0.2.1", "192.0.2.2"], { labels }),
      { dnsName: "t.x", recordType: "TXT", targets: ["v=1", "w=2"] },
    ]),
  );
  assert.deepEqual(recordIndex.resolve("app.x", "x").sets[0]?.policy, {
    kind: "weightedOrder",
    groups: [
      { weight: 0, tag: "eu", data: ["192.0.2.2"] },
      { weight: 7, tag: "us-east-1", data: ["192.0.2.1"] },
    ],
  });
  assert.deepEqual(dataOf(recordIndex, "t.x"), { TXT: ['"v=1" "w=2"'] });
  assert.deepEqual(
    dataOf(indexOf(object("d/t", [{ dnsName: "t.x", recordType: "TXT", targets: ["a", "b"] }])), "t.x"),
    {
      TXT: ['"a"', '"b"'],
    },
  );
});

test("the TTL defaults to 60, and long text is split into strings", () => {
  const recordIndex = indexOf(
    object("d/one", [
      { dnsName: "t.x", recordType: "TXT", targets: ["a".repeat(300), '"as it is"', 'say "hi"'] },
    ]),
  );
  const [set] = recordIndex.resolve("t.x", "x").sets;
  assert.equal(set?.ttl, 60);
  assert.deepEqual(set?.data, [`"${"a".repeat(255)}" "${"a".repeat(45)}"`, '"as it is"', '"say \\"hi\\""']);
});

const ns = (dnsName: string): DnsEndpointRecord => ({ dnsName, recordType: "NS", targets: ["ns.evil"] });
const later = { since: "2026-01-02T00:00:00Z" };

test("a delegation at or above an older Gslb host is rejected until that host is removed", () => {
  for (const at of ["app.team.x", "team.x"]) {
    const own = object("d/own", [a("app.team.x", ["192.0.2.1"])], { isOwn: true });
    const recordIndex = indexOf(own, object("d/evil", [ns(at)], later));
    assert.equal(dataOf(recordIndex, at)["NS"], undefined, at);
    assert.match(
      recordIndex.resolve(at, "x").problems[0]!.message,
      /would hide hosts of the older Gslb d\/own/,
    );
    assert.deepEqual(recordIndex.resolve("app.team.x", "x").sets[0]?.data, ["192.0.2.1"]);
    assert.ok(recordIndex.remove("d/own").has(at));
    assert.deepEqual(dataOf(recordIndex, at)["NS"], ["ns.evil."]);
    assert.ok(recordIndex.set(own).has(at));
    assert.equal(dataOf(recordIndex, at)["NS"], undefined);
  }
});

test("a Gslb host under an older delegation is reported as hidden", () => {
  const own = object("d/own", [a("app.team.x", ["192.0.2.1"])], { isOwn: true, ...later });
  const recordIndex = indexOf(object("d/admin", [ns("team.x")]), own);
  assert.deepEqual(dataOf(recordIndex, "team.x"), { NS: ["ns.evil."] });
  assert.match(
    recordIndex.resolve("app.team.x", "x").problems[0]!.message,
    /hidden by the NS record at team\.x/,
  );
  const outside = indexOf(object("d/admin", [ns("x")]), own);
  assert.deepEqual(outside.resolve("app.team.x", "x").problems, []);
});

test("changing an NS or DNAME record marks the Gslb hosts below it as dirty", () => {
  const own = object("d/own", [a("app.team.x", ["192.0.2.1"]), a("other.x", ["192.0.2.1"])], {
    isOwn: true,
    ...later,
  });
  const host = (recordIndex: RecordIndex): readonly string[] | undefined =>
    dataOf(recordIndex, "app.team.x")["A"];
  for (const type of ["NS", "DNAME"]) {
    const cover = object("d/admin", [{ dnsName: "team.x", recordType: type, targets: ["n.example"] }]);
    const recordIndex = indexOf(cover, own);
    assert.equal(host(recordIndex), undefined);
    assert.deepEqual([...recordIndex.remove("d/admin")].sort(), ["app.team.x", "team.x"]);
    assert.deepEqual(host(recordIndex), ["192.0.2.1"]);
    assert.deepEqual([...recordIndex.set(cover)].sort(), ["app.team.x", "team.x"]);
    assert.equal(host(recordIndex), undefined);
    assert.ok(recordIndex.set({ ...cover, since: "2026-01-03T00:00:00Z" }).has("app.team.x"), "younger now");
    assert.deepEqual(host(recordIndex), ["192.0.2.1"]);
  }
});

test("once an older host is removed, a delegation is accepted and hides the newer hosts", () => {
  const older = object("d/older", [a("a.team.x", ["192.0.2.1"])], { isOwn: true });
  const younger = object("d/younger", [a("b.team.x", ["192.0.2.2"])], {
    isOwn: true,
    since: "2026-01-03T00:00:00Z",
  });
  const recordIndex = indexOf(older, object("d/admin", [ns("team.x")], later), younger);
  assert.deepEqual(dataOf(recordIndex, "b.team.x"), { A: ["192.0.2.2"] });
  assert.deepEqual([...recordIndex.remove("d/older")].sort(), ["a.team.x", "b.team.x", "team.x"]);
  assert.deepEqual(dataOf(recordIndex, "b.team.x"), {});
  assert.deepEqual([...recordIndex.set(older)].sort(), ["a.team.x", "b.team.x", "team.x"]);
  assert.deepEqual(dataOf(recordIndex, "b.team.x"), { A: ["192.0.2.2"] });
  const aside = object("d/aside", [a("c.team.x", ["192.0.2.3"])], { isOwn: true });
  assert.deepEqual(
    [...recordIndex.set(aside)].sort(),
    ["c.team.x", "team.x"],
    "the delegation is still rejected",
  );
});

test("any number of invalid targets is reported in one message", () => {
  const bad = Array.from({ length: 100 }, (_, index) => `bad-${index}`);
  const { problems } = indexOf(object("d/one", [a("app.x", bad)])).resolve("app.x", "x");
  assert.deepEqual(
    problems.map(({ message }) => message),
    [`app.x A has invalid targets, which are ignored: "bad-0", "bad-1", "bad-2" and 97 more`],
  );
});

test("peer-only records are ignored while a Gslb defines the name, and changing them dirties nothing", () => {
  const peerOnly = (target: string) =>
    object("k8gb/fleet", [a("app.x", [target])], { isPeerOnly: true, since: "2020-01-01T00:00:00Z" });
  const recordIndex = indexOf(
    peerOnly("192.0.2.1"),
    object("d/app", [a("app.x", ["192.0.2.2"])], { isOwn: true }),
  );
  assert.deepEqual(dataOf(recordIndex, "app.x"), { A: ["192.0.2.2"] });
  assert.deepEqual(recordIndex.resolve("app.x", "x").problems, []);
  assert.deepEqual([...recordIndex.set(peerOnly("192.0.2.3"))], []);
  assert.deepEqual([...recordIndex.remove("d/app")], ["app.x"]);
  assert.deepEqual(dataOf(recordIndex, "app.x"), { A: ["192.0.2.3"] });
  assert.deepEqual([...recordIndex.remove("k8gb/fleet")], ["app.x"]);
});

test("the claims at a shared name stay in order of age through edits, recreations and removals", async () => {
  const state = fc.record({
    key: fc.constantFrom("d/a", "d/b", "d/c", "d/d"),
    since: fc.constantFrom("1", "2", "3"),
    records: fc.uniqueArray(fc.tuple(fc.constantFrom("A", "MX", "TXT"), fc.constantFrom("x", "y")), {
      selector: ([type]) => type,
    }),
  });
  const property = fc.property(fc.array(state, { maxLength: 20 }), (states) => {
    const recordIndex = new RecordIndex();
    const expected = new Map<string, string[]>();
    for (const { key, since, records } of states) {
      recordIndex.set(
        object(
          key,
          records.map(([recordType, data]) => a("n.x", [data], { recordType })),
          { since },
        ),
      );
      expected.set(
        key,
        records.map((record) => [since, key, ...record].join()),
      );
      const claims = recordIndex.claimsAt("n.x");
      assert.deepEqual(claims, claims.toSorted(byAge));
      assert.deepEqual(
        claims.map((claim) => [claim.since, claim.key, claim.type, claim.targets].join()).sort(),
        [...expected.values()].flat().sort(),
      );
    }
  });
  await fc.assert(property, { seed: 1, numRuns: 300 });
});

test("a further claim at a name is compared with only a few of the others", () => {
  const claimant = (at: number) => object(`d/o${at}`, [a("n.x", ["192.0.2.1"])]);
  const recordIndex = indexOf(...Array.from({ length: 1_000 }, (_, at) => claimant(at)));
  const visited = new Set();
  for (const claim of recordIndex.claimsAt("n.x")) {
    const { since } = claim;
    Object.defineProperty(claim, "since", { get: () => visited.add(claim) && since });
  }
  recordIndex.set(claimant(1_000));
  assert.ok(visited.size <= 20, `${visited.size} claims were compared`);
});

test("a failover does not rebuild the name of an NS record above it", () => {
  const gslb = (target: string) => object("d/app", [a("app.x", [target])], { isOwn: true });
  const recordIndex = indexOf(gslb("192.0.2.1"), object("t/ns", [a("x", ["ns.y"], { recordType: "NS" })]));
  assert.deepEqual([...recordIndex.set(gslb("192.0.2.2"))], ["app.x"]);
  assert.deepEqual([...recordIndex.remove("d/app")], ["app.x", "x"]);
});

test("an NS record that hides a newer Gslb is served, although older records fill its name", () => {
  const fillers = Array.from({ length: 399 }, (_, index) =>
    a("sub.x", ["\\# 0"], { recordType: `TYPE${1_000 + index}` }),
  );
  const recordIndex = indexOf(
    object("t/full", fillers, { since: "2024-01-01T00:00:00Z" }),
    object("t/ns", [a("sub.x", ["ns.y"], { recordType: "NS" })], { since: "2025-01-01T00:00:00Z" }),
    object("d/app", [a("app.sub.x", ["192.0.2.1"])], { isOwn: true }),
  );
  assert.match(recordIndex.resolve("sub.x", "x").problems[0]!.message, /too large/);
  assert.match(recordIndex.resolve("app.sub.x", "x").problems[0]!.message, /hidden by the NS record/);
  assert.equal(dataOf(recordIndex, "sub.x")["NS"]?.length, 1);
});

for (const [dnsName, recordType, targets, reason] of [
  ["localtargets-app.x", "NS", ["ns.example.net"], /reserved for the peer protocol/],
  ["app.x", "NS", [], /has no targets/],
  ["app.x", "DNAME", [""], /has no targets/],
  ["*.app.x", "NS", ["ns.example.net"], /at a wildcard/],
  ["x", "CNAME", ["example.net"], /zone apex/],
  ["x", "NS", ["ns.example.net"], /zone apex/],
  ["x", "DNAME", ["example.net"], /zone apex/],
  ["app.x", "NS", ["ns..example.net"], /NS cannot be served/],
  ["app.x", "DNAME", ["a.example.net", "b.example.net"], /only one DNAME/],
  ["app.x", "CNAME", ["a..example.net"], /CNAME cannot be served/],
  ["app.x", "A", ["nonsense"], /invalid targets/],
  ["app.x", "AAAA", ["192.0.2.1"], /invalid targets/],
  ["app.x", "NS", ["n".repeat(500_000)], /too large/],
] as const)
  test(`an older ${recordType} at ${dnsName} that cannot be served does not displace a Gslb`, () => {
    const recordIndex = indexOf(
      object("other/old", [{ dnsName, recordType, targets }], { since: "2025-01-01T00:00:00Z" }),
      object("d/app", [a(dnsName, ["192.0.2.1"])], { isOwn: true }),
    );
    assert.deepEqual(dataOf(recordIndex, dnsName), { A: ["192.0.2.1"] });
    const { problems } = recordIndex.resolve(dnsName, "x");
    assert.deepEqual(
      problems.map(({ key }) => key),
      ["other/old"],
    );
    assert.match(problems[0]!.message, reason);
  });

test("data in the generic form gets no final dot", () => {
  const targets = ["\\# 3 000000"];
  const recordIndex = indexOf(object("d/mail", [{ dnsName: "app.x", recordType: "MX", targets }]));
  assert.deepEqual(dataOf(recordIndex, "app.x"), { MX: targets });
});

for (const [shape, record] of Object.entries({
  "an NS record without targets": { recordType: "NS" },
  "an NS record that would hide the host": { recordType: "NS", targets: ["ns.example.net"] },
  "an MX record without a preference": { recordType: "MX", targets: ["mail.example.net"] },
  "a TXT record over the DNS limit": { recordType: "TXT", targets: ["x".repeat(70_000)] },
  "a record of an unknown type": { recordType: "TEXT", targets: ["x"] },
}))
  test(`${shape} does not disable a host's fallback name`, () => {
    const labels = { [fallbackNameLabel]: "example.net" };
    const recordIndex = indexOf(
      object("d/app", [a("app.x", ["example.net"], { recordType: "CNAME", labels })], { isOwn: true }),
      object("other/new", [{ dnsName: "app.x", ...record }]),
    );
    assert.deepEqual(dataOf(recordIndex, "app.x"), { CNAME: ["example.net."] });
  });

test("an older NS record hides the hosts below it only while it is served", () => {
  const above = (key: string, recordType: string, target: string) =>
    object(key, [a("sub.x", [target], { recordType })]);
  const recordIndex = indexOf(object("d/app", [a("app.sub.x", ["192.0.2.1"])], { isOwn: true }));
  for (const [change, isServed] of [
    [above("b/ns", "NS", "ns.y"), false],
    [above("a/alias", "CNAME", "y"), true],
    [object("a/alias", []), false],
    [above("b/ns", "NS", "ns..y"), true],
  ] as const) {
    assert.ok(recordIndex.set(change).has("app.sub.x"));
    assert.deepEqual(dataOf(recordIndex, "app.sub.x"), isServed ? { A: ["192.0.2.1"] } : {});
  }
});

test("answers depend on the objects alone, and not on the edits that led to them", async () => {
  const names = ["sub.x", "app.sub.x"];
  const targets = {
    A: "192.0.2.9",
    CNAME: "alias.y",
    NS: "ns.y",
    DNAME: "tree.y",
    TXT: "text",
    MX: "invalid",
  };
  const records = names.flatMap((name) =>
    Object.entries(targets).map(([recordType, target]) => a(name, [target], { recordType })),
  );
  const edit = fc.oneof(
    fc
      .tuple(fc.constantFrom("a/old", "b/old", "z/new"), fc.shuffledSubarray(records, { maxLength: 5 }))
      .map(([key, some]) => object(key, some)),
    fc.subarray(names).map((hosts) =>
      object(
        "d/app",
        hosts.map((host) => a(host, ["192.0.2.1"])),
        { isOwn: true },
      ),
    ),
  );
  await fc.assert(
    fc.property(fc.array(edit, { maxLength: 8 }), (edits) => {
      const running = new RecordIndex();
      const served = new Map<string, object>();
      for (const each of edits) for (const name of running.set(each)) served.set(name, dataOf(running, name));
      const restarted = indexOf(...new Map(edits.map((each) => [each.key, each])).values());
      for (const name of names) assert.deepEqual(served.get(name) ?? {}, dataOf(restarted, name));
    }),
    { seed: 1, numRuns: 1_000 },
  );
});

test("of two conflicting entries in one object, the first is served even if it was added later", () => {
  const [alias, address] = [a("app.x", ["y"], { recordType: "CNAME" }), a("app.x", ["192.0.2.1"])];
  const recordIndex = indexOf(object("d/one", [address]), object("d/one", [alias, address]));
  assert.deepEqual(dataOf(recordIndex, "app.x"), { CNAME: ["y."] });
});

test("a rejected NS record affects no host while a change to its name is pending", () => {
  const host = a("app.sub.x", ["y"], { recordType: "CNAME", labels: { [fallbackNameLabel]: "y" } });
  const at = (key: string, name: string, recordType: string) => object(key, [a(name, ["z"], { recordType })]);
  for (const others of [
    [at("z/ns", "app.sub.x", "NS")],
    [at("a/alias", "sub.x", "CNAME"), at("b/ns", "sub.x", "NS")],
  ]) {
    const objects = [object("d/app", [host], { isOwn: true }), ...others];
    const [served, changed] = [indexOf(...objects), indexOf(...objects)];
    changed.remove(others[0]!.key);
    const { sets } = changed.resolve("app.sub.x", "x", { claimsAt: (name) => served.claimsAt(name) });
    assert.deepEqual(
      sets.map(({ data }) => data),
      [["y."]],
    );
  }
});

test("a mistake within one object is reported with its fix", () => {
  const records = [
    a("app.x", ["y"], { recordType: "CNAME" }),
    a("app.x", ["192.0.2.1"]),
    a("app.x", ["mail"], { recordType: "MX" }),
  ];
  const [conflict, invalid] = indexOf(object("d/one", records)).resolve("app.x", "x").problems;
  assert.match(
    conflict!.message,
    /A conflicts with the CNAME record in an earlier entry of this DNSEndpoint/,
  );
  assert.match(invalid!.message, /MX cannot be served: .*such as 10 mail.example.net$/);
});
