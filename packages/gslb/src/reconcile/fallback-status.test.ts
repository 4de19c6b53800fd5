import assert from "node:assert/strict";
import { test } from "node:test";
import type { Gslb, GslbStatus } from "../resources/gslb.ts";
import { plan } from "../testdata/gslb-plans.ts";
import { withCompleteStatus } from "./fallback-status.ts";

const endpointRefusal = "etcdserver: request is too large";
const tooLarge = { writes: { isStatusTooLarge: true } };
const recordRefusals = [{ name: "a.example.com", message: "refused ".repeat(200) }];

for (const [name, given, overBudgetHosts, hostCount] of [
  ["it is too large", tooLarge, 0, 1],
  ["it and the DNSEndpoint are too large", { writes: { isStatusTooLarge: true, endpointRefusal } }, 0, 1],
  ["it is too large and reports another problem", { ...tooLarge, recordRefusals }, 0, 1],
  ["it is too large and the budget refuses further hosts", tooLarge, 5, 1],
  ["only the DNSEndpoint is too large", { writes: { endpointRefusal } }, 0, 0],
] as const)
  test(`planned hosts ${hostCount > 0 ? "replace" : "do not replace"} those in the stored status if ${name}`, () => {
    const planned = plan(given).status;
    const stored: GslbStatus = { ...planned, servers: [], overBudgetHosts };
    const gslb: Gslb = { apiVersion: "k8gb.io/v1beta1", kind: "Gslb", metadata: {}, status: stored };
    assert.equal(withCompleteStatus(gslb, planned).status?.servers?.length, hostCount);
  });
