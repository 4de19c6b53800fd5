import assert from "node:assert/strict";
import { test } from "node:test";
import type { RecordSet, ZoneSoa } from "@meridian/dns";
import { publishedName, publishedText } from "../protocol/published-host.ts";
import { applyTransfer } from "../testdata/apply-transfer.ts";
import { TransferredView, type ViewTransferContent } from "./transferred-view.ts";

const zone = "cloud.example.com";
const server = { address: "10.0.0.2", port: 53 };
const soa = (serial: number): ZoneSoa => ({
  mname: "ns.x",
  rname: "host.x",
  serial,
  refresh: 1,
  retry: 1,
  expire: 1,
  minimum: 1,
  ttl: 1,
});

/** Parses lines such as `a A 5 192.0.2.1 192.0.2.2`. In TXT data, `_` is a space. */
function sets(...lines: readonly string[]): readonly RecordSet[] {
  return lines.map((line) => {
    const [label, type, ttl, ...data] = line.split(" ");
    const name = label === "@" ? `_localtargets.${zone}` : `${label}._localtargets.${zone}`;
    return { name, type: type!, ttl: Number(ttl), data: data.map((text) => text.replaceAll("_", " ")) };
  });
}

const whole = (serial: number, ...lines: readonly string[]): ViewTransferContent => ({
  kind: "whole",
  soa: soa(serial),
  sets: sets(...lines),
  server,
});
const changes = (
  serial: number,
  removed: readonly string[],
  added: readonly string[],
): ViewTransferContent => ({
  kind: "changes",
  soa: soa(serial),
  removed: sets(...removed),
  added: sets(...added),
  server,
});
const failover = '"v=1"_"strategy=failover"_"primary=eu"';
const app = `app.${zone}`;

test("an AXFR gives the peer's hosts, policies and targets", () => {
  const copy = new TransferredView(zone);
  assert.deepEqual([copy.serial, copy.declares(app)], [undefined, false]);
  const change = applyTransfer(
    copy,
    whole(
      7,
      `app TXT 5 ${failover}`,
      "app A 5 192.0.2.1 192.0.2.2",
      "app AAAA 5 2001:db8::1",
      `*.x TXT 9 ${failover}`,
      "@ NS 5 ns.",
    ),
  );
  assert.deepEqual([...change!.hosts].sort(), [`*.x.${zone}`, app]);
  assert.equal(change!.declaredHostsChanged, true);
  assert.deepEqual([copy.serial, [...copy.hosts()].length], [7, 2]);
  assert.deepEqual(
    [copy.records.get(app)?.A, copy.records.get(app)?.AAAA],
    [["192.0.2.1", "192.0.2.2"], ["2001:db8::1"]],
  );
  assert.deepEqual(copy.policy(app), {
    strategy: { type: "failover", primaryGeoTag: "eu" },
    strategyName: "failover",
    ttlSeconds: 5,
    splitBrainThresholdSeconds: 0,
  });
  assert.deepEqual([copy.declares(`*.x.${zone}`), copy.records.get(`*.x.${zone}`)?.A], [true, []]);
  assert.deepEqual([copy.declares(`other.${zone}`), copy.policy(`other.${zone}`)], [false, undefined]);
});

test("an IXFR changes only the hosts that it names, and reports whether the declared hosts changed", () => {
  const copy = new TransferredView(zone);
  applyTransfer(copy, whole(7, `app TXT 5 ${failover}`, "app A 5 192.0.2.1", `b TXT 5 ${failover}`));
  const moved = applyTransfer(copy, changes(8, ["app A 5 192.0.2.1"], ["app A 5 192.0.2.9"]));
  assert.deepEqual([[...moved!.hosts], moved!.declaredHostsChanged, copy.serial], [[app], false, 8]);
  assert.deepEqual(copy.records.get(app)?.A, ["192.0.2.9"]);
  const emptied = applyTransfer(copy, changes(9, ["app A 5 192.0.2.9"], []));
  assert.deepEqual(
    [emptied!.declaredHostsChanged, copy.declares(app), copy.records.get(app)?.A],
    [false, true, []],
  );
  const gone = applyTransfer(copy, changes(10, [`app TXT 5 ${failover}`], []));
  assert.deepEqual(
    [gone!.declaredHostsChanged, copy.declares(app), [...copy.hosts()].length],
    [true, false, 1],
  );
  const later = applyTransfer(copy, changes(11, [`b TXT 5 ${failover}`], [`b TXT 6 ${failover}`]));
  assert.deepEqual([later!.declaredHostsChanged, copy.policy(`b.${zone}`)?.ttlSeconds], [true, 6]);
});

