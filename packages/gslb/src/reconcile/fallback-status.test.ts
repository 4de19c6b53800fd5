import assert from "node:assert/strict";
import { test } from "node:test";
import type { Gslb, GslbStatus } from "../resources/gslb.ts";
import { withCompleteStatus } from "./fallback-status.ts";

const empty: GslbStatus = { geoTag: "eu", healthyRecords: {}, serviceHealth: {}, servers: [] };

for (const [reason, message, hostCount] of [
  ["StatusTooLarge", "", 1],
  ["WriteRefused", "etcdserver: request is too large", 1],
  ["WriteRefused", "denied by a policy", 0],
  ["Programmed", "", 0],
] as const)
  test(`planned hosts ${hostCount > 0 ? "count" : "do not count"} as served with ${reason} ${message}`, () => {
    const conditions = [{ type: "Programmed", status: "False", reason, message, lastTransitionTime: "" }];
    const gslb = { apiVersion: "", kind: "Gslb", metadata: {}, status: { ...empty, conditions } } as Gslb;
    const { status } = withCompleteStatus(gslb, { ...empty, servers: [{ host: "app.example.com" }] });
    assert.deepEqual([status?.servers?.length, status?.conditions], [hostCount, conditions]);
  });
