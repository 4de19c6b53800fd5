import assert from "node:assert/strict";
import { test } from "node:test";
import * as fc from "fast-check";
import { OccupiedMemory } from "../budget/occupied-memory.ts";
import type { DnsEndpointRecord } from "../resources/dns-endpoint.ts";
import { createPublisherFixture } from "../testdata/publisher-fixture.ts";
import { unslicedRecordsMax } from "./change-scheduler.ts";
import { unslicedNamesMax } from "./zone-builds.ts";

const origin = "cloud.example.com";

const record = (label: string, recordType: string, target: string): DnsEndpointRecord => ({
  dnsName: `${label}.${origin}`,
  recordType,
  targets: [target],
});
const a = (label: string, version: number) => record(label, "A", `192.0.2.${version}`);
const txt = (label: string, version: number) => record(label, "TXT", `"${version}"`);
const many = (prefix: string, count: number, version: number) =>
  Array.from({ length: count }, (_, at) => a(`${prefix}${at}`, version));

/** @param recordsMax the memory budget, in records of 1 kB */
async function openFixture(recordsMax = Infinity) {
  const memory = new OccupiedMemory({
    bytesForRecords: 1_000 * recordsMax,
    grantedBytes: (kind, key): number =>
      (kind === "Gslb") === key.startsWith("own") ? 1_000 * (fixture.objects.get(key)?.length ?? 0) : 0,
  });
  const fixture = createPublisherFixture(undefined, undefined, memory);
  const { publisher, simulation, authority } = fixture;
  publisher.setZone({ loadBalancedZone: origin, parentZone: "example.com", negativeTtlSeconds: 20 });
  publisher.open();
  const settle = () => simulation.run({ untilMs: simulation.nowMs + 1_000 });
  await settle();
  const zone = authority.zone(origin)!;
  /** The version in a served record, or 0 if there is none. */
  const versionOf = (label: string, type = "A"): number => {
    const set = zone.recordSetsOf(`${label}.${origin}`).find((each) => each.type === type);
    return Number(/(\d+)\D*$/.exec(set?.data[0] ?? "0")![1]);
  };
  /** Runs one action after each step of the simulation, and any that are left when it is idle. */
  const interleave = async (actions: readonly (() => void)[]): Promise<void> => {
    const left = [...actions];
    const stop = simulation.onStep(() => left.shift()?.());
    while (left.length > 0) {
      left.shift()!();
      await settle();
    }
    stop();
    await settle();
  };
  const contents = () =>
    [origin, `_localtargets.${origin}`]
      .flatMap((name) => [...authority.zone(name)!.recordSets()])
      .flatMap(({ name, type, ttl, data }) => (type === "SOA" ? [] : `${name} ${ttl} ${type} ${data.join()}`))
      .sort();
  return { ...fixture, zone, settle, versionOf, interleave, contents };
}

const pause = (steps: number) => Array.from({ length: steps }, () => () => {});

for (const [stage, size] of [
  ["built", unslicedNamesMax + 1],
  ["indexed", unslicedRecordsMax + 1],
] as const) {
  test(`a failover neither waits for nor exposes a change to its name that is being ${stage}`, async () => {
    for (const steps of [0, 1, 2]) {
      const { put, settle, zone, versionOf, interleave } = await openFixture();
      const putLarge = (version: number) =>
        put("tenant/large", [txt("app", version), ...many("h", size, version)]);
      put("own/app", [a("app", 1)]);
      putLarge(1);
      await settle();
      const seen: string[] = [];
      zone.observe(() =>
        seen.push(`A ${versionOf("app")}, TXT ${versionOf("app", "TXT")}, others ${versionOf("h0")}`),
      );
      await interleave([() => putLarge(2), ...pause(steps), () => put("own/app", [a("app", 2)])]);
      assert.deepEqual(seen, ["A 2, TXT 1, others 1", "A 2, TXT 2, others 2"]);
    }
  });

  test(`a host that moves to an object that is being ${stage} delays no other`, async () => {
    const { put, settle, zone, versionOf, interleave } = await openFixture();
    put("own/small", [a("app", 1)]);
    await settle();
    const seen: string[] = [];
    zone.observe(() => seen.push(`app ${versionOf("app")}, other ${versionOf("other")}`));
    await interleave([
      () => put("own/large", [a("app", 2), ...many("h", size, 1)]),
      () => put("own/small", undefined),
      () => put("own-b/other", [a("other", 1)]),
    ]);
    assert.deepEqual(seen, ["app 1, other 1", "app 2, other 1"]);
  });
}

