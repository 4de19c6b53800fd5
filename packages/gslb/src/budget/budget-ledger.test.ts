import assert from "node:assert/strict";
import { test } from "node:test";
import * as fc from "fast-check";
import { testApi } from "@meridian/controller/testing";
import { objectKey } from "@meridian/kube";
import { Simulation } from "@meridian/runtime/sim";
import { mebibyte, parseBudgetConfig } from "../config/budget-config.ts";
import { EnvironmentReader } from "../config/environment-reader.ts";
import { allocate, type Demand } from "./allocate.ts";
import { BudgetLedger, manyRefusals } from "./budget-ledger.ts";
import { PeerOnlyAdmission } from "./peer-only-admission.ts";

/** The refusal of a Gslb of 203 MiB, while another namespace holds `otherMiB`. */
function refusal(limitMiB: number, otherMiB: number, settings = {}): string | undefined {
  const limits = parseBudgetConfig(new EnvironmentReader(settings), limitMiB * mebibyte, 1)!;
  const ledger = new BudgetLedger(testApi({ types: [] }).runtime, limits);
  const [gslb, bytes] = [{ kind: "Gslb", name: "shop", since: "" } as const, otherMiB * mebibyte];
  ledger.record({ ...gslb, namespace: "other", bytes, heldBytes: bytes });
  return ledger.request({ ...gslb, namespace: "tenant", bytes: 203 * mebibyte, heldBytes: 0 })?.message;
}

for (const [otherMiB, neededMiB] of [
  [1, 384],
  [100, 448],
] as const)
  test(`a refusal names the memory limit that admits the object beside ${otherMiB} MiB of others`, () => {
    assert.match(
      refusal(256, otherMiB)!,
      new RegExp(`raise the operator's memory limit to ${neededMiB} MiB$`),
    );
    assert.equal(refusal(neededMiB, otherMiB), undefined);
    assert.notEqual(refusal(neededMiB - 64, otherMiB), undefined);
  });

for (const [limitMiB, settings, remedy] of [
  [512, { MIB: 9 }, "MERIDIAN_BUDGET_MIB to 256"],
  [256, { MIB: 9 }, "MERIDIAN_BUDGET_MIB to 256 and the operator's memory limit to 384 MiB"],
  [512, { NAMESPACE_MIB: 20 }, "MERIDIAN_BUDGET_NAMESPACE_MIB to 224"],
  [256, { OBJECT_MIB: 5 }, "MERIDIAN_BUDGET_OBJECT_MIB to 224 and the operator's memory limit to 384 MiB"],
  [
    512,
    { MIB: 100, NAMESPACE_MIB: 20, OBJECT_MIB: 300 },
    "MERIDIAN_BUDGET_NAMESPACE_MIB to 224 and MERIDIAN_BUDGET_MIB to 224",
  ],
] as const)
  test(`under ${limitMiB} MiB with ${JSON.stringify(settings)}, a refusal names settings that admit the object`, () => {
    const set = Object.fromEntries(
      Object.entries(settings).map(([name, value]) => [`MERIDIAN_BUDGET_${name}`, `${value}`]),
    );
    assert.equal(refusal(limitMiB, 1, set)!.split(", or raise ")[1], remedy);
    for (const [, name, value] of remedy.matchAll(/(MERIDIAN\w+) to (\d+)/g)) set[name!] = value!;
    assert.equal(refusal(Number(/(\d+) MiB/.exec(remedy)?.[1] ?? limitMiB), 1, set), undefined);
  });

