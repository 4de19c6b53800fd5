import assert from "node:assert/strict";
import { test } from "node:test";
import type { DnsQueryOptions } from "../client/query.ts";
import type { Verdict } from "../client/verdict.ts";
import { rdataToText } from "../message/rdata.ts";
import { typeDnskey } from "../message/type-numbers.ts";
import { testKey } from "../testdata/signed-zone.ts";
import { fetchPeerKeys, hasDs, isKeyPublished } from "./peer-keys.ts";
import { dnskeyOf, dsToText } from "./signing-key.ts";

const server = { address: "192.0.2.1", port: 53 };
const question = { servers: [server], deadlineMs: 1_000 };
const subject = { zone: "p.test", ownKeysLabel: "_own-dnskey" };
const [ksk, zsk] = [testKey(1, true), testKey(2, false)];
const text = (key: typeof ksk): string => rdataToText(typeDnskey, dnskeyOf(key));

/** A fake peer with RRsets keyed by `name type`. Other queries get `otherwise` or NODATA. */
function peer(sets: Readonly<Record<string, readonly string[]>>, otherwise?: Verdict) {
  return {
    query: ({ name, type }: DnsQueryOptions): Promise<Verdict> => {
      const data = sets[`${name} ${type}`];
      if (data === undefined && otherwise !== undefined) return Promise.resolve(otherwise);
      return Promise.resolve({
        state: "answered",
        outcome: data === undefined ? "nodata" : "data",
        authoritative: true,
        records: (data ?? []).map((one) => ({ name, type, ttl: 60, data: one })),
        authority: [],
        additional: [],
        server,
      });
    },
  };
}

test("fetchPeerKeys returns a peer's keys and which of them request a DS record", async () => {
  const found = await fetchPeerKeys(
    peer({ "_own-dnskey.p.test DNSKEY": [text(ksk), text(zsk)], "_own-dnskey.p.test CDNSKEY": [text(ksk)] }),
    subject,
    question,
  );
  assert.deepEqual(found, {
    state: "known",
    keys: [
      { dnskey: dnskeyOf(ksk), wantsDs: true },
      { dnskey: dnskeyOf(zsk), wantsDs: false },
    ],
  });
});

const rsa = "257 3 8 AwEAAag=";
for (const [what, sets, otherwise, reason] of [
  ["that is unreachable", {}, { state: "unreachable", reason: "query timed out" }, /query timed out/],
  ["that refuses", {}, { state: "refused", rcode: "REFUSED", server }, /REFUSED/],
  ["that does not sign", {}, undefined, /does not sign/],
  [
    "that answers only one of the queries",
    { "_own-dnskey.p.test DNSKEY": [text(ksk)] },
    { state: "unreachable", reason: "gone" },
    /gone/,
  ],
  ["with another algorithm", { "_own-dnskey.p.test DNSKEY": [rsa] }, undefined, /algorithm 8/],
  [
    "with a non-zone key",
    { "_own-dnskey.p.test DNSKEY": [text(zsk).replace("256", "0")] },
    undefined,
    /flags 0/,
  ],
  ["with a short key", { "_own-dnskey.p.test DNSKEY": ["257 3 13 AAAA"] }, undefined, /invalid length/],
  [
    "with many keys",
    { "_own-dnskey.p.test DNSKEY": Array.from({ length: 7 }, (_, index) => text(testKey(10 + index, true))) },
    undefined,
    /more than 6/,
  ],
] as const) {
  test(`the keys of a peer ${what} are reported as unknown`, async () => {
    const found = await fetchPeerKeys(peer(sets, otherwise), subject, question);
    assert.ok(found.state === "unknown");
    assert.match(found.reason, reason);
  });
}

test("isKeyPublished and hasDs return true, false, or undefined on failure", async () => {
  const asked = { zone: "p.test", key: ksk };
  const silent = peer({}, { state: "unreachable", reason: "query timed out" });
  assert.equal(
    await isKeyPublished(peer({ "p.test DNSKEY": [text(zsk), text(ksk)] }), asked, question),
    true,
  );
  assert.equal(await isKeyPublished(peer({ "p.test DNSKEY": [text(zsk)] }), asked, question), false);
  assert.equal(await isKeyPublished(silent, asked, question), undefined);
  assert.equal(await hasDs(peer({ "p.test DS": [dsToText("p.test", ksk)] }), asked, question), true);
  assert.equal(await hasDs(peer({}), asked, question), false);
  assert.equal(await hasDs(silent, asked, question), undefined);
});
