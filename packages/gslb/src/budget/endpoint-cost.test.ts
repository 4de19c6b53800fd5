import assert from "node:assert/strict";
import { test } from "node:test";
import { Zone } from "@meridian/dns";
import { toRecordSet } from "../publish/record-data.ts";
import { defaultAnswerModes } from "../decide/answer-modes.ts";
import { canonicalType } from "../publish/canonical-text.ts";
import { demandOf } from "./endpoint-admission.ts";
import { recordBytes } from "./endpoint-cost.ts";
import { keptRecordBytes } from "./settings-cost.ts";

const name = "app.cloud.example.com";
const times = (length: number, item: (index: number) => string) =>
  Array.from({ length }, (_, index) => item(index));
const longName = (index: number) => `h${index}.${"a.".repeat(110)}test`;

test("small records of any common type cost 4 bytes per character of a target", () => {
  for (const [recordType, target] of [
    ["A", "192.0.2.1"],
    ["CNAME", longName(0)],
    ["MX", "10 mail.example.com"],
  ] as const)
    assert.equal(recordBytes({ dnsName: name, recordType, targets: [target] }), 1_748 + 4 * target.length);
});

const shapes: readonly (readonly [shape: string, type: string, targets: string[]])[] = [
  ["long values", "TXT", times(200, (index) => `${index}`.padEnd(250, "x"))],
  ["multi-byte characters", "TXT", times(200, (index) => `${index}`.padEnd(80, "語"))],
  ["many addresses", "AAAA", times(2_000, (index) => `::${index}`)],
  ["long names", "MX", times(200, (index) => `10 ${longName(index)}`)],
  ["long names", "NS", times(200, longName)],
  ["address hints", "HTTPS", [`1 . ipv6hint=${times(3_000, () => "::").join()}`]],
  ["type bitmaps", "CSYNC", [`1 0 ${times(200, (index) => `TYPE${511 + 256 * index}`).join(" ")}`]],
  ["port bitmaps", "WKS", times(7, (index) => `192.0.2.${index} 6 65535`)],
];

for (const [shape, recordType, targets] of shapes)
  test(`the estimate of ${recordType} records with ${shape} covers their copies in memory`, () => {
    const soa = { mname: name, rname: name, serial: 1, refresh: 1, retry: 1, expire: 1, minimum: 1, ttl: 1 };
    const zone = new Zone({ origin: "cloud.example.com", soa, nameServers: [name], nameServerTtl: 1 });
    const { set } = toRecordSet(
      { name, type: canonicalType(recordType), ttl: 1, targets, labels: {} },
      defaultAnswerModes,
    );
    const { contents, problems } = zone.prepare(new Map([[name, [set]]]));
    assert.deepEqual(problems, []);
    const { sets, words } = contents[0]!;
    assert.deepEqual(sets, [], "a prepared change keeps no second copy");
    // The prepared block, its size class in the zone, and garbage.
    assert.ok(recordBytes({ dnsName: name, recordType, targets }) >= 3.5 * words!.byteLength);
  });

test("the estimate grows with the parts of the answers, label text, an invalid type and challenge values", () => {
  const targets = times(1_000, String);
  assert.ok(recordBytes({ dnsName: `_ACME-challenge.${name}`, recordType: "TXT", targets }) > 500_000);
  assert.ok(recordBytes({ labels: { "meridian-shares": times(1_000, () => "1:::1").join(" ") } }) > 500_000);
  assert.ok(recordBytes({ labels: { note: "x".repeat(600_000) } }) > 500_000);
  assert.ok(recordBytes({ recordType: "X".repeat(100_000) }) > 500_000);
});

test("a deep name costs more in a DNSEndpoint that a Gslb controls", () => {
  const object = { apiVersion: "v1", kind: "DNSEndpoint", metadata: {} };
  const records = [{ dnsName: longName(0) }];
  const bytes = (isOwn: boolean) =>
    demandOf({ object, source: { key: "a", since: "", isOwn, records } }).bytes;
  assert.ok(bytes(true) > 2.5 * bytes(false));
});

test("the bitmap of a WKS or NXT record is counted, however its type is spelled", () => {
  for (const recordType of ["wks", "TYPE11", "nxt", "TYPE30"])
    assert.ok(recordBytes({ recordType, targets: ["x"] }) > 8_192, recordType);
});

test("stored records count for a Gslb only while its spec is invalid", () => {
  const stored = { dnsName: "a.x", targets: ["192.0.2.1"] };
  const bytesOf = (type: string) =>
    keptRecordBytes(
      { apiVersion: "k8gb.io/v1beta1", kind: "Gslb", metadata: {}, spec: { strategy: { type } } },
      () => [stored],
    );
  assert.deepEqual(["roundRobin", "invalid"].map(bytesOf), [0, recordBytes(stored)]);
});
