import assert from "node:assert/strict";
import test from "node:test";
import { Authority } from "../server/authority.ts";
import {
  authorityOf,
  caseZoneText,
  describe,
  exchange,
  question,
  fixedRandom,
} from "../testdata/case-zone.ts";
import type { RecordSet } from "./record-set.ts";
import { isNewerSerial, nextSerial } from "./serial.ts";
import { Zone } from "./zone.ts";

const options = {
  origin: "Cloud.Example.com",
  soa: {
    mname: "gslb-ns-eu-cloud.example.com",
    rname: "hostmaster.example.com",
    serial: 5,
    refresh: 1,
    retry: 2,
    expire: 3,
    minimum: 20,
    ttl: 60,
  },
  nameServers: ["gslb-ns-eu-cloud.example.com", "gslb-ns-us-cloud.example.com"],
  nameServerTtl: 30,
};
const soaText = "cloud.example.com SOA gslb-ns-eu-cloud.example.com. hostmaster.example.com.";

function a(name: string, ...data: string[]): RecordSet {
  return { name, type: "A", ttl: 30, data };
}

function put(zone: Zone, ...sets: RecordSet[]): boolean {
  const changes = new Map<string, RecordSet[]>();
  for (const set of sets) changes.set(set.name, [...(changes.get(set.name) ?? []), set]);
  return zone.replace(changes);
}

function served(zone: Zone): (name: string, type: string) => string {
  const authority = new Authority({ random: fixedRandom });
  authority.setZone(zone);
  return (name, type) => describe(exchange(authority, question(name, type)));
}

test("the apex has exactly the given name servers, with no out-of-zone addresses", () => {
  const ask = served(new Zone(options));
  assert.equal(
    ask("cloud.example.com", "NS"),
    "NOERROR aa an: cloud.example.com NS gslb-ns-eu-cloud.example.com., cloud.example.com NS gslb-ns-us-cloud.example.com.",
  );
  assert.equal(ask("cloud.example.com", "SOA"), `NOERROR aa an: ${soaText} 5 1 2 3 20`);
});

test("the SOA of a negative response has the lower of its TTL and its minimum", () => {
  const authority = new Authority({ random: fixedRandom });
  authority.setZone(new Zone(options));
  const reply = exchange(authority, question("x.cloud.example.com", "A"))!;
  const ttlAt = 12 + 21 + 4 + 2 + 4;
  assert.equal(new DataView(reply.buffer, reply.byteOffset).getUint32(ttlAt), 20);
});

test("the serial advances once per effective batch, and never decreases", () => {
  const zone = new Zone(options);
  assert.equal(put(zone, a("a.cloud.example.com", "192.0.2.1"), a("b.cloud.example.com", "192.0.2.2")), true);
  assert.equal(zone.serial, 6);
  assert.equal(put(zone, a("a.cloud.example.com", "192.0.2.1")), false);
  assert.equal(zone.serial, 6);
  zone.replace(new Map([["a.cloud.example.com", []]]), { serial: 100 });
  assert.equal(zone.serial, 100);
  zone.replace(new Map([["b.cloud.example.com", []]]), { serial: 50 });
  assert.equal(zone.serial, 101);
  zone.setSoa({ serial: 3 });
  assert.equal(zone.serial, 101);
  zone.setSoa({ minimum: 5 });
  assert.equal(zone.serial, 102);
  zone.setNameServers(["ns.example.net"]);
  assert.equal(zone.serial, 103);
  zone.setNameServers(["ns.example.net"]);
  assert.equal(zone.serial, 103);
});

test("serial comparison wraps around (RFC 1982)", () => {
  assert.equal(isNewerSerial(1, 0xffff_ffff), true);
  assert.equal(isNewerSerial(0xffff_ffff, 1), false);
  assert.equal(isNewerSerial(0x8000_0000, 0), false);
  assert.equal(isNewerSerial(7, 7), false);
  assert.equal(nextSerial(0xffff_ffff), 0);
});

test("an owner without data gets NODATA and is not matched by a wildcard", () => {
  const zone = new Zone(options);
  put(zone, a("*.cloud.example.com", "192.0.2.9"), a("app.cloud.example.com"));
  const ask = served(zone);
  assert.match(ask("app.cloud.example.com", "A"), /^NOERROR aa ns: cloud.example.com SOA/);
  assert.match(ask("x.app.cloud.example.com", "A"), /^NXDOMAIN/);
  zone.replace(new Map([["APP.cloud.example.com", []]]));
  assert.equal(ask("app.cloud.example.com", "A"), "NOERROR aa an: app.cloud.example.com A 192.0.2.9");
});

