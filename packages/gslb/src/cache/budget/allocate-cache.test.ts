import assert from "node:assert/strict";
import { test } from "node:test";
import { allocateCache, isBeforeCutoff, type CacheDemand, type ReferenceKey } from "./allocate-cache.ts";

const kinds: Readonly<Record<string, string>> = { g: "Gslb", s: "Gslb", i: "Ingress", d: "DNSEndpoint" };

/**
 * The objects that are cached if four fit. They are given in the order of their creation. The Gslb `g1` names the Ingress `i1`,
 * the Gslb `s1` selects it, and `d1` is a DNSEndpoint.
 */
function cached(names: string, used: readonly ReferenceKey[] = []): string {
  const demands = names.split(" ").map((name, since): CacheDemand => {
    const [letter, key] = [name[0]!, `demo/${name}`];
    const wants = { g: [`demo/i${name[1]}`], s: [Number(name[1])] }[letter] ?? [];
    const selectedAs = letter === "i" ? [Number(name[1])] : undefined;
    return { kind: kinds[letter]!, key, since, bytes: 10, usedAs: key, selectedAs, wants, served: undefined };
  });
  const [kept, keptInReverse] = [demands, demands.toReversed()].map((received) => {
    const gslbs = received.filter(({ kind }) => kind === "Gslb");
    const namespaces = new Map([
      ["demo", { demands: received, gslbs, bytes: 10 * demands.length, creditBytes: 0 }],
    ]);
    const cutoff = allocateCache(namespaces, { limitBytes: 40, used: new Set(used) }).get("demo")!;
    return demands.flatMap((demand) => (isBeforeCutoff(demand, cutoff) ? demand.key.slice(5) : [])).join(" ");
  });
  assert.equal(keptInReverse, kept);
  return kept!;
}

test("Gslbs without hosts leave up to half of the room to the objects that they refer to", () => {
  assert.equal(cached("g1 g2 g3 g4 i1 i2 i3"), "g1 g2 i1 i2");
  assert.equal(cached("g1 g2 g3 g4 i1"), "g1 g2 g3 i1");
  assert.equal(cached("i4 i3 i2 i1 g1 g2 g3 g4"), "i2 i1 g1 g2");
});

test("a new Gslb and the object that it refers to displace the newest objects that nothing refers to", () => {
  assert.equal(cached("i1 i2 i3 i4 g1"), "i1 i2 i3 g1");
  assert.equal(cached("i1 i2 i3 i4 i5 g5"), "i1 i2 i5 g5");
  assert.equal(cached("i1 i2 i3 i4 i5 s4 g5"), "i4 i5 s4 g5");
});

test("a new Gslb displaces nothing that a served host may need", () => {
  assert.equal(cached("i1 i2 i3 d1 g5 i5"), "i1 d1 g5 i5");
  assert.equal(cached("g1 i1 d1 d2 d3 d4"), "d1 d2 d3 d4");
  assert.equal(cached("i1 i2 i3 i4 g5 i5", [4]), "i1 i4 g5 i5");
});

test("a new Gslb's object is preferred in another namespace too", () => {
  const demand = (key: string, since: number): CacheDemand => {
    return { kind: "Ingress", key, since, bytes: 30, usedAs: key, selectedAs: [], served: undefined };
  };
  const gslb = { ...demand("b/app", 2), kind: "Gslb", bytes: 10, wants: ["a/new"] };
  const namespaces = new Map([
    ["a", { demands: [demand("a/old", 0), demand("a/new", 1)], gslbs: [], bytes: 60, creditBytes: 0 }],
    ["b", { demands: [gslb], gslbs: [gslb], bytes: 10, creditBytes: 0 }],
  ]);
  assert.equal(
    allocateCache(namespaces, { limitBytes: 40, used: new Set() }).get("a")!.firstOmitted.key,
    "a/old",
  );
});

test("only the Gslbs of a namespace that fits are read", () => {
  const large = {
    kind: "Ingress",
    key: "a/large",
    since: 0,
    bytes: 60,
    usedAs: "a/large",
    served: undefined,
  };
  const unread: Iterable<CacheDemand> = { [Symbol.iterator]: () => assert.fail("its objects were read") };
  const namespaces = new Map([
    ["a", { demands: [large], gslbs: [], bytes: 60, creditBytes: 0 }],
    ["b", { demands: unread, gslbs: [], bytes: 10, creditBytes: 0 }],
  ]);
  assert.deepEqual([...allocateCache(namespaces, { limitBytes: 40, used: new Set() }).keys()], ["a"]);
});

test("an older object that grows does not displace a Gateway, and an inflated Gateway displaces no older object", () => {
  const omitted = (endpointBytes: number, gatewayBytes: number): readonly string[] => {
    const demands = [
      { kind: "DNSEndpoint", key: "a/records", since: 0, bytes: endpointBytes },
      { kind: "Gateway", key: "a/edge", since: 1, bytes: gatewayBytes },
    ].map((each): CacheDemand => ({ ...each, usedAs: each.key, served: undefined }));
    const namespace = { demands, gslbs: [], bytes: endpointBytes + gatewayBytes, creditBytes: 0 };
    const cutoff = allocateCache(new Map([["a", namespace]]), { limitBytes: 1e6, used: new Set() }).get("a")!;
    return demands.filter((each) => !isBeforeCutoff(each, cutoff)).map(({ kind }) => kind);
  };
  assert.deepEqual([omitted(2e6, 1e3), omitted(1e3, 2e6)], [["DNSEndpoint"], ["Gateway"]]);
});

test("a status that is written does not swap a served Gslb for an equally large one", () => {
  const kept = (statusBytes: number): readonly string[] => {
    const demands = ["a/1", "a/2", "a/3"].map((key, index): CacheDemand => {
      const served = { uses: [key], creditBytes: 0, heldBytes: 0, heldHosts: 1 };
      return {
        kind: "Gslb",
        key,
        since: 0,
        bytes: 600e3 + (index === 0 ? statusBytes : 0),
        usedAs: key,
        served,
      };
    });
    const namespace = { demands, gslbs: demands, bytes: 1800e3 + statusBytes, creditBytes: 0 };
    const cutoff = allocateCache(new Map([["a", namespace]]), { limitBytes: 1e6, used: new Set() }).get("a")!;
    return demands.filter((each) => isBeforeCutoff(each, cutoff)).map(({ key }) => key);
  };
  assert.deepEqual([kept(0), kept(5e3), kept(600e3)], [["a/1"], ["a/1"], ["a/2"]]);
});
