import assert from "node:assert/strict";
import { test } from "node:test";
import type { CacheDemand } from "./allocate-cache.ts";
import { CacheAccounts } from "./cache-accounts.ts";

const limits = { cacheBytes: 100_000, totalBytes: 200_000, peerCount: 0 };
const ingress = { kind: "Ingress", key: "a/web", usedAs: "a/web", since: 0, bytes: 100, served: undefined };

function gslb(uses: string[], borrows?: string[]): CacheDemand {
  const served = { uses, ...(borrows && { borrows }), creditBytes: 0, heldBytes: 0, heldHosts: 1 };
  return { ...ingress, kind: "Gslb", served };
}

test("used keys are collected again only after a change to them", () => {
  const accounts = new CacheAccounts(limits);
  const stored = gslb(["a/web"]);
  accounts.update(undefined, stored);
  const last = accounts.usedKeys();
  accounts.update(undefined, ingress);
  accounts.update(stored, { ...gslb(["a/web"]), bytes: 200 });
  assert.equal(accounts.usedKeys(last).used, last.used);
});

test("used keys follow every change to a Gslb", () => {
  const states = [
    undefined,
    { ...ingress, kind: "Gslb" },
    gslb(["a/web"]),
    gslb(["a/api"]),
    gslb(["a/web", "a/api"]),
    gslb(["a/web"], ["b/web"]),
    gslb(["a/web"], ["b/api"]),
  ];
  for (const before of states)
    for (const after of states) {
      const accounts = new CacheAccounts(limits);
      accounts.update(undefined, before);
      const last = accounts.usedKeys();
      accounts.update(before, after);
      accounts.update(undefined, ingress);
      assert.deepEqual(accounts.usedKeys(last), {
        used: new Set(after?.served?.uses),
        borrowed: new Set(after?.served?.borrows),
      });
    }
});
