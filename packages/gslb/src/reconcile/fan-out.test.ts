import assert from "node:assert/strict";
import { test } from "node:test";
import { FanOut } from "./fan-out.ts";

test("events that are delivered together enqueue each Gslb of their large groups once", async () => {
  const enqueued: string[] = [];
  const fanOut = new FanOut((key, namespace) => enqueued.push(`${key} for ${namespace}`));
  const keys = Array.from({ length: 100 }, (_, at) => `team${at}/app`);
  const readers = [new Set(keys), new Set(keys.slice(50))];
  for (let delivery = 0; delivery < 2; delivery++) {
    for (let event = 0; event < 1_000; event++) fanOut.add(readers, "tenant");
    fanOut.add([new Set(["demo/app"])], "demo");
    await Promise.resolve();
    assert.deepEqual(enqueued.splice(0), ["demo/app for demo", ...keys.map((key) => `${key} for tenant`)]);
  }
});
