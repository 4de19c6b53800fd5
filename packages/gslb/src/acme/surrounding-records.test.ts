import assert from "node:assert/strict";
import { test } from "node:test";
import { RecordIndex } from "../publish/record-index.ts";
import { SurroundingRecords } from "./surrounding-records.ts";

const challenge = "_acme-challenge.a.w.test";

function belowWildcard(recordType: string, first: readonly string[]) {
  const index = new RecordIndex();
  const set = (targets: readonly string[]) =>
    index.set({
      key: "a/b",
      since: "",
      isOwn: false,
      records: [{ dnsName: "*.w.test", recordType, recordTTL: 5, targets }],
    });
  set(first);
  return { set, surrounding: new SurroundingRecords(index, "test") };
}

test("a large wildcard is copied whole, and a change to its last target outdates the copies", () => {
  const targets = Array.from({ length: 250 }, (_, index) => `192.0.2.${index}`);
  const { set, surrounding } = belowWildcard("A", targets);
  const [copy] = surrounding.wildcardCopies(challenge).get("a.w.test")!;
  assert.deepEqual([copy!.ttl, copy!.data], [5, targets]);
  set(targets.slice(0, -1));
  assert.equal(surrounding.isOutdatedBy("*.w.test"), true);
});

test("both copies of a WKS record count with their bitmap", () => {
  assert.ok(belowWildcard("WKS", ["192.0.2.1 6 65535"]).surrounding.copyBytes(challenge) > 2 * 8_192);
});

test("an invalid record does not mask a newer one that redirects a challenge", () => {
  const index = new RecordIndex();
  for (const [key, target] of Object.entries({ a: "", b: "ns.y" }))
    index.set({
      key,
      since: "",
      isOwn: false,
      records: [{ dnsName: "sub.x", recordType: "NS", targets: [target] }],
    });
  assert.equal(
    new SurroundingRecords(index, "x").redirection("_acme-challenge.sub.x"),
    "the NS record at sub.x",
  );
});