for (const kind of ["Gslb", "DNSEndpoint"] as const)
  test(`further refused ${kind}s need no allocation, and are admitted once there is room`, async () => {
    const simulation = new Simulation({ seed: 1 });
    const { runtime } = simulation.node({ name: "eu", addresses: ["10.0.0.1"] });
    const limits = { totalBytes: 2_000, namespaceBytes: 1_000, objectBytes: 1_000 };
    const ledger = new BudgetLedger(runtime, limits);
    const demand = (at: number) => ({
      kind,
      namespace: "tenant",
      name: `o${at}`,
      since: `${1000 + at}`,
      bytes: 1,
      heldBytes: 0,
    });
    let visits = 0;
    ledger.record({
      ...demand(0),
      get bytes() {
        visits += 1;
        return 1_000;
      },
    });
    for (let at = 1; at <= manyRefusals; at += 1) ledger.request(demand(at));
    visits = 0;
    for (let at = 200; at < 300; at += 1) assert.equal(ledger.request(demand(at))?.limit, "namespace");
    assert.equal(visits, 0);
    assert.equal(ledger.request({ ...demand(300), namespace: "other" }), undefined);

    const changed = new Set<string>();
    ledger.on("change", (_, key) => changed.add(key));
    ledger.release(kind, "tenant/o0");
    const isRefused = ledger.request(demand(301)) !== undefined;
    await simulation.run({ untilMs: 1_000 });
    assert.deepEqual([ledger.reading.refused, changed.size], [[], manyRefusals + 100 + Number(isRefused)]);
  });

/** A ledger of 2,000 bytes with one served Gslb of 500, whose reads count the allocations. */
function countingLedger() {
  const simulation = new Simulation({ seed: 1 });
  const { runtime } = simulation.node({ name: "eu", addresses: ["10.0.0.1"] });
  const limits = { totalBytes: 2_000, namespaceBytes: 1_000, objectBytes: 900 };
  const ledger = new BudgetLedger(runtime, limits);
  const counts = { visits: 0 };
  const gslb = (at: number, bytes: number, namespace = "tenant") =>
    ({ kind: "Gslb", namespace, name: `o${at}`, since: `${1000 + at}`, bytes, heldBytes: 0 }) as const;
  ledger.record({
    ...gslb(0, 500),
    get heldBytes() {
      counts.visits += 1;
      return 500;
    },
  });
  return { ledger, counts, gslb, simulation };
}

test("beside a refused object, those that fit need no allocation, and each limit still applies", () => {
  const { ledger, counts, gslb } = countingLedger();
  assert.equal(ledger.request(gslb(1, 5_000))?.grantedBytes, 0);
  counts.visits = 0;
  for (let at = 2; at < 52; at += 1)
    for (const heldBytes of [0, 10]) assert.equal(ledger.request({ ...gslb(at, 10), heldBytes }), undefined);
  assert.equal(counts.visits, 0);
  const further = [gslb(60, 1), gslb(61, 901, "b"), gslb(62, 400, "c"), gslb(63, 601, "d")];
  assert.deepEqual(
    further.map((demand) => ledger.request(demand)?.limit),
    ["namespace", "object", undefined, "total"],
  );
});

test("freed memory goes to an older refused object, even if a newer one asks first", () => {
  const { ledger, gslb } = countingLedger();
  assert.equal(ledger.request(gslb(1, 800))?.limit, "namespace");
  ledger.release("Gslb", "tenant/o0");
  assert.deepEqual(
    [ledger.request(gslb(2, 300))?.limit, ledger.request(gslb(1, 800))],
    ["namespace", undefined],
  );
});

test("a refused object's grant ends with its deletion, before the next allocation", () => {
  const { ledger, gslb } = countingLedger();
  assert.equal(ledger.request({ ...gslb(1, 800), kind: "DNSEndpoint" })?.grantedBytes, 500);
  ledger.release("DNSEndpoint", "tenant/o1");
  assert.equal(ledger.grantedBytes("DNSEndpoint", "tenant/o1"), 0);
});

test("a new grant is announced even if a request has already returned it", async () => {
  const { ledger, gslb, simulation } = countingLedger();
  const changed: string[] = [];
  ledger.on("change", (_, key) => changed.push(key));
  ledger.request(gslb(1, 800));
  await simulation.run({ untilMs: 1_000 });
  assert.deepEqual(changed, []);
  ledger.release("Gslb", "tenant/o0");
  assert.equal(ledger.request(gslb(1, 800)), undefined);
  await simulation.run({ untilMs: 2_000 });
  assert.deepEqual(changed, ["tenant/o1"]);
});