for (const size of [100, unslicedRecordsMax + 1]) {
  test(`DNSEndpoints of ${size} records wait for the memory of removed ones, unlike Gslbs and small changes`, async () => {
    const { put, settle, versionOf } = await openFixture(5 * size);
    const keys = { old: "a/old", first: "b/first", second: "c/second", gslb: "own/app", small: "d/small" };
    const served = () => Object.keys(keys).filter((prefix) => versionOf(`${prefix}0`) > 0);
    for (const [prefix, key] of Object.entries(keys)) {
      put(key, many(prefix, { old: 4 * size, small: 1 }[prefix] ?? size, 1));
      await settle();
    }
    assert.deepEqual(served(), ["old", "first", "gslb", "small"]);
    put(keys.old, undefined);
    await settle();
    assert.deepEqual(served(), ["first", "second", "gslb", "small"]);
  });

  for (const owners of [1, 3])
    test(`names stay served while they move to ${owners} objects of ${size} records, with no room for both`, async () => {
      const { put, settle, zone, versionOf } = await openFixture(1.4 * owners * size);
      const prefixes = ["x", "y", "z"].slice(0, owners);
      put(
        "a/old",
        prefixes.flatMap((prefix) => many(prefix, size, 1)),
      );
      await settle();
      const seen = new Set<number>();
      zone.observe(() => prefixes.forEach((prefix) => seen.add(versionOf(`${prefix}0`))));
      put("a/old", undefined);
      for (const prefix of prefixes) put(`b/${prefix}`, many(prefix, size, 2));
      await settle();
      assert.deepEqual([...seen], [2]);
    });

  test(`an error while ${size} records are indexed delays no other object, and is retried`, async () => {
    const { put, settle, simulation, versionOf } = await openFixture();
    let isBroken = true;
    const broken = {
      ...a("bad", 1),
      get recordTTL() {
        return isBroken ? assert.fail("broken") : 1;
      },
    };
    put("own/before", [a("before", 1)]);
    put("tenant/bad", [...many("h", size, 1), broken]);
    put("own/after", [a("after", 1)]);
    await settle();
    assert.deepEqual([versionOf("before"), versionOf("bad"), versionOf("after")], [1, 0, 1]);
    isBroken = false;
    await simulation.run({ untilMs: simulation.nowMs + 6_000 });
    assert.equal(versionOf("bad"), 1);
  });

  test(`an error while one of ${size} names is built is reported and retried, and affects no other name`, async (t) => {
    const { put, settle, simulation, zone, versionOf, notes } = await openFixture();
    put("tenant/bad", many("h", size, 1));
    await settle();
    t.mock.method(zone, "prepare", () => assert.fail("broken"), { times: 1 });
    put("tenant/bad", many("h", size, 2));
    await settle();
    assert.deepEqual([versionOf("h0"), versionOf("h1")], [1, 2]);
    assert.match(
      notes.join(),
      /^tenant\/bad h0\.\S+ keeps its previous records because of an internal error: broken/,
    );
    await simulation.run({ untilMs: simulation.nowMs + 6_000 });
    assert.equal(versionOf("h0"), 2);
  });
}

for (const [sharesNames, isFlushed] of [
  [false, false],
  [true, false],
  [true, true],
])
  test(`at a full budget, objects that ${sharesNames ? "exchange" : "replace their"} names do not all change at once${isFlushed ? ", even in a flush" : ""}`, async () => {
    const size = unslicedRecordsMax + 1;
    const prefixes = ["a", "b", "c", "d", "e", "f"];
    const { put, settle, publisher, versionOf } = await openFixture(prefixes.length * size);
    const putAll = (version: number) =>
      prefixes.forEach((prefix, at) => {
        const shared = a(`shared${(at + (sharesNames ? version : 0)) % prefixes.length}`, version);
        put(`tenant/${prefix}`, [shared, ...many(`${prefix}${version}-`, size - 1, version)]);
      });
    putAll(1);
    await settle();
    const changing = new Set<string>();
    let changingMax = 0;
    publisher.on("indexed", ({ key }) => (changingMax = Math.max(changingMax, changing.add(key).size)));
    publisher.on("served", (key) => changing.delete(key));
    putAll(2);
    if (isFlushed) publisher.flush();
    await settle();
    await settle();
    assert.equal(changingMax, sharesNames ? 2 : 1);
    for (const [at, prefix] of prefixes.entries())
      assert.deepEqual(
        [versionOf(`${prefix}1-0`), versionOf(`${prefix}2-0`), versionOf(`shared${at}`)],
        [0, 2, 2],
      );
  });

