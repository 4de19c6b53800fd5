import assert from "node:assert/strict";
import { test } from "node:test";
import { testApi } from "@meridian/controller/testing";
import { mebibyte, parseBudgetConfig } from "../config/budget-config.ts";
import { EnvironmentReader } from "../config/environment-reader.ts";
import { BudgetLedger } from "./budget-ledger.ts";

/** The refusal of a Gslb of 203 MiB, while another namespace holds `otherMiB`. */
function refusal(limitMiB: number, otherMiB: number, settings = {}): string | undefined {
  const limits = parseBudgetConfig(new EnvironmentReader(settings), limitMiB * mebibyte, 1)!;
  const ledger = new BudgetLedger(testApi({ types: [] }).runtime, limits);
  const [gslb, bytes] = [{ kind: "Gslb", name: "shop", since: "" } as const, otherMiB * mebibyte];
  ledger.record({ ...gslb, namespace: "other", bytes, heldBytes: bytes });
  return ledger.request({ ...gslb, namespace: "tenant", bytes: 203 * mebibyte, heldBytes: 0 })?.message;
}

for (const [otherMiB, neededMiB] of [
  [1, 384],
  [100, 448],
] as const)
  test(`a refusal names the memory limit that admits the object beside ${otherMiB} MiB of others`, () => {
    assert.match(
      refusal(256, otherMiB)!,
      new RegExp(`raise the operator's memory limit to ${neededMiB} MiB$`),
    );
    assert.equal(refusal(neededMiB, otherMiB), undefined);
    assert.notEqual(refusal(neededMiB - 64, otherMiB), undefined);
  });

test("a refusal names no memory limit if a setting overrides the defaults", () => {
  assert.match(refusal(256, 1, { MERIDIAN_BUDGET_OBJECT_MIB: "5" })!, /or that setting$/);
});