test("a second AXFR reports the hosts that differ", () => {
  const copy = new TransferredView(zone);
  applyTransfer(
    copy,
    whole(7, `app TXT 5 ${failover}`, "app A 5 192.0.2.1", "b A 5 192.0.2.2", "c A 5 192.0.2.3"),
  );
  const change = applyTransfer(
    copy,
    whole(9, `app TXT 5 ${failover}`, "app A 5 192.0.2.1", "b A 5 192.0.2.7"),
  );
  assert.deepEqual([...change!.hosts].sort(), [`b.${zone}`, `c.${zone}`]);
});

for (const [what, removed, added] of [
  ["a record that is not there is removed", ["app A 5 192.0.2.8"], []],
  ["a record that is there is added", [], ["app A 5 192.0.2.1"]],
  ["a host that is not there loses one", ["z A 5 192.0.2.1"], []],
] as const)
  test(`an IXFR in which ${what} is rejected and changes nothing`, () => {
    const copy = new TransferredView(zone);
    applyTransfer(copy, whole(7, "app A 5 192.0.2.1"));
    assert.equal(applyTransfer(copy, changes(8, removed, added)), undefined);
    assert.deepEqual([copy.serial, copy.records.get(app)?.A], [7, ["192.0.2.1"]]);
  });

test("the shortened name of a long host is dropped with the host", () => {
  const label = "a".repeat(58);
  const host = `${[label, label, label, label].join(".")}.${zone}`;
  const name = publishedName(host, zone).split(".")[0]!;
  const text = publishedText(host, zone, failover.replaceAll("_", " ")).replaceAll(" ", "_");
  const copy = new TransferredView(zone);
  const isKnownAfter = (serial: number): boolean => {
    applyTransfer(copy, changes(serial, [], [`${name} A 5 192.0.2.1`]));
    return copy.declares(host);
  };
  applyTransfer(copy, whole(7, `${name} TXT 5 ${text}`));
  assert.equal(isKnownAfter(8), true);
  applyTransfer(copy, changes(9, [`${name} TXT 5 ${text}`, `${name} A 5 192.0.2.1`], []));
  assert.equal(isKnownAfter(10), false);
  applyTransfer(copy, whole(11, `${name} TXT 5 ${text}`));
  applyTransfer(copy, whole(12, "app A 5 192.0.2.1"));
  assert.equal(isKnownAfter(13), false);
});

test("unknown record types are ignored", () => {
  const copy = new TransferredView(zone);
  applyTransfer(copy, whole(7, "app HTTPS 5 1_."));
  assert.equal(copy.declares(app), false);
});

test("an IXFR that does not match the metadata or a policy is rejected", () => {
  const copy = new TransferredView(zone);
  applyTransfer(copy, whole(7, '--cluster TXT 5 "drain=us"', `app TXT 5 ${failover}`));
  for (const transfer of [
    changes(8, ['--cluster TXT 5 "drain=eu"'], []),
    changes(8, [], ['--cluster TXT 5 "drain=us"']),
    changes(8, [], ['app TXT 5 "v=1"']),
  ])
    assert.equal(applyTransfer(copy, transfer), undefined);
  assert.deepEqual([copy.serial, copy.metadata.get("cluster")], [7, ['"drain=us"']]);
});
