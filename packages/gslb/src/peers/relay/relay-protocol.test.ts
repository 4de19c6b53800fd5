import assert from "node:assert/strict";
import { test } from "node:test";
import type { Answered } from "@meridian/dns";
import { metadataName, publishedName, publishedText } from "../../protocol/published-host.ts";
import { applyTransfer } from "../../testdata/apply-transfer.ts";
import { TransferredView } from "../transferred-view.ts";
import { relayOrigin, reportIn, reportSections, withOrigin } from "./relay-protocol.ts";
import { RelayedZone } from "./relayed-zone.ts";

const server = { address: "10.0.0.3", port: 53 };
const origin = relayOrigin("us", "cloud.example.com");
const report = { serial: 4_000_000_000, ageMs: 120, timeoutMs: 2000, restartMs: 0 };
const { answers, additional } = reportSections(origin, report);
const response: Answered = {
  state: "answered",
  outcome: "data",
  authoritative: false,
  records: answers,
  authority: [],
  additional,
  server,
};

test("a report needs an SOA record at the relayed zone's origin and valid numbers", () => {
  assert.deepEqual(reportIn(response, origin), report);
  for (const changed of [
    { records: [] },
    { records: [{ ...answers[0]!, name: "cloud.example.com" }] },
    { additional: [] },
    { additional: [{ ...additional[0]!, data: '"age=-1" "timeout=1" "restart=0"' }] },
  ])
    assert.equal(reportIn({ ...response, ...changed }, origin), undefined);
});

test("the longest names of a long zone survive a relay, also after a serial reset", () => {
  const zone = `${`${"z".repeat(50)}.`.repeat(3)}${"y".repeat(40)}.example.com`;
  const hosts = [zone, `${"h".repeat(33)}.${zone}`, `${"h".repeat(34)}.${zone}`];
  const sets = [
    ...hosts.flatMap((host) => [
      { name: publishedName(host, zone), type: "AAAA", ttl: 7, data: ["2001:db8::1"] },
      { name: publishedName(host, zone), type: "TXT", ttl: 7, data: [publishedText(host, zone, '"v=1"')] },
    ]),
    { name: metadataName("cluster", zone), type: "TXT", ttl: 7, data: ['"a"'] },
  ];
  assert.equal(sets[0]!.name.length, 253);
  const relayed = new RelayedZone(relayOrigin("a-rather-long-geo-tag", zone), zone);
  const times = { refresh: 0, retry: 0, expire: 0, minimum: 0, ttl: 0 };
  for (const [serial, content] of [
    [9, sets],
    [3, sets.slice(2)],
  ] as const) {
    const [direct, copy] = [new TransferredView(zone), new TransferredView(zone)];
    applyTransfer(direct, {
      kind: "whole",
      soa: { mname: ".", rname: ".", serial, ...times },
      sets: content,
      server,
    });
    const served = relayed.update(direct, serial);
    const transfer = { kind: "whole", soa: served.soa, sets: [...served.recordSets()], server } as const;
    applyTransfer(copy, withOrigin(transfer, `_localtargets.${zone}`));
    assert.equal(copy.records.size, (content.length - 1) / 2);
    assert.deepEqual([copy.serial, copy.records, copy.metadata], [serial, direct.records, direct.metadata]);
  }
});
