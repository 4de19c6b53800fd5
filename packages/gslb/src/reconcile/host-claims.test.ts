import assert from "node:assert/strict";
import { test } from "node:test";
import { HostClaims, type HostClaim } from "./host-claims.ts";

const claim = (since: string, hosts: readonly string[], held: readonly string[] = []): HostClaim => ({
  since: `2026-01-0${since}T00:00:00Z`,
  hosts,
  held,
});

test("the oldest claimant owns a host, regardless of order", () => {
  for (const order of [
    ["t1/new", "t2/old"],
    ["t2/old", "t1/new"],
  ]) {
    const claims = new HostClaims();
    for (const key of order) claims.set(key, claim(key === "t2/old" ? "1" : "2", ["Pay.x"]));
    assert.equal(claims.holder("pay.X"), "t2/old");
  }
});

test("a change of owner returns the other claimants", () => {
  const claims = new HostClaims();
  assert.deepEqual([...claims.set("b/g", claim("2", ["a.x", "b.x"]))], []);
  assert.deepEqual([...claims.set("a/g", claim("1", ["a.x"]))], ["b/g"]);
  assert.deepEqual([...claims.set("a/g", claim("1", ["a.x"]))], []);
  assert.deepEqual([...claims.set("c/g", claim("3", ["a.x"]))], []);
  assert.deepEqual([...claims.remove("a/g")].sort(), ["b/g", "c/g"]);
  assert.deepEqual([claims.holder("a.x"), claims.holder("b.x")], ["b/g", "b/g"]);
});

test("among Gslbs created in the same second, the current owner wins, then the first by name", () => {
  const claims = new HostClaims();
  claims.set("z/g", claim("1", ["a.x"], ["a.x"]));
  claims.set("a/g", claim("1", ["a.x"]));
  assert.equal(claims.holder("a.x"), "z/g");
  const fresh = new HostClaims();
  fresh.set("z/g", claim("1", ["a.x"]));
  assert.deepEqual([...fresh.set("a/g", claim("1", ["a.x"]))], ["z/g"]);
  assert.equal(fresh.holder("a.x"), "a/g");
});

test("a host that is no longer claimed is released", () => {
  const claims = new HostClaims();
  claims.set("a/g", claim("1", ["a.x", "b.x"]));
  claims.set("a/g", claim("1", ["b.x"]));
  assert.deepEqual([claims.holder("a.x"), claims.holder("b.x")], [undefined, "a/g"]);
});

test("among deleted Gslbs, the one that was deleted last keeps the host, in any order of claims", () => {
  const at = (second: number) => `2026-01-01T00:00:0${second}Z`;
  const ranked = [
    { key: "a/existing", since: at(9) },
    { key: "a/last", since: at(0), deletedAt: at(6) },
    { key: "a/successor", since: at(2), deletedAt: at(5) },
    { key: "a/first", since: at(1), deletedAt: at(5) },
    { key: "a/canary", since: at(3), deletedAt: at(7), isCanary: true },
  ];
  for (const order of [ranked, ranked.toReversed()]) {
    const claims = new HostClaims();
    for (const { key, ...times } of order) claims.set(key, { ...times, hosts: ["h.x"], held: ["h.x"] });
    for (const { key } of ranked) {
      assert.equal(claims.holder("h.x"), key);
      claims.remove(key);
    }
  }
});
