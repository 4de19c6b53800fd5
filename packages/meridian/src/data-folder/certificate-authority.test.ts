import assert from "node:assert/strict";
import { X509Certificate } from "node:crypto";
import { test } from "node:test";
import { silentLogger, type Runtime } from "@meridian/runtime";
import { createCertificateAuthority, createServerIdentity } from "./certificate-authority.ts";
import { isUsable } from "./identity.ts";

const dayMs = 24 * 60 * 60 * 1000;
const start = Date.UTC(2026, 10, 30);

function runtimeAt(now: number): Runtime {
  return {
    clock: { now: () => now },
    random: { bytes: (length: number) => new Uint8Array(length).fill(7) },
    log: silentLogger,
  } as unknown as Runtime;
}

const authority = await createCertificateAuthority(runtimeAt(start));
const addresses = ["127.0.10.1"];
const identity = await createServerIdentity(runtimeAt(start), authority, { commonName: "eu", addresses });

test("a server's certificate is signed by the CA and names its addresses", () => {
  const certificate = new X509Certificate(identity.certificatePem);
  const ca = new X509Certificate(authority.certificatePem);
  assert(certificate.checkIssued(ca) && certificate.verify(ca.publicKey));
  assert.equal(certificate.checkIP("127.0.10.1"), "127.0.10.1");
  assert.equal(certificate.checkIP("127.0.10.2"), undefined);
  assert(ca.ca && !certificate.ca);
  assert.equal(certificate.publicKey.asymmetricKeyDetails?.namedCurve, "prime256v1");
});

const other = await createServerIdentity(runtimeAt(start), authority, { commonName: "eu", addresses });
const otherAuthority = await createCertificateAuthority(runtimeAt(start));

const cases = [
  { name: "fresh", expect: true },
  { name: "for another address", wanted: { authority, address: "127.0.11.1" }, expect: false },
  { name: "of another CA", wanted: { authority: otherAuthority }, expect: false },
  { name: "31 days before its end", now: start + (365 - 31) * dayMs, expect: true },
  { name: "29 days before its end", now: start + (365 - 29) * dayMs, expect: false },
  { name: "from the future", now: start - dayMs, expect: false },
  { name: "that is corrupt", identity: { ...identity, certificatePem: "x" }, expect: false },
  {
    name: "with a mismatched key",
    identity: { certificatePem: identity.certificatePem, privateKeyPem: other.privateKeyPem },
    expect: false,
  },
];

for (const { name, expect, ...given } of cases) {
  test(`a server identity ${name} is ${expect ? "kept" : "replaced"}`, () => {
    const runtime = runtimeAt(given.now ?? start);
    const wanted = given.wanted ?? { authority, address: "127.0.10.1" };
    assert.equal(isUsable(runtime, given.identity ?? identity, wanted), expect);
  });
}

test("a CA is kept until a month before it expires", () => {
  assert(isUsable(runtimeAt(start + 3600 * dayMs), authority, { authority }));
  assert(!isUsable(runtimeAt(start + 3630 * dayMs), authority, { authority }));
});
