import assert from "node:assert/strict";
import { test } from "node:test";
import { keptLabel, keptRecords, parseKept } from "./restart-records.ts";

const host = "app.example.com";

test("a kept answer is read back with both families and the host report, in any order of records", () => {
  const reportText = `"host=${host}" "phase=waiting" "since=1767225600"`;
  const answer = { targets: { A: ["192.0.2.1"], AAAA: ["2001:db8::1"] }, reportText };
  assert.deepEqual(parseKept(keptRecords(answer).toReversed(), host), answer);
});

test("a peer without targets differs from a missing record", () => {
  const answer = { targets: { A: [], AAAA: [] }, reportText: undefined };
  assert.deepEqual(parseKept(keptRecords(answer), host), answer);
  assert.equal(parseKept([], host), undefined);
  assert.equal(parseKept(['"v=spf1 -all"'], host), undefined);
});

test("invalid addresses and another host's report are ignored", () => {
  const records = [
    '"targets" "0.0.0.0" "example.org" "192.0.2.1"',
    '"host=other.example.com" "phase=waiting"',
  ];
  assert.deepEqual(parseKept(records, host), {
    targets: { A: ["192.0.2.1"], AAAA: [] },
    reportText: undefined,
  });
});

test("the label does not depend on the case of the geo tag", () => {
  assert.equal(keptLabel("EU", host), keptLabel("eu", host));
  assert.notEqual(keptLabel("eu", host), keptLabel("us", host));
});

test("the targets are kept without a report that would overflow the record set", () => {
  const reportText = `"host=${host}"${' "address=192.0.2.1"'.repeat(3_500)}`;
  assert.deepEqual(keptRecords({ targets: { A: ["192.0.2.1"], AAAA: [] }, reportText }), [
    '"targets" "192.0.2.1"',
  ]);
});
