import assert from "node:assert/strict";
import { test } from "node:test";
import { matchContexts } from "./match-contexts.ts";

const cases: readonly (readonly [contexts: string, unread: string, expected: string])[] = [
  ["kind-us kind-za", "us za", "us za"],
  ["arn:aws:eks:us-east-1:1:cluster/prod-za PROD_US", "us za", "za us"],
  ["prod-eu-west other", "eu-west us za", "eu-west -"],
  ["gke_proj_europe-west1_main", "us", "us"],
  ["kind-us main", "us za", "us za"],
  ["main", "us za", "-"],
  ["main backup", "us", "- -"],
  ["us-admin us-viewer", "us za", "- -"],
  ["status", "us za", "-"],
  ["eu-admin", "us", "-"],
];

for (const [contexts, unread, expected] of cases)
  test(`beside eu, the contexts ${contexts} and the peers ${unread} match as ${expected}`, () => {
    const names = contexts.split(" ");
    const matches = matchContexts(
      names.map((name) => ({ name, isReadable: false })),
      { unread: unread.split(" "), read: ["eu"] },
    );
    assert.equal(names.map((name) => matches.get(name) ?? "-").join(" "), expected);
  });

test("a readable context without an operator matches only by name", () => {
  const match = (name: string) =>
    matchContexts([{ name, isReadable: true }], { unread: ["us"], read: ["eu"] }).get(name);
  assert.deepEqual([match("docker-desktop"), match("prod-us")], [undefined, "us"]);
});
