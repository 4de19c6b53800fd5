import assert from "node:assert/strict";
import { test } from "node:test";
import type { ZoneDelegation } from "../resources/zone-delegation.ts";
import { answersFrom, type ZoneAnswers } from "../testdata/zone-answers.ts";
import { FakeProvider, openZoneHarness } from "../testdata/zone-harness.ts";
import { conditionOf, zoneDelegation } from "../testdata/zone-samples.ts";

const memoryBytes = 80 * 2 ** 20;
const zonesMax = 42;

/** The lower the number, the older the object. */
function numbered(count: number): ZoneDelegation[] {
  return Array.from({ length: count }, (_, index) => {
    const zone = zoneDelegation(`z${index}`, `z${index}.x`);
    const creationTimestamp = new Date(1e12 + 1_000 * index).toISOString();
    return { ...zone, metadata: { ...zone.metadata, creationTimestamp } };
  });
}

async function start(zones: readonly ZoneDelegation[], options = {}) {
  const harness = openZoneHarness({ zones, memoryBytes, ...options });
  let changes = 0;
  harness.served.on("change", () => changes++);
  harness.controller.observeAll();
  const changesAtStart = changes;
  await harness.settle();
  const unserved = () => [...harness.objects.keys()].filter((name) => !harness.served.has(name)).sort();
  return { ...harness, unserved, changesAtStart };
}

test("the newest zones beyond the memory limit are refused in any order, until there is room", async () => {
  for (const zones of [numbered(zonesMax + 2), numbered(zonesMax + 2).reverse()]) {
    const { objects, unserved, change, settle } = await start(zones);
    assert.deepEqual(unserved(), ["z42", "z43"]);
    const { reason, message } = objects.get("z43")!.status!.conditions![0]!;
    assert.equal(reason, "OverBudget");
    assert.match(
      message,
      /^ZoneDelegation z43 is not served, .* room for 42 zones; delete ZoneDelegations, or raise/,
    );
    change("z0", () => undefined);
    await settle();
    assert.deepEqual(unserved(), ["z43"]);
    assert.deepEqual((await start([...objects.values()])).unserved(), ["z43"]);
  }
});

test("zones that were served stay served under a lower limit, even after a mistake in their spec", async () => {
  const before = await start(numbered(zonesMax + 2), { memoryBytes: Infinity });
  const { unserved, change, settle } = await start([
    ...before.objects.values(),
    zoneDelegation("new", "new.x"),
  ]);
  for (const parentZone of ["typo", "x"]) {
    change("z43", (zone) => ({ ...zone, spec: { ...zone.spec!, parentZone } }));
    await settle();
    assert.deepEqual(unserved(), ["new"]);
  }
});

test("a zone in DNS_ZONES is served although it is the newest", async () => {
  const { unserved } = await start(numbered(zonesMax + 1), { settings: { DNS_ZONES: "x:z42.x:30" } });
  assert.deepEqual(unserved(), ["z41"]);
});

test("a start reports the change of the served zones once", async () => {
  assert.equal((await start(numbered(3))).changesAtStart, 1);
});

test("a zone that this replica has refused is served once another replica has stored that it accepts it", async () => {
  const { controller, objects, unserved, settle } = await start(numbered(zonesMax + 1));
  const refused = objects.get("z42")!;
  const accepted = { ...refused, status: objects.get("z0")!.status! };
  assert.deepEqual(
    [
      controller.isRelevantUpdate(refused, accepted),
      controller.isRelevantUpdate(accepted, refused),
      controller.isRelevantUpdate(accepted, accepted),
    ],
    [true, true, false],
  );
  objects.set("z42", accepted);
  controller.controller.enqueue("z42");
  await settle();
  assert.deepEqual(unserved(), []);
});

/** A dynamic fleet whose parent zone delegates the first `zoneCount` zones to the same peers. */
function dynamicFleet(zoneCount: number) {
  const answers: ZoneAnswers = new Map([["x NS", ["ns.x."]]]);
  const setPeers = (count: number): void => {
    for (let zone = 0; zone < zoneCount; zone++) {
      const names = Array.from({ length: 50 }, (_, peer) => `gslb-ns-c${peer}-z${zone}.x`);
      answers.set(
        `z${zone}.x NS`,
        names.slice(0, count).map((name) => `${name}.`),
      );
      for (const [peer, name] of names.entries())
        if (peer < count) answers.set(`${name} A`, ["198.51.100.7"]);
        else answers.delete(`${name} A`);
    }
  };
  return { setPeers, options: { settings: { MERIDIAN_GEO_TAGS: "dynamic" }, answer: answersFrom(answers) } };
}

test("a new zone counts with the discovered peers of the others, and is served once enough have left", async () => {
  const { setPeers, options } = dynamicFleet(8);
  setPeers(12);
  const zones = numbered(8);
  const { objects, unserved, change, settle } = await start(zones.slice(0, 7), options);
  objects.set("z7", zones[7]!);
  change("z7", (zone) => zone);
  await settle();
  assert.deepEqual(unserved(), ["z7"]);
  assert.match(conditionOf(objects.get("z7"), "Accepted"), /room for 7 zones; .* by 2208 KiB/);
  assert.deepEqual((await start([...objects.values()], options)).unserved(), ["z7"]);
  setPeers(10);
  for (const { metadata } of zones.slice(0, 7)) change(metadata.name!, (zone) => zone);
  await settle(60_000);
  assert.deepEqual(unserved(), []);
});

test("served zones share the memory for peers equally, and keep their known peers beyond it", async () => {
  const { setPeers, options } = dynamicFleet(8);
  setPeers(1);
  const { controller, members, objects, settle } = await start(numbered(8), options);
  for (const [delegated, known] of [
    [21, 21],
    [22, 21],
  ] as const) {
    setPeers(delegated);
    controller.enqueueAll();
    await settle(60_000);
    assert.deepEqual(
      new Set([...objects.keys()].map((name) => members.of(`${name}.x`).length)),
      new Set([known]),
    );
  }
  assert.match(
    conditionOf(objects.get("z0"), "Programmed"),
    /^False TooManyPeers: .* 22 peers, and the limit is 21; .* raise the operator's memory limit/,
  );
});

for (const provider of [undefined, new FakeProvider()])
  test(`a first start ${provider ? "with" : "without"} a provider refuses zones rather than serve them without their peers`, async () => {
    const { setPeers, options } = dynamicFleet(20);
    setPeers(12);
    const { served, members, settle } = await start(numbered(20), { ...options, provider });
    await settle(60_000);
    assert.ok(served.zones.length >= 7 && served.zones.length <= 11, served.zones.join());
    assert.deepEqual(new Set(served.zones.map((zone) => members.of(zone).length)), new Set([12]));
  });

test("a refused zone that another finalizer holds is not reconciled endlessly after peers have left", async (context) => {
  const { setPeers, options } = dynamicFleet(8);
  setPeers(12);
  const zones = numbered(8);
  const { controller, objects, change, settle } = await start(zones.slice(0, 7), options);
  objects.set("z7", zones[7]!);
  change("z7", (zone) => zone);
  await settle();
  const terminating = { finalizers: ["example.com/other"], deletionTimestamp: "2026-01-01T00:00:00Z" };
  change("z7", (zone) => ({ ...zone, metadata: { ...zone.metadata, ...terminating } }));
  const enqueue = context.mock.method(controller.controller, "enqueue", { times: 1_000 });
  setPeers(10);
  controller.enqueueAll();
  await settle(60_000);
  assert.ok(enqueue.mock.callCount() < 20, `${enqueue.mock.callCount()} enqueues`);
});
