import assert from "node:assert/strict";
import { test } from "node:test";
import { overBudgetHint, refusedZoneHint } from "./over-budget.ts";

test("an object with a truncated map is not blamed for a missing host", () => {
  const truncated = { kind: "Ingress", namespace: "demo", name: "app", limit: "map", message: "" };
  assert.equal(overBudgetHint([truncated]), undefined);
});

test("a host outside the served zones points to refused ZoneDelegations only", () => {
  const gslb = { kind: "Gslb", namespace: "demo", name: "app", limit: "total", message: "" };
  const zone = { kind: "ZoneDelegation", namespace: "", name: "late", limit: "zones", message: "" };
  assert.equal(refusedZoneHint([gslb]), undefined);
  assert.match(refusedZoneHint([gslb, zone])!, /a ZoneDelegation that exceeds the memory budget: late \(/);
});
