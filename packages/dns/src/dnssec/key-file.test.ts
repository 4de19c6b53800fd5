import assert from "node:assert/strict";
import { generateKeyPairSync } from "node:crypto";
import { test } from "node:test";
import { inspect } from "node:util";
import { fixedRandom } from "../testdata/case-zone.ts";
import { generateKey } from "./generate-key.ts";
import { keyFromFiles, keyFromPem, keyToFiles } from "./key-file.ts";
import { keyState } from "./signing-key.ts";

const at = Date.UTC(2026, 10, 30, 12) / 1000;
const key = generateKey(fixedRandom, {
  secureEntryPoint: true,
  times: { publish: at, activate: at + 60, retire: at + 120, remove: at + 180 },
});
const files = keyToFiles("p.test", key);

test("a key and its times round-trip through key files", () => {
  assert.deepEqual(keyFromFiles("P.test.", files), key);
});

test("a key's state follows its timing metadata", () => {
  const states = [-1, 0, 60, 120, 180].map((seconds) => keyState(key, at + seconds));
  assert.deepEqual(states, ["hidden", "published", "active", "retired", "removed"]);
});

test("a key without times is active, and a key with only Publish is not", () => {
  const timeless = files.privateText.replace(/^(Created|Publish|Activate|Inactive|Delete):.*\n/gm, "");
  assert.equal(keyState(keyFromFiles("p.test", { ...files, privateText: timeless }), 0), "active");
  const waiting = files.privateText.replace(/^(Activate|Inactive|Delete):.*\n/gm, "");
  assert.equal(keyState(keyFromFiles("p.test", { ...files, privateText: waiting }), at + 1e9), "published");
});

for (const [what, change, problem] of [
  [
    "another zone's key",
    { publicText: files.publicText.replace("p.test", "q.test") },
    /belongs to zone q\.test/,
  ],
  [
    "a DNSKEY record of 500,000 words",
    { publicText: `p.test. DNSKEY 257 3 13 ${"A ".repeat(500_000)}` },
    /has over 4096 characters/,
  ],
  [
    "mismatched public and private keys",
    { publicText: keyToFiles("p.test", { ...key, publicKey: new Uint8Array(64) }).publicText },
    /does not match the \.private file/,
  ],
  [
    "an unsupported algorithm",
    { privateText: files.privateText.replace("13 (ECDSAP256SHA256)", "8 (RSASHA256)") },
    /algorithm 8/,
  ],
  ["an unknown format", { privateText: "-----BEGIN" }, /Private-key-format/],
  [
    "a scalar of zero",
    { privateText: files.privateText.replace(/PrivateKey: .*/, `PrivateKey: ${"A".repeat(43)}=`) },
    /not a valid P-256 scalar/,
  ],
  [
    "a short scalar",
    { privateText: files.privateText.replace(/PrivateKey: .*/, "PrivateKey: AAAA") },
    /32 bytes, got 3/,
  ],
  [
    "invalid base64",
    { privateText: files.privateText.replace(/PrivateKey: .*/, "PrivateKey: se(ret") },
    /not valid base64/,
  ],
  [
    "times out of order",
    { privateText: files.privateText.replace(/Inactive: .*/, "Inactive: 20200101000000") },
    /must be in this order/,
  ],
] as const) {
  test(`key files with ${what} are rejected without leaking the secret`, () => {
    assert.throws(
      () => keyFromFiles("p.test", { ...files, ...change }),
      (error: Error & { code?: string }) => {
        assert.equal(error.code, "BadKey");
        assert.match(error.message, problem);
        assert.doesNotMatch(inspect(error), /se\(ret|BwcHBwcH/);
        return true;
      },
    );
  });
}

test("PEM keys are read from PKCS #8 and SEC 1, and must use P-256", () => {
  const fields = { secureEntryPoint: false, times: { publish: 0, activate: 0 } };
  const pair = generateKeyPairSync("ec", { namedCurve: "P-256" });
  const [pkcs8, sec1] = (["pkcs8", "sec1"] as const).map((type) =>
    keyFromPem(pair.privateKey.export({ format: "pem", type }), fields),
  );
  assert.deepEqual(pkcs8, sec1);
  const other = generateKeyPairSync("ed25519").privateKey.export({ format: "pem", type: "pkcs8" });
  assert.throws(() => keyFromPem(other, fields), { code: "BadKey" });
  assert.throws(() => keyFromPem("nothing", fields), { code: "BadKey" });
});
