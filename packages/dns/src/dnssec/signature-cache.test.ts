import assert from "node:assert/strict";
import test from "node:test";
import { CanonicalSet } from "./canonical-set.ts";
import { SignatureCache, signatureCacheBytes, type SignedSet } from "./signature-cache.ts";

const signer = {};

function setOf(number: number): CanonicalSet {
  const set = new CanonicalSet();
  set.begin(Uint8Array.of(1, 97, 0), { type: 1, ttl: 60 });
  set.add(Uint8Array.of(10, 0, number >> 8, number), 0, 4);
  set.finish();
  return set;
}

const signedOf = (number: number): SignedSet => ({
  signatures: [0, 1].map((key) => new Uint8Array(85).fill(number + key)),
  inception: 1_800_000_000,
  renewAt: 1_800_000_000 + number,
  staleAt: 3_000_000_000,
  signer,
  epoch: number,
});

test("an entry is returned whole or not at all, and a used one outlasts any number of others", () => {
  const cache = new SignatureCache(8_000);
  cache.store(setOf(0), signedOf(0));
  for (let number = 1; number < 2_000; number++) {
    cache.store(setOf(number), signedOf(number));
    assert.deepEqual(cache.find(setOf(number), signer), signedOf(number));
    assert.deepEqual(cache.find(setOf(0), signer), signedOf(0));
    const earlier = Math.max(0, number - (number % 40));
    assert.deepEqual(cache.find(setOf(earlier), signer) ?? signedOf(earlier), signedOf(earlier));
    assert.ok(cache.octets <= 8_000);
  }
  assert.equal(cache.find(setOf(1), signer), undefined);
});

test("an entry matches neither another signer nor other content with its hash", () => {
  const cache = new SignatureCache(8_000);
  const other = {};
  cache.store(setOf(1), signedOf(1));
  cache.store(setOf(2), { ...signedOf(2), signer: other });
  assert.equal(cache.find(setOf(1), other), undefined);
  assert.equal(cache.find(Object.assign(setOf(3), { hash: setOf(1).hash }), signer), undefined);
});

test("the cache size follows the memory limit, from 1 to 16 MiB", () => {
  const sizes = [64, 256, 1024, Infinity].map(
    (mebibytes) => signatureCacheBytes(mebibytes * 2 ** 20) / 2 ** 20,
  );
  assert.deepEqual(sizes, [1, 2, 8, 16]);
});