test("a rejected delegation above two Gslbs does not make one wait for the other", async () => {
  const { put, settle, zone, versionOf, interleave } = await openFixture();
  const putLarge = (version: number) =>
    put("own/large", [a("large.team", version), ...many("h", unslicedNamesMax, version)]);
  putLarge(1);
  put("own/app", [a("app.team", 1)]);
  put("tenant/cover", [record("team", "NS", "ns1.example.net")]);
  await settle();
  const seen: string[] = [];
  zone.observe(() => seen.push(`app ${versionOf("app.team")}, large ${versionOf("large.team")}`));
  await interleave([() => putLarge(2), () => put("own/app", [a("app.team", 2)])]);
  assert.deepEqual(seen, ["app 2, large 1", "app 2, large 2"]);
});

test("a host fails over until the delegation that hides it is served", async () => {
  const { put, settle, zone, versionOf, interleave } = await openFixture();
  put("own/app", [a("app.team", 1)]);
  await settle();
  const seen: string[] = [];
  zone.observe(() => seen.push(`A ${versionOf("app.team")}, NS ${versionOf("team", "NS")}`));
  await interleave([
    () => put("admin/cover", [record("team", "NS", "ns1.example.net"), ...many("h", unslicedNamesMax, 1)]),
    () => put("own/app", [a("app.team", 2)]),
  ]);
  assert.deepEqual(seen, ["A 2, NS 0", "A 0, NS 1"]);
});

test("in any interleaving, changes are served whole and in order, and a moving host is always answered", async () => {
  const sizes = [1, unslicedNamesMax + 1, unslicedRecordsMax + 1];
  // Every object has a name in common with each Gslb. The DNSEndpoints define different types there.
  const keys = ["own-a/x", "own-a/y", "own-b/z", "a/txt", "b/ptr", "b/spf"];
  const types = ["TXT", "PTR", "SPF"];
  const edit = fc.record({ at: fc.nat(keys.length - 1), takesHost: fc.boolean(), steps: fc.nat(12) });
  const scenario = fc.record({
    counts: fc.array(fc.constantFrom(...sizes), { minLength: keys.length, maxLength: keys.length }),
    edits: fc.array(edit, { minLength: 4, maxLength: 14 }),
  });
  const property = fc.asyncProperty(scenario, async ({ counts, edits }) => {
    const { put, settle, zone, versionOf, interleave, contents, objects } = await openFixture();
    const shared = (at: number) =>
      at < 3 ? [] : [0, 1, 2].map((gslb) => [`o${gslb}-0`, types[at - 3]!] as const);
    let [owner, version] = [0, 1];
    const write = (at: number): void =>
      put(keys[at]!, [
        ...shared(at).map(([label, type]) => record(label, type, `v${version}`)),
        ...(at === owner ? [{ ...a("moving", version), recordTTL: version }] : []),
        ...(at === owner && at < 3 ? [a("localtargets-moving", version)] : []),
        ...many(`o${at}-`, counts[at]!, version),
        a(`last${at}`, version),
      ]);
    keys.forEach((_, at) => write(at));
    await settle();
    const faults: string[] = [];
    const served = keys.map(() => 1);
    zone.observe(() => {
      if (versionOf("moving") === 0) faults.push("the moving host has no answer");
      for (const [at, key] of keys.entries()) {
        const last = versionOf(`last${at}`);
        const others = [versionOf(`o${at}-0`), ...shared(at).map((name) => versionOf(...name))];
        if (last < served[at]! || others.some((other) => other !== last))
          faults.push(`${key} has versions ${[last, ...others].join()} after ${served[at]}`);
        served[at] = last;
      }
    });
    await interleave(
      edits.flatMap(({ at, takesHost, steps }) => [
        () => {
          const previous = owner;
          version += 1;
          if (takesHost) owner = at;
          if (previous !== owner) write(previous);
          write(at);
        },
        ...pause(steps),
      ]),
    );
    assert.deepEqual(faults, []);
    const fresh = await openFixture();
    for (const [key, records] of objects) fresh.put(key, records);
    fresh.publisher.flush();
    await fresh.settle();
    assert.deepEqual(contents(), fresh.contents());
  });
  await fc.assert(property, { seed: 1, numRuns: 12, endOnFailure: true });
});

