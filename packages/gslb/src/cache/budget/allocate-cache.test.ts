import assert from "node:assert/strict";
import { test } from "node:test";
import { allocateCache, isBeforeCutoff } from "./allocate-cache.ts";

/** The Gslbs (`g`) and Ingresses (`i`) that are cached if four fit. They are given in the order of their creation. */
function cached(names: string) {
  const demands = names.split(" ").map((name, since) => {
    const kind = name.startsWith("g") ? "Gslb" : "Ingress";
    return { kind, key: name, since, bytes: 10, usedAs: name, served: undefined };
  });
  const namespaces = new Map([["demo", { demands, bytes: 10 * demands.length, creditBytes: 0 }]]);
  const cutoff = allocateCache(namespaces, { limitBytes: 40, used: new Set() }).get("demo")!;
  return demands.flatMap((demand) => (isBeforeCutoff(demand, cutoff) ? demand.key : [])).join(" ");
}

test("Gslbs without hosts leave up to half of the room to newer objects", () => {
  assert.equal(cached("g1 g2 g3 g4 i1 i2 i3"), "g1 g2 i1 i2");
  assert.equal(cached("g1 g2 g3 g4 i1"), "g1 g2 g3 i1");
  assert.equal(cached("i1 i2 i3 i4 g1"), "i1 i2 i3 i4");
});
