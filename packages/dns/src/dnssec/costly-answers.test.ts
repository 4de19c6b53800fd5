import assert from "node:assert/strict";
import { test } from "node:test";
import { authorityOf, caseZoneText } from "../testdata/case-zone.ts";
import { askSigned, ManualClock, signZones } from "../testdata/signed-zone.ts";

// One name's records must not make its answers so costly that other names suffer.

const overTcp = { client: { transport: "tcp" } } as const;
const lines = (length: number, line: (index: number) => string): string =>
  Array.from({ length }, (_, index) => `${line(index)}\n`).join("");

function signed(text: string, options = {}) {
  const clock = new ManualClock();
  const authority = authorityOf([`${caseZoneText}\n${text}\n`], { clock });
  const { counters } = signZones(authority, ["p.test"], { clock, ...options }).answers;
  return { authority, counters };
}

for (const [kind, query] of [
  ["wildcard", (index: number) => [`q${index}.all.p.test`, "A"] as const],
  ["ANY", () => ["types.p.test", "ANY"] as const],
] as const)
  test(`a flood of ${kind} answers leaves other names their cached signatures and their rate`, () => {
    const text = `*.all A 192.0.2.1\n${lines(200, (index) => `types TYPE${1000 + index} \\# 0`)}`;
    const { authority, counters } = signed(text, { signaturesPerSecond: 100, cacheOctetsMax: 16_000 });
    askSigned(authority, ["www.p.test", "A"], overTcp);
    for (let index = 0; index < 101; index++) askSigned(authority, query(index), overTcp);
    assert.equal(counters.made, 101);
    for (const type of ["A", "AAAA"])
      assert.equal(askSigned(authority, ["www.p.test", type], overTcp).answers.at(-1)?.type, "RRSIG");
    assert.equal(counters.made, 102);
  });

test("a DS set that exceeds the response is not signed", () => {
  const { authority, counters } = signed(
    `cut NS ns.invalid.\n${lines(100, (tag) => `cut DS ${tag} 13 99 00`)}`,
  );
  assert.deepEqual([askSigned(authority, ["cut.p.test", "A"]).truncated, counters.made], [true, 0]);
  assert.equal(askSigned(authority, ["cut.p.test", "A"], overTcp).authority.length, 102);
});

test("signing stops once the additional records no longer fit", () => {
  const { authority, counters } = signed(lines(40, (index) => `mx MX 1 m${index}\nm${index} A 192.0.2.1`));
  const { answers, additional } = askSigned(authority, ["mx.p.test", "MX"]);
  assert.deepEqual([answers.length, additional.length, counters.made], [41, 0, 1]);
});

test("at most about 8,192 addresses are read for additional records", () => {
  const authority = authorityOf([`${caseZoneText}\n${lines(100, (index) => `mx MX ${index} pool`)}`]);
  const data = Array.from({ length: 1_024 }, (_, index) => `10.0.${index >> 8}.${index & 255}`);
  const policy = { kind: "geo", weights: data.map((address) => ({ weight: 1, data: [address] })) } as const;
  const name = "pool.p.test";
  authority.zone("p.test")!.replace(new Map([[name, [{ name, type: "A", ttl: 5, data, policy }]]]));
  const { answers, additional } = askSigned(authority, ["mx.p.test", "MX"], overTcp);
  assert.deepEqual([answers.length, additional.length], [100, 8]);
});

test("the signature of a record with the largest TTL expires in about two years", () => {
  const { authority } = signed("old 2147483647 A 192.0.2.1");
  const [expiration, inception] = askSigned(authority, ["old.p.test", "A"])
    .answers[1]!.data.split(" ")
    .slice(4);
  assert.deepEqual([inception!.slice(0, 4), expiration!.slice(0, 4)], ["2023", "2025"]);
});

test("an alias at a wildcard reuses the signature of its target", () => {
  const { authority, counters } = signed("*.all CNAME www");
  for (const name of ["www.p.test", "q.all.p.test"]) askSigned(authority, [name, "A"]);
  assert.deepEqual([counters.made, counters.reused], [2, 1]);
});