for (const last of ["own-a/first", "own-c/third"])
  test(`a host that moves on to ${last} before its second owner is indexed is always answered`, async () => {
    for (const steps of [0, 4, 8, 12, 16]) {
      const { put, settle, zone, versionOf, interleave } = await openFixture();
      const write = (key: string, version: number, ...records: readonly DnsEndpointRecord[]) =>
        put(key, [...many(key.slice(6), unslicedRecordsMax + 1, version), ...records]);
      write("own-a/first", 1, a("app", 1));
      await settle();
      const seen: number[] = [];
      zone.observe(() => seen.push(versionOf("app")));
      await interleave([
        () => write("own-b/second", 1),
        () => (write("own-a/first", 1), write("own-b/second", 2, a("app", 2))),
        ...pause(steps),
        () => (write("own-b/second", 3), write(last, 3, a("app", 3))),
      ]);
      assert.deepEqual([seen.includes(0), seen.at(-1)], [false, 3]);
    }
  });

test("a large failover does not join a change that waits for it and for another", async () => {
  const { put, settle, zone, versionOf, interleave } = await openFixture();
  put("own/large", many("h", unslicedRecordsMax + 1, 1));
  await settle();
  const seen: string[] = [];
  zone.observe(() => seen.push(`Gslb ${versionOf("h0")}, TXT ${versionOf("h0", "TXT")}`));
  await interleave([
    () => put("tenant/large", many("t", unslicedRecordsMax, 1)),
    () => put("own/large", many("h", unslicedRecordsMax + 1, 2)),
    () => put("tenant/small", [txt("h0", 1), txt("t0", 1)]),
  ]);
  assert.deepEqual([seen.length, seen.at(-1)], [3, "Gslb 2, TXT 1"]);
});

test("a zone that is added while a change waits gets the names that are not indexed yet", async () => {
  const { put, settle, interleave, publisher, authority } = await openFixture();
  put("own/small", [a("app", 1)]);
  await settle();
  await interleave([
    () => put("own/large", [a("app", 2), a("app.sub", 2), ...many("h", unslicedRecordsMax, 1)]),
    () => put("own/small", undefined),
    ...pause(1),
    () =>
      publisher.setZone({ loadBalancedZone: `sub.${origin}`, parentZone: origin, negativeTtlSeconds: 20 }),
  ]);
  assert.deepEqual(authority.zone(`sub.${origin}`)!.recordSetsOf(`app.sub.${origin}`)[0]?.data, [
    "192.0.2.2",
  ]);
});

test("large peer-only DNSEndpoints are built in separate batches", async () => {
  const { put, settle, zone, versionOf } = await openFixture();
  const seen = new Set<number>();
  zone.observe(() => seen.add(versionOf("a0") + versionOf("b0")));
  for (const name of ["a", "b"]) put(`peer-only/${name}`, many(name, unslicedRecordsMax + 1, 1));
  await settle();
  assert.deepEqual([...seen], [1, 2]);
});

test("a failover during a pending change follows the order of the served entries, not of their edits", async () => {
  const { put, settle, interleave, zone, versionOf } = await openFixture();
  const [alias, delegation] = [record("sub", "CNAME", "example.net"), record("sub", "NS", "ns.example.net")];
  put("a/other", [delegation]);
  await settle();
  put("a/other", [alias, delegation]);
  put("own/app", [a("app.sub", 1)]);
  await settle();
  const seen: number[] = [];
  zone.observe(() => seen.push(versionOf("app.sub")));
  await interleave([
    () => put("a/other", [delegation, ...many("h", unslicedNamesMax + 1, 1)]),
    () => put("own/app", [a("app.sub", 2)]),
  ]);
  assert.deepEqual(seen, [2, 0]);
});
