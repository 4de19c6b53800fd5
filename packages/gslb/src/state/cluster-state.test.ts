import assert from "node:assert/strict";
import { test } from "node:test";
import { clusterStateData, parseClusterState } from "./cluster-state.ts";

test("a state that is too large with its ignored Gslbs is published without them", () => {
  const state = {
    geoTag: "eu",
    renewsLease: true,
    hasPeerKey: false,
    requiresAuthentication: false,
    missingPermissions: ["x".repeat(150_000)],
    zones: [],
  };
  const publishedWith = (count: number) => {
    const ignoredGslbs = Array.from({ length: count }, (_, index) => `demo/${index}`.padEnd(300, "x"));
    const published = parseClusterState({ data: clusterStateData({ ...state, ignoredGslbs }) });
    return typeof published === "string" ? published : [published.geoTag, published.ignoredGslbs?.length];
  };
  assert.deepEqual(publishedWith(100), ["eu", 100]);
  assert.deepEqual(publishedWith(500), ["eu", undefined]);
});