test("wildcards never match localtargets- names, but a literal localtargets-* can be published", () => {
  const zone = new Zone(options);
  put(zone, a("*.cloud.example.com", "192.0.2.9"), a("localtargets-*.cloud.example.com", "192.0.2.8"));
  const ask = served(zone);
  assert.match(ask("localtargets-app.cloud.example.com", "A"), /^NXDOMAIN/);
  assert.match(ask("LocalTargets-app.cloud.example.com", "A"), /^NXDOMAIN/);
  assert.match(ask("localtargets.cloud.example.com", "A"), /^NOERROR aa an/);
  assert.equal(
    ask("localtargets-*.cloud.example.com", "A"),
    "NOERROR aa an: localtargets-*.cloud.example.com A 192.0.2.8",
  );
});

test("removing the last owner below a name removes its empty non-terminals", () => {
  const zone = new Zone(options);
  put(zone, a("x.y.z.cloud.example.com", "192.0.2.1"));
  const ask = served(zone);
  assert.match(ask("z.cloud.example.com", "A"), /^NOERROR/);
  assert.equal(zone.nameCount, 4);
  zone.replace(new Map([["x.y.z.cloud.example.com", []]]));
  assert.match(ask("z.cloud.example.com", "A"), /^NXDOMAIN/);
  assert.equal(zone.nameCount, 1);
});

test("merges owners that differ only in case, and their RRsets", () => {
  const zone = new Zone(options);
  zone.replace(
    new Map([
      ["App.cloud.example.com", [a("App.cloud.example.com", "192.0.2.1")]],
      ["app.cloud.example.com", [{ ...a("app.cloud.example.com", "192.0.2.2", "192.0.2.1"), ttl: 10 }]],
    ]),
  );
  assert.equal(
    served(zone)("aPP.cloud.example.com", "A"),
    "NOERROR aa an: aPP.cloud.example.com A 192.0.2.1, aPP.cloud.example.com A 192.0.2.2",
  );
  assert.equal(zone.recordSetsOf("app.cloud.example.com")[0]!.ttl, 10);
});

const refusals: readonly (readonly [string, RecordSet, RegExp])[] = [
  ["an out-of-zone name", a("app.example.com", "192.0.2.1"), /not in the zone/],
  [
    "a name whose suffix matches in the middle of a label",
    a("app.mycloud.example.com", "192.0.2.1"),
    /not in the zone/,
  ],
  ["an invalid address", a("app.cloud.example.com", "192.0.2.300"), /not an IPv4 address/],
  ["an IPv6 address in an A set", a("app.cloud.example.com", "2001:db8::1"), /not an IPv4 address/],
  ["a TTL below 0", { ...a("app.cloud.example.com", "192.0.2.1"), ttl: -1 }, /TTL -1/],
  ["a label over 63", a(`${"x".repeat(64)}.cloud.example.com`, "192.0.2.1"), /longer than 63 bytes/],
  ["NS at the apex", { ...a("cloud.example.com", "x."), type: "NS" }, /setNameServers/],
  ["CNAME at the apex", { ...a("cloud.example.com", "x."), type: "CNAME" }, /RFC 1034/],
  ["two CNAMEs", { ...a("app.cloud.example.com", "x.", "y."), type: "CNAME" }, /only one CNAME/],
  ["NS at a wildcard", { ...a("*.cloud.example.com", "x."), type: "NS" }, /wildcard/],
  ["DNAME at a wildcard", { ...a("*.cloud.example.com", "x."), type: "DNAME" }, /wildcard/],
  ["a meta-type", { ...a("app.cloud.example.com", "x"), type: "AXFR" }, /not allowed in a zone/],
  ["an unknown type", { ...a("app.cloud.example.com", "x"), type: "FOO" }, /TYPEnnn/],
  [
    "a negative weight",
    {
      ...a("app.cloud.example.com", "192.0.2.1"),
      policy: { kind: "weighted", groups: [{ weight: -1, data: [] }] },
    },
    /weight -1/,
  ],
];
for (const [name, set, message] of refusals) {
  test(`rejects a whole batch that contains ${name}`, () => {
    const zone = new Zone(options);
    const changes = new Map([
      ["good.cloud.example.com", [a("good.cloud.example.com", "192.0.2.1")]],
      [set.name, [set]],
    ]);
    const problems = zone.check(changes);
    assert.equal(problems.length, 1);
    assert.match(problems[0]!.message, message);
    assert.throws(() => zone.replace(changes), { code: "BadZone" });
    assert.equal(zone.serial, 5);
    assert.equal(zone.nameCount, 1);
  });
}

