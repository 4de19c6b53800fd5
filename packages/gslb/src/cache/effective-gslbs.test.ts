import assert from "node:assert/strict";
import { test } from "node:test";
import type { KubeObject } from "@meridian/kube";
import type { Gslb } from "../resources/gslb.ts";
import { gslbType } from "../resources/resource-types.ts";
import { createGslbFixture, type GslbFixture } from "../testdata/gslb-fixture.ts";
import { legacyGslbs } from "../resources/legacy-gslb.ts";

const metadata = { namespace: "demo", name: "app" };
const legacy = (labels: Readonly<Record<string, string>> = {}): KubeObject => ({
  apiVersion: "k8gb.absa.oss/v1beta1",
  kind: "Gslb",
  metadata: { ...metadata, labels },
});
const canonical: KubeObject = { apiVersion: "k8gb.io/v1beta1", kind: "Gslb", metadata };
const migrated = { "k8gb.io/migrated-to-k8gb-io": "true" };

/** A fixture with the legacy CRD installed, and a function that returns the events a handler received. */
async function open(): Promise<{ fixture: GslbFixture; takeEvents: () => Promise<readonly string[]> }> {
  const fixture = createGslbFixture();
  fixture.define(legacyGslbs, "v1beta1");
  const events: string[] = [];
  const group = (gslb: Gslb): string =>
    gslb.apiVersion?.startsWith("k8gb.io") === true ? "present" : "legacy";
  await fixture.start();
  fixture.cache.gslbs.addHandler({
    onAdd: (gslb, { initial }) => void events.push(`${initial ? "there" : "add"} ${group(gslb)}`),
    // Ignore status writes.
    onUpdate: (old, gslb) => {
      if (group(old) !== group(gslb)) events.push(`${group(old)} to ${group(gslb)}`);
    },
    onDelete: (gslb) => void events.push(`delete ${group(gslb)}`),
  });
  const takeEvents = async (): Promise<readonly string[]> => {
    await fixture.clock.advance(2000);
    return events.splice(0);
  };
  return { fixture, takeEvents };
}

test("a successor replaces a legacy Gslb in one update, and deleting it restores the legacy one", async () => {
  const { fixture, takeEvents } = await open();
  fixture.truth.put(legacy());
  assert.deepEqual(await takeEvents(), ["add legacy"]);
  fixture.truth.put(canonical);
  assert.deepEqual(await takeEvents(), ["legacy to present"]);
  assert.equal(fixture.cache.gslbs.lister.size, 1);
  fixture.truth.put(legacy({ some: "label" }));
  assert.deepEqual(await takeEvents(), []);
  fixture.truth.remove(gslbType, metadata);
  assert.deepEqual(await takeEvents(), ["present to legacy"]);
  fixture.truth.put(legacy(migrated));
  assert.deepEqual(await takeEvents(), ["delete legacy"]);
  assert.deepEqual([...fixture.cache.gslbs.lister.keys()], []);
  await fixture.close();
});

test("a handler added later receives the existing Gslbs of both groups", async () => {
  const { fixture, takeEvents } = await open();
  fixture.truth.put(legacy());
  fixture.truth.put({ ...canonical, metadata: { ...metadata, name: "other" } });
  assert.deepEqual((await takeEvents()).toSorted(), ["add legacy", "add present"]);
  const existing: string[] = [];
  fixture.cache.gslbs.addHandler({ onAdd: ({ metadata: { name = "" } }) => void existing.push(name) });
  await takeEvents();
  assert.deepEqual(existing.toSorted(), ["app", "other"]);
  assert.deepEqual([...fixture.cache.gslbs.lister.keys()].toSorted(), ["demo/app", "demo/other"]);
  await fixture.close();
});

test("the legacy CRD can be removed and reinstalled", async () => {
  const { fixture, takeEvents } = await open();
  fixture.truth.put(legacy());
  await takeEvents();
  fixture.undefine(legacyGslbs);
  assert.deepEqual(await takeEvents(), ["delete legacy"]);
  assert.equal(fixture.cache.gslbs.isLegacyUnknown, false);
  fixture.define(legacyGslbs, "v1beta1");
  fixture.truth.put(legacy());
  assert.deepEqual(await takeEvents(), ["add legacy"]);
  await fixture.close();
});
