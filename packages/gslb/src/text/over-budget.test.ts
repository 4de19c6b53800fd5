import assert from "node:assert/strict";
import { test } from "node:test";
import { overBudgetHint } from "./over-budget.ts";

test("an object with a truncated map is not blamed for a missing host", () => {
  const truncated = { kind: "Ingress", namespace: "demo", name: "app", limit: "map", message: "" };
  assert.equal(overBudgetHint([truncated]), undefined);
});
