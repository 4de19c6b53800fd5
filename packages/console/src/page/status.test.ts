import assert from "node:assert/strict";
import { test } from "node:test";
import { roleAndDrainLabels } from "./status.tsx";

const draining = { move: { direction: "draining", percent: 90 } } as const;
const undraining = { move: { direction: "undraining", percent: 10 } } as const;

for (const [role, drains, expected] of [
  ["serving", [], "Serving"],
  ["serving", [draining], "Serving, Draining"],
  ["serving", [draining, undraining], "Serving, Undraining"],
  ["serving", [draining, {}], "Serving, Drained"],
  ["drained", [draining], "Draining"],
  ["drained", [{}], "Drained"],
] as const)
  test(`a ${role} cluster with ${drains.length} drains is labelled "${expected}"`, () => {
    assert.equal(
      roleAndDrainLabels(role, "ok", drains)
        .map((label) => label?.[1])
        .join(", "),
      expected,
    );
  });
