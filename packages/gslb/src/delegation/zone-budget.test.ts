import assert from "node:assert/strict";
import { test } from "node:test";
import type { ZoneDelegation } from "../resources/zone-delegation.ts";
import { openZoneHarness } from "../testdata/zone-harness.ts";
import { zoneDelegation } from "../testdata/zone-samples.ts";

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
