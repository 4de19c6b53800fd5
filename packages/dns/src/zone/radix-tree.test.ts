import assert from "node:assert/strict";
import { test } from "node:test";
import * as fc from "fast-check";
import { LookupName } from "../name/lookup-name.ts";
import { nameFromText } from "../name/name.ts";
import { authorityOf, describe, exchange, loadZone, question } from "../testdata/case-zone.ts";

const emptyZone = () =>
  loadZone("$ORIGIN test.\n$TTL 1\n@ SOA ns.example. h.example. 1 1 1 1 1\n@ NS ns.example.\n");
const changesOf = (names: readonly string[], exists = true) =>
  new Map(names.map((name) => [name, exists ? [{ name, type: "A", ttl: 1, data: ["192.0.2.1"] }] : []]));
const suffixesOf = (name: string) => name.split(".").map((_, at, labels) => labels.slice(at).join("."));

test("after any changes, exactly the owners and their ancestors exist, in the fewest nodes", async () => {
  // The last two labels end with the wire format of the first two.
  const label = fc.constantFrom("a", "*", "a", "b\\001a", "\\001*");
  const name = fc.array(label, { minLength: 1, maxLength: 6 }).map((labels) => `${labels.join(".")}.test`);
  const batches = fc.array(fc.array(fc.tuple(fc.nat(9), fc.boolean())), { minLength: 3, maxLength: 6 });
  const property = fc.property(fc.array(name, { minLength: 10, maxLength: 10 }), batches, (names, steps) => {
    const [zone, authority] = [emptyZone(), authorityOf([])];
    const owners = new Set<string>();
    const asked = new Set(names.flatMap(suffixesOf).flatMap((each) => [each, `x.${each}`, `x.a.${each}`]));
    for (const step of steps) {
      zone.replace(new Map(step.flatMap(([at, exists]) => [...changesOf([names[at]!], exists)])));
      // The first call rehashes the zone.
      authority.setZone(zone);
      for (const [at, exists] of step) owners[exists ? "add" : "delete"](names[at]!);
      const existing = new Set(["test", ...[...owners].flatMap(suffixesOf)]);
      const parents = [...existing].map((each) => suffixesOf(each)[1]);
      const branches = parents.filter((parent, at) => parents.indexOf(parent) < at);
      assert.equal(zone.nameCount, existing.size);
      assert.equal([...zone.tree.nodes()].length, new Set(["test", ...owners, ...branches]).size);
      for (const each of asked) {
        const encloser = suffixesOf(each).find((suffix) => existing.has(suffix));
        const source = encloser === each ? each : `*.${encloser}`;
        const response = describe(exchange(authority, question(each, "A")));
        assert.deepEqual(
          [
            response.startsWith("NOERROR"),
            response.includes("192.0.2.1"),
            zone.typesAt(nameFromText(each)) !== undefined,
          ],
          [existing.has(source), owners.has(source), existing.has(each)],
          each,
        );
      }
    }
  });
  await fc.assert(property, { numRuns: 60, seed: 1 });
});

for (const label of ["a.", "*."])
  test(`a name with 110 labels "${label}" takes under 1 kB, and the table grows for its implied names`, () => {
    const zone = emptyZone();
    const branches = Array.from({ length: 3_000 }, (_, at) => `${label.repeat(108)}h${at}.test`);
    const names = branches.flatMap((branch) => [`x.x.${branch}`, `y.y.${branch}`]);
    zone.replace(changesOf(names));
    assert.ok(zone.tree.usedOctets < 1_000 * names.length, `${zone.tree.usedOctets} bytes`);
    assert.equal(zone.tree.generation % 2, 0);
    for (const branch of branches) assert.deepEqual(zone.typesAt(nameFromText(`y.${branch}`)), []);
    zone.replace(changesOf(names, false));
    assert.deepEqual([zone.nameCount, [...zone.tree.nodes()].length], [1, 1]);
  });

test("names that differ only in the top bits of their words have different hashes", () => {
  // Each label is two words. With one round of mixing, the differences in them cancel out.
  const labels = ["0000000", "00\\176001\\176"];
  const names = Array.from({ length: 1_024 }, (_, bits) =>
    nameFromText(Array.from({ length: 10 }, (_label, at) => labels[(bits >> at) & 1]).join(".")),
  );
  const lookup = new LookupName(1);
  const hashes = names.map((name) => (lookup.set(name), lookup.hashes[0]));
  assert.equal(new Set(hashes).size, names.length);
});