test("further refused Gslbs need no allocation if they take over peer-only hosts", () => {
  const { ledger, counts, gslb } = countingLedger();
  const request = (at: number) => ledger.request({ ...gslb(at, 600), replacedBytes: 5 })?.limit;
  for (let at = 1; at <= manyRefusals; at += 1) request(at);
  counts.visits = 0;
  assert.deepEqual([request(200), request(1), counts.visits], ["namespace", "namespace", 0]);
});

test("further Gslbs whose new hosts are refused need no allocation, and keep their served hosts", () => {
  const { ledger, counts, gslb } = countingLedger();
  for (let at = 1; at <= 200; at += 1) ledger.record({ ...gslb(at, 2), heldBytes: 2 });
  const request = (at: number, bytes: number) =>
    ledger.request({ ...gslb(at, bytes), heldBytes: 2 })?.grantedBytes;
  for (let at = 1; at <= manyRefusals; at += 1) request(at, 200);
  counts.visits = 0;
  assert.deepEqual([request(150, 200), request(151, 300), counts.visits], [2, 2, 0]);
  assert.equal(request(152, 50), undefined);
});

test("an object that the total has no room for still counts towards its namespace", () => {
  for (const others of [0, 1_000]) {
    const { ledger, gslb } = countingLedger();
    for (let at = 0; at < others; at += 1) ledger.record(gslb(at, 0, "idle"));
    ledger.record({ ...gslb(1, 800, "b"), heldBytes: 800 });
    const limits = [gslb(2, 800, "a"), gslb(3, 300, "a")].map((demand) => ledger.request(demand)?.limit);
    assert.deepEqual(limits, ["total", "namespace"]);
  }
});

test("at a full budget, Gslbs that are admitted and served in the order of their age need no allocation", () => {
  const { ledger, counts, gslb } = countingLedger();
  ledger.record(gslb(1, 800, "b"));
  assert.equal(ledger.request(gslb(2, 800, "a"))?.limit, "total");
  counts.visits = 0;
  const added = Array.from({ length: 50 }, (_, at) => gslb(10 + at, 10, `team${at % 3}`));
  const served = added.flatMap((demand) => [demand, { ...demand, heldBytes: 10 }]);
  for (const demand of [...added, ...served]) assert.equal(ledger.request(demand), undefined);
  assert.equal(counts.visits, 0);
});

test("at a full budget, Gslbs that were admitted before the first refusal can be served in any order", () => {
  const { ledger, counts, gslb } = countingLedger();
  const added = Array.from({ length: 180 }, (_, at) => gslb(1 + at, 10, `team${at % 3}`));
  for (const demand of added) ledger.record(demand);
  const admitted = added.filter((demand) => ledger.request(demand) === undefined);
  assert.equal(admitted.length, 150);
  counts.visits = 0;
  for (const demand of admitted.toReversed())
    for (const heldBytes of [0, 10]) assert.equal(ledger.request({ ...demand, heldBytes }), undefined);
  assert.equal(counts.visits, 0);
});

test("served hosts that take a namespace past its limit can change which of its objects come first", () => {
  const { ledger, gslb } = countingLedger();
  ledger.record({ ...gslb(1, 900, "a"), heldBytes: 900 });
  assert.equal(ledger.request(gslb(2, 800, "b"))?.limit, "total");
  assert.equal(ledger.request(gslb(3, 250, "b"))?.limit, "namespace");
  ledger.request({ ...gslb(4, 210, "b"), heldBytes: 210 });
  assert.equal(ledger.request(gslb(5, 200, "tenant"))?.limit, "total");
});