test("rejects a CNAME that coexists with other records", () => {
  const name = "app.cloud.example.com";
  const problems = new Zone(options).check(
    new Map([[name, [a(name, "192.0.2.1"), { ...a(name, "x."), type: "CNAME" }]]]),
  );
  assert.deepEqual(
    problems.map(({ owner, type }) => [owner, type]),
    [[name, "CNAME"]],
  );
});

test("rotation starts each response with the next record", () => {
  const name = "app.cloud.example.com";
  const zone = new Zone(options);
  put(zone, { ...a(name, "192.0.2.1", "192.0.2.2", "192.0.2.3"), policy: { kind: "rotate" } });
  const ask = served(zone);
  const firsts = Array.from({ length: 4 }, () => /A 192\.0\.2\.(\d)/.exec(ask(name, "A"))![1]);
  assert.deepEqual(firsts, ["1", "2", "3", "1"]);
});

test("selects groups in proportion to their weights, and weight 0 only if all are 0", () => {
  const name = "app.cloud.example.com";
  const groups = [
    { weight: 9, data: ["192.0.2.1", "192.0.2.2"] },
    { weight: 1, data: ["192.0.2.3"] },
    { weight: 0, data: ["192.0.2.4"] },
    { weight: 5, data: [] },
  ];
  const zone = new Zone(options);
  put(zone, {
    ...a(name, "192.0.2.1", "192.0.2.2", "192.0.2.3", "192.0.2.4"),
    policy: { kind: "weighted", groups },
  });
  const ask = served(zone);
  const counts = new Map<string, number>();
  for (let index = 0; index < 10_000; index++) {
    const key = [...ask(name, "A").matchAll(/A 192\.0\.2\.(\d)/g)]
      .map((match) => match[1])
      .sort()
      .join("");
    counts.set(key, (counts.get(key) ?? 0) + 1);
  }
  assert.deepEqual([...counts.keys()].sort(), ["12", "3"]);
  assert.ok(Math.abs(counts.get("3")! - 1_000) < 120, `${counts.get("3")}`);
  put(zone, {
    ...a(name, "192.0.2.4"),
    policy: { kind: "weighted", groups: [{ weight: 0, data: ["192.0.2.4"] }] },
  });
  assert.equal(ask(name, "A"), `NOERROR aa an: ${name} A 192.0.2.4`);
});

test("counts weighted responses by the tag of the selected group, for up to 32 tags", () => {
  const name = "app.cloud.example.com";
  const authority = new Authority({ random: fixedRandom });
  const zone = new Zone(options);
  authority.setZone(zone);
  const drawnOf = (tags: readonly string[]): readonly number[] => tags.map((tag) => authority.drawnFor(tag));
  const askFor = (type: string): void => void exchange(authority, question(name, type));
  const weighted = (tag: string | undefined): void => {
    const groups = [{ weight: 1, data: ["192.0.2.1"], ...(tag === undefined ? {} : { tag }) }];
    put(zone, { ...a(name, "192.0.2.1"), policy: { kind: "weighted", groups } });
  };
  const tags = Array.from({ length: 40 }, (_, index) => `site-${index}`);
  for (const tag of tags) {
    weighted(tag);
    askFor("A");
    askFor("TXT");
  }
  askFor("A");
  const known = drawnOf(tags);
  assert.deepEqual(new Set(known.slice(0, 32)), new Set([1]));
  assert.deepEqual(
    known.slice(32),
    Array.from({ length: 8 }, () => 0),
  );
  assert.deepEqual(
    drawnOf(["", "elsewhere"]),
    [9, 0],
    "tags beyond the first 32, the last one queried twice",
  );
  weighted(undefined);
  askFor("A");
  put(zone, a(name, "192.0.2.1"));
  askFor("A");
  assert.deepEqual(drawnOf([""]), [10]);
});

test("recordSets returns all RRsets in canonical order", () => {
  const zone = new Zone(options);
  put(
    zone,
    a("b.cloud.example.com", "192.0.2.1"),
    a("z.a.cloud.example.com", "192.0.2.2"),
    a("a.cloud.example.com", "192.0.2.3"),
  );
  assert.deepEqual(
    [...zone.recordSets()].map((set) => `${set.name} ${set.type}`),
    [
      "cloud.example.com SOA",
      "cloud.example.com NS",
      "a.cloud.example.com A",
      "z.a.cloud.example.com A",
      "b.cloud.example.com A",
    ],
  );
});

test("a zone belongs to one authority", () => {
  const zone = new Zone(options);
  const authority = new Authority({ random: fixedRandom });
  authority.setZone(zone);
  authority.setZone(zone);
  assert.throws(() => new Authority({ random: fixedRandom }).setZone(zone), { code: "BadZone" });
  assert.equal(authority.removeZone("CLOUD.example.com"), true);
  assert.equal(authority.removeZone("cloud.example.com"), false);
  new Authority({ random: fixedRandom }).setZone(zone);
});

