import assert from "node:assert/strict";
import { test } from "node:test";
import * as fc from "fast-check";
import { Authority } from "../server/authority.ts";
import { exchange, fixedRandom, question } from "../testdata/case-zone.ts";
import type { ZoneDelta } from "./wire-record.ts";
import { Zone } from "./zone.ts";

const soa = {
  mname: "ns.example",
  rname: "h.example",
  serial: 1,
  refresh: 1,
  retry: 1,
  expire: 1,
  minimum: 1,
  ttl: 1,
};
const names = ["a", "b.a", "c.b.a", "d.b.a", "*", "*.a", "*.b.a", "e.*.a"].map((name) => `${name}.test`);

function servedZone() {
  const zone = new Zone({ origin: "test", soa, nameServers: ["ns.example"], nameServerTtl: 1 });
  const authority = new Authority({ random: fixedRandom });
  authority.setZone(zone);
  const state = () => ({
    nameCount: zone.nameCount,
    answers: names
      .flatMap((name) => [name, `x.${name}`])
      .map((name) => exchange(authority, question(name, "A"))),
  });
  return { zone, state };
}

function changeOf(name: string, exists: boolean) {
  return new Map([[name, exists ? [{ name, type: "A", ttl: 1, data: [`192.0.2.${name.length}`] }] : []]]);
}

test("compacting releases the memory of removed names, and changes nothing else", () => {
  const [sparse, plain] = [servedZone(), servedZone()];
  const deep = Array.from({ length: 16_000 }, (_, index) => `${"a.".repeat(100)}h${index}.test`);
  for (const { zone } of [sparse, plain]) {
    for (const name of names.slice(0, 4)) zone.replace(changeOf(name, true));
    for (const exists of [true, false])
      zone.replace(new Map(deep.flatMap((name) => [...changeOf(name, exists)])));
  }
  const deltas: unknown[] = [];
  sparse.zone.observe((delta) => deltas.push(delta));
  sparse.zone.compactIfSparse();
  const { tree } = sparse.zone;
  assert.ok(tree.usedOctets < 10_000 && plain.zone.tree.usedOctets > 5_000_000);
  assert.deepEqual([sparse.state(), deltas], [plain.state(), []]);

  for (const { zone } of [sparse, plain]) zone.replace(changeOf("*.test", true));
  sparse.zone.compactIfSparse();
  assert.equal(sparse.zone.tree, tree);
  assert.deepEqual([sparse.state(), deltas.length], [plain.state(), 1]);
});

test("compacting in steps keeps the changes that are made between them", async () => {
  const data = Array.from({ length: 7 }, (_, at) => `192.0.2.${at} 6 65535`);
  const owners = Array.from({ length: 80 }, (_, at) => `h${at}.test`);
  const large = servedZone().zone.prepare(
    new Map(owners.map((name) => [name, [{ name, type: "WKS", ttl: 1, data }]])),
  );
  const change = fc.tuple(fc.constantFrom(...names), fc.boolean());
  await fc.assert(
    fc.property(fc.array(change, { minLength: 30 }), (changes) => {
      const [sparse, plain] = [servedZone(), servedZone()];
      for (const { zone } of [sparse, plain]) {
        for (const name of names.slice(0, 6)) zone.replace(changeOf(name, true));
        zone.replacePrepared(large);
        zone.replace(new Map(owners.map((name) => [name, []])));
      }
      const steps = sparse.zone.compactInSteps();
      while (steps.next().done !== true)
        for (const [name, exists] of changes.splice(0, 4))
          for (const { zone } of [sparse, plain]) zone.replace(changeOf(name, exists));
      assert.ok(sparse.zone.tree.usedOctets < 10_000);
      assert.deepEqual(sparse.state(), plain.state());
    }),
    { numRuns: 15, seed: 1 },
  );
});

test("a replacement in steps has the answers and delta of one made in its last step", async () => {
  const change = fc.tuple(fc.constantFrom(...names), fc.boolean());
  await fc.assert(
    fc.property(
      fc.tuple(fc.array(change), fc.array(change), fc.array(fc.option(change, { freq: 2 })), fc.nat(2)),
      ([initial, changed, between, observedAt]) => {
        const [sliced, plain] = [servedZone(), servedZone()];
        const zones = [sliced.zone, plain.zone];
        const deltas: ZoneDelta[][] = [[], []];
        for (const zone of zones) for (const each of initial) zone.replace(changeOf(...each));
        const changes = new Map(changed.flatMap((each) => [...changeOf(...each)]));
        const steps = sliced.zone.replaceInSteps(sliced.zone.prepare(changes));
        for (let count = 0; ; count++) {
          if (count === observedAt)
            zones.forEach((zone, at) => zone.observe((delta) => deltas[at]!.push(delta)));
          if (steps.next().done === true) break;
          const other = between[count];
          if (other) for (const zone of zones) zone.replace(changeOf(...other));
          assert.deepEqual(sliced.state(), plain.state());
        }
        plain.zone.replace(changes);
        assert.deepEqual([sliced.state(), deltas[0]], [plain.state(), deltas[1]]);
      },
    ),
    { seed: 1 },
  );
});
