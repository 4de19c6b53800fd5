import assert from "node:assert/strict";
import { test } from "node:test";
import { openReaderFleet, reasons } from "../testdata/reader-fleet.ts";

/** The answers and the diagnosis through a cut and a crash of the primary, with its geo tag masked. */
async function observe(tag: string): Promise<unknown> {
  const { fleet, read } = await openReaderFleet({ [tag]: "keyed", eu: "keyed" });
  for (const each of [tag, "eu"]) {
    await fleet.addHost(each, "weighted", { strategy: { type: "roundRobin", weight: { eu: 3 } } });
    await fleet.addHost(each, "delayed", {
      strategy: { type: "failover", primaryGeoTag: tag },
      annotations: { "meridian/failback-delay": "5m" },
    });
  }
  const seen: unknown[] = [];
  for (const step of [
    () => fleet.isolate([tag], 4_000),
    async () => fleet.kill(tag),
    () => fleet.start(tag),
  ]) {
    await step();
    await fleet.pass(20_000);
    const view = await read();
    const rows = view.rows().map(({ roles, shares }) => ({ roles, shares }));
    seen.push([fleet.answers("delayed"), fleet.answers("weighted"), reasons(view), rows]);
  }
  return JSON.parse(JSON.stringify(seen).replaceAll(tag, "primary"));
}

test('the geo tag "constructor" behaves like any other', async () => {
  assert.deepEqual(await observe("constructor"), await observe("constructed"));
});