test("a request gets what a new allocation would grant, whatever came before it", async () => {
  const { runtime } = testApi({ types: [] });
  const step = fc.record({
    action: fc.constantFrom(
      "resize",
      "resize",
      "repeat",
      "repeat",
      "serve",
      "grow",
      "unserve",
      "release",
      "cache",
      "store",
    ),
    at: fc.nat(11),
    bytes: fc.constantFrom(1, 2, 3, 5, 8, 13, 21, 34, 55, 70),
  });
  const history = fc.array(step, { minLength: 60, maxLength: 60 });
  const property = fc.property(
    history,
    fc.constantFrom(90, 90, 40),
    fc.constantFrom(3, 5),
    (steps, namespaceBytes, endpointEvery) => {
      const limits = { totalBytes: 100, namespaceBytes, objectBytes: 60 };
      const ledger = new BudgetLedger(runtime, limits);
      const demands = new Map<number, Demand>();
      let cacheBytes = 0;
      let servedStatic = new Map<string, number>();
      for (const { action, at, bytes: newBytes } of steps) {
        const kind = at === 11 ? "Zone" : at % endpointEvery === 0 ? "DNSEndpoint" : "Gslb";
        const place = { namespace: kind === "Zone" ? "" : `team${at % 2}`, name: `o${at}` };
        if (action === "cache") ledger.setCacheBytes((cacheBytes = at));
        else if (action === "store")
          ledger.setServedStatic((servedStatic = new Map(ledger.nextServedStatic())));
        else if (action === "release") {
          demands.delete(at);
          ledger.release(kind, objectKey(place));
        } else {
          const before = demands.get(at);
          const bytes = action === "resize" ? newBytes : (before?.bytes ?? newBytes);
          const isServed = action === "serve" && kind !== "DNSEndpoint";
          const heldBytes = isServed
            ? bytes
            : Math.min(action === "unserve" ? 0 : bytes, before?.heldBytes ?? 0);
          const parts = kind === "Zone" && { partialBytes: [1, 4, 20].filter((each) => each < bytes) };
          const base = {
            kind,
            ...place,
            since: `${10 + at}`,
            bytes,
            heldBytes,
            ...parts,
            isChallenge: kind === "DNSEndpoint" && at < 7,
          } as const;
          const gainsServices = action === "grow" && kind === "Gslb" && heldBytes > 0;
          const demand = gainsServices
            ? { ...base, bytes: bytes + newBytes, heldBytes: heldBytes + newBytes, previousBytes: heldBytes }
            : base;
          const expected = allocate([...demands.set(at, demand).values()], limits, {
            cacheBytes,
            servedStatic,
          }).refusals.get(demand);
          assert.equal(ledger.request(demand)?.grantedBytes, expected?.grantedBytes);
        }
      }
    },
  );
  await fc.assert(property, { seed: 1, numRuns: 1_500 });
});

test("storing what is served changes no grant, and new objects then displace no static records", async () => {
  const { runtime } = testApi({ types: [] });
  const object = fc.record({
    kind: fc.constantFrom("DNSEndpoint", "DNSEndpoint", "Gslb"),
    namespace: fc.constantFrom("a", "b", "c"),
    bytes: fc.integer({ min: 1, max: 50 }),
  });
  const property = fc.property(fc.array(object, { minLength: 8, maxLength: 8 }), (objects) => {
    const ledger = new BudgetLedger(runtime, { totalBytes: 100, namespaceBytes: 90, objectBytes: 90 });
    const demands: Demand[] = [];
    const grants = () => demands.map((demand) => ledger.request(demand)?.grantedBytes ?? demand.bytes);
    for (const [at, each] of objects.entries()) {
      const before = grants();
      ledger.setServedStatic(ledger.nextServedStatic());
      assert.deepEqual(grants(), before);
      const demand = { ...each, name: `o${at}`, since: `${at}`, heldBytes: 0 };
      const isServed = ledger.request(demand) === undefined && demand.kind === "Gslb";
      demands.push(isServed ? { ...demand, heldBytes: demand.bytes } : demand);
      assert.deepEqual(grants().slice(0, at), before);
    }
  });
  await fc.assert(property, { seed: 1, numRuns: 500 });
});

