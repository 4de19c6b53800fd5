import assert from "node:assert/strict";
import { test } from "node:test";
import type { HostRow } from "@meridian/gslb/diagnosis";
import { Simulation } from "@meridian/runtime/sim";
import * as fc from "fast-check";
import { FleetUpdates } from "./fleet-updates.ts";

const { runtime } = new Simulation({ seed: 1 }).node({ name: "console", addresses: ["10.0.0.1"] });
const row = (host: string, note = ""): HostRow => ({
  host,
  state: "ok",
  strategy: "",
  roles: {},
  shares: {},
  note,
});
const many = (count: number): HostRow[] => Array.from({ length: count }, (_, at) => row(`h${at}`));

test("with 10,000 hosts, a reader that resumes gets only what it has missed", () => {
  const updates = new FleetUpdates(runtime);
  updates.apply({ rows: many(10_000), removed: [] });
  updates.setFaults([]);
  const first = updates.since(undefined);
  assert.deepEqual([first.data.reset, first.data.rows.length, first.data.faults], [true, 10_000, []]);
  updates.setFaults([]);
  assert.equal(updates.since(first.id).id, first.id);

  updates.apply({ rows: [row("h1", "old")], removed: ["h2"] });
  updates.apply({ rows: [row("h1", "new")], removed: [] });
  const { now, ...update } = updates.since(first.id).data;
  assert.equal(now, runtime.clock.now());
  assert.deepEqual(update, { reset: false, rows: [row("h1", "new")], removed: ["h2"] });
});

test("an ID that is unknown, from another process, or older than the remembered removals resets the reader", () => {
  const [updates, other] = [new FleetUpdates(runtime), new FleetUpdates(runtime)];
  for (const each of [updates, other]) each.apply({ rows: many(10_002), removed: [] });
  const { id } = updates.since(undefined);
  for (const given of ["", "1", `${id}9`, `${id}x`, other.since(undefined).id])
    assert.ok(updates.since(given).data.reset, given);
  updates.apply({ rows: [], removed: many(10_001).map(({ host }) => host) });
  const { data } = updates.since(id);
  assert.deepEqual([data.reset, data.rows], [true, [row("h10001")]]);
});

test("a reader that skips any changes still ends with the same rows", async () => {
  const step = fc.record({
    host: fc.constantFrom("a", "b", "c"),
    note: fc.option(fc.string()),
    reads: fc.boolean(),
  });
  await fc.assert(
    fc.property(fc.array(step, { maxLength: 30 }), (steps) => {
      const updates = new FleetUpdates(runtime);
      const [expected, seen] = [new Map<string, HostRow>(), new Map<string, HostRow>()];
      let lastId: string | undefined;
      for (const { host, note, reads } of steps) {
        if (note === null) expected.delete(host);
        else expected.set(host, row(host, note));
        updates.apply(
          note === null ? { rows: [], removed: [host] } : { rows: [row(host, note)], removed: [] },
        );
        if (!reads) continue;
        const { id, data } = updates.since(lastId);
        lastId = id;
        for (const each of data.rows) seen.set(each.host, each);
        for (const each of data.removed) seen.delete(each);
        assert.deepEqual(seen, expected);
      }
    }),
  );
});
