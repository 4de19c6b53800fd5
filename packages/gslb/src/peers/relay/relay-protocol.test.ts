import assert from "node:assert/strict";
import { test } from "node:test";
import type { Answered } from "@meridian/dns";
import { metadataName, publishedName, publishedText } from "../../protocol/published-host.ts";
import { applyTransfer } from "../../testdata/apply-transfer.ts";
import { TransferredView } from "../transferred-view.ts";
import { relayOrigin, reportIn, reportSections, withOrigin } from "./relay-protocol.ts";
import { finish } from "../../tasks/steps.ts";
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

test("a report without a serial has the time of the last NOTIFY instead of an SOA record", () => {
  const withoutSerial = {
    ...report,
    serial: undefined,
    notifiedMs: 70,
    forwards: true,
    lacksZone: true,
  } as const;
  const sections = reportSections(origin, withoutSerial);
  assert.deepEqual(sections.answers, []);
  assert.deepEqual(reportIn({ ...response, records: [], ...sections }, origin), withoutSerial);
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
    finish(relayed.updateInSteps(direct, serial));
    const served = relayed.current!;
    const transfer = { kind: "whole", soa: served.soa, sets: [...served.recordSets()], server } as const;
    applyTransfer(copy, withOrigin(transfer, `_localtargets.${zone}`));
    assert.equal(copy.records.size, (content.length - 1) / 2);
    assert.deepEqual([copy.serial, copy.records, copy.metadata], [serial, direct.records, direct.metadata]);
  }
});

test("a relayed zone changes only in the last step, to the content that the view had in the first", () => {
  const zone = "cloud.example.com";
  const relayed = new RelayedZone(relayOrigin("us", zone), zone);
  const view = { records: new Map(), metadata: new Map(), reports: new Map() };
  const setAll = (address: string) => {
    for (let at = 0; at < 10; at++) view.records.set(`h${at}.${zone}`, { A: [address], AAAA: [] });
  };
  const served = () => {
    const sets = [...relayed.current!.recordSets()].filter(({ type }) => type === "A");
    return [relayed.current!.serial, ...new Set(sets.flatMap(({ data }) => data))].join(" ");
  };
  setAll("192.0.2.1");
  finish(relayed.updateInSteps(view, 3e9));
  setAll("192.0.2.2");
  const between: string[] = [];
  for (const steps = relayed.updateInSteps(view, 3e9 + 5); !steps.next().done; setAll("192.0.2.3"))
    between.push(served());
  assert.ok(between.length >= 10);
  assert.deepEqual([...new Set(between), served()], ["3000000000 192.0.2.1", "3000000005 192.0.2.2"]);
  finish(relayed.updateInSteps(view, 3e9 + 6));
  assert.equal(served(), "3000000006 192.0.2.3");
});