test("the closest zone answers, and its parent answers DS and refers once the child is removed", () => {
  const parent =
    "$ORIGIN example.com.\n$TTL 60\n@ SOA a b 1 2 3 4 5\n@ NS ns.x.\ncloud NS ns.y.\ncloud DS 1 13 2 aabb\nalias CNAME h.cloud\n";
  const child =
    "$ORIGIN cloud.example.com.\n$TTL 60\n@ SOA a b 1 2 3 4 5\n@ NS ns.y.\nh A 192.0.2.1\nup CNAME alias.example.com.\n";
  const both = authorityOf([parent, child]);
  const ask = (name: string, type: string): string => describe(exchange(both, question(name, type)));
  assert.equal(ask("h.cloud.example.com", "A"), "NOERROR aa an: h.cloud.example.com A 192.0.2.1");
  assert.equal(ask("cloud.example.com", "DS"), "NOERROR aa an: cloud.example.com DS 1 13 2 aabb");
  assert.equal(
    ask("up.cloud.example.com", "A"),
    "NOERROR aa an: up.cloud.example.com CNAME alias.example.com., alias.example.com CNAME h.cloud.example.com., h.cloud.example.com A 192.0.2.1",
  );
  assert.equal(
    ask("alias.example.com", "MX"),
    "NOERROR aa an: alias.example.com CNAME h.cloud.example.com. ns: cloud.example.com SOA a.cloud.example.com. b.cloud.example.com. 1 2 3 4 5",
  );
  both.removeZone("cloud.example.com");
  assert.equal(ask("h.cloud.example.com", "A"), "NOERROR ns: cloud.example.com NS ns.y.");
});

test("DNAME synthesizes a CNAME in the query's case, follows the chain, and gives YXDOMAIN on overflow", () => {
  const authority = authorityOf([caseZoneText]);
  const ask = (name: string, type: string): string => describe(exchange(authority, question(name, type)));
  assert.equal(
    ask("A.dn.p.test", "A"),
    "NOERROR aa an: dn.p.test DNAME target.p.test., A.dn.p.test CNAME A.target.p.test., A.target.p.test A 192.0.2.20",
  );
  assert.match(ask("dn.p.test", "A"), /^NOERROR aa ns/);
  assert.equal(
    ask("x.dnx.p.test", "A"),
    "NOERROR aa an: dnx.p.test DNAME www.example.org., x.dnx.p.test CNAME x.www.example.org.",
  );
  const long = ["a", "b", "c"].map((letter) => letter.repeat(63)).join(".");
  assert.match(ask(`${"d".repeat(46)}.${long}.dnx.p.test`, "A"), /^YXDOMAIN aa an: dnx.p.test DNAME/);
});

test("adds the addresses of an SRV target to the additional section", () => {
  const authority = authorityOf([caseZoneText]);
  assert.equal(
    describe(exchange(authority, question("srv.p.test", "SRV"))),
    "NOERROR aa an: srv.p.test SRV 1 2 443 www.p.test. ar: www.p.test A 192.0.2.1, www.p.test A 192.0.2.2, www.p.test AAAA 2001:db8::1",
  );
});

test("an update that passes back the apex RRsets does not duplicate the DNSKEY RRset", () => {
  const zone = new Zone(options);
  const key: RecordSet = { name: "cloud.example.com", type: "DNSKEY", ttl: 60, data: ["257 3 13 AAAA"] };
  zone.setApexExtra([key]);
  const text: RecordSet = { name: "cloud.example.com", type: "TXT", ttl: 60, data: ['"x"'] };
  put(zone, key, text);
  const types = zone.recordSetsOf("cloud.example.com").map(({ type }) => type);
  assert.deepEqual(types.sort(), ["DNSKEY", "NS", "SOA", "TXT"]);
});

test("a delta lists only the changed records of a small or large RRset", () => {
  for (const size of [2, 40]) {
    const zone = new Zone(options);
    const kept = Array.from({ length: size }, (_, at) => `192.0.2.${at}`);
    put(zone, a("app.cloud.example.com", ...kept, "192.0.2.100"));
    const lastOctets: unknown[] = [];
    using _observed = zone.observe(({ removed, added }) => {
      for (const records of [removed, added]) lastOctets.push(records.slice(1).map(({ rdata }) => rdata[3]));
    });
    put(zone, a("app.cloud.example.com", "192.0.2.101", ...kept));
    assert.deepEqual(lastOctets, [[100], [101]]);
  }
});