const records = (namespace: string, name: string, bytes: number): Demand => ({
  kind: "DNSEndpoint",
  namespace,
  name,
  since: name,
  bytes,
  heldBytes: 0,
});

test("a namespace keeps no claim on the room of records that exceed its own limits", () => {
  const { ledger } = countingLedger();
  ledger.setServedStatic(new Map([["a", 1_000]]));
  ledger.request(records("a", "merged", 1_000));
  assert.deepEqual([...ledger.nextServedStatic()], [["a", 900]]);
});

test("a lower stored value applies while the total is exceeded without a refusal", () => {
  const { ledger, gslb } = countingLedger();
  ledger.record({ ...gslb(1, 1_010, "b"), heldBytes: 1_010 });
  const grants = [500, 0].map((bytes) => {
    ledger.setServedStatic(new Map([["a", bytes]]));
    return ledger.request(records("a", "x", 500))?.grantedBytes;
  });
  assert.deepEqual(grants, [undefined, 490]);
});

test("a challenge that another namespace pushes out of the reserve counts towards its own limit", async () => {
  const { ledger, gslb, simulation } = countingLedger();
  const challenge = (namespace: string, bytes: number) => ({
    ...records(namespace, "renewal", bytes),
    isChallenge: true,
  });
  ledger.record({ ...gslb(1, 500), heldBytes: 500 });
  assert.equal(ledger.request(challenge("tenant", 12)), undefined);
  assert.equal(ledger.request(challenge("other", 10)), undefined);
  await simulation.run({ untilMs: 1_000 });
  assert.deepEqual(
    ledger.reading.refused.map(({ namespace, limit }) => [namespace, limit]),
    [["tenant", "namespace"]],
  );
});

test("in a refused zone, hosts that a local Gslb gives up get its room before a waiting Gslb", () => {
  const limits = { totalBytes: 1e6, namespaceBytes: 1e6, objectBytes: 1e6 };
  const ledger = new BudgetLedger(testApi({ types: [] }).runtime, limits);
  const admission = new PeerOnlyAdmission(ledger, undefined);
  const hosts = (namespace: string, length: number) =>
    Array.from({ length }, (_, at) => `${namespace}.h${at}.test`);
  const [oversized, leaving] = [hosts("large", 500), hosts("small", 40)];
  const admit = (all: string[]) => admission.admit("test", new Set(all), (host) => host.split(".")[0]!);
  assert.equal(admit(oversized).admitted.size, 0);
  admission.add("test", leaving);
  assert.equal(ledger.request({ ...records("waiting", "x", 9e5), kind: "Gslb" })?.limit, "total");
  assert.deepEqual([...admit([...oversized, ...leaving]).admitted], leaving);
});

test("the largest namespace and object are reported against their limits, without refused objects and zones", () => {
  const limits = {
    totalBytes: 1_000,
    namespaceBytes: 100,
    objectBytes: 60,
    explicitLimits: ["objectBytes"],
  } as const;
  const ledger = new BudgetLedger(testApi({ types: [] }).runtime, limits);
  for (const [kind, namespace, name, bytes] of [
    ["Gslb", "a", "one", 40],
    ["Gslb", "b", "largest", 50],
    ["DNSEndpoint", "a", "two", 45],
    ["Gslb", "b", "refused", 70],
    ["Zone", "", "example.com", 200],
  ] as const)
    ledger.request({ kind, namespace, name, bytes, heldBytes: 0, since: "" });
  assert.deepEqual(ledger.subLimits(), [
    { budget: "namespace", name: "a", limitBytes: 100, usedBytes: 85 },
    { budget: "object", name: "Gslb b/largest", limitBytes: 60, usedBytes: 50 },
  ]);
});
