import assert from "node:assert/strict";
import { test } from "node:test";
import type { ClusterState } from "../src/state/cluster-state.ts";
import { unreadCluster } from "./cluster-facts.ts";
import { withCauseOfAbsence } from "./difference-problems.ts";
import type { Problem } from "./fleet-model.ts";

const problem: Problem = {
  severity: "error",
  reason: "AnswersDiffer",
  message: "eu answers NXDOMAIN",
  remedy: "Create the Gslb.",
  difference: { cause: "NXDomain", geoTag: "eu", clusters: ["eu", "us"] },
};

function remedyFor(authentication: string, overBudget: readonly object[] = []) {
  const peers = [
    { geoTag: "us", authentication },
    { geoTag: "za", authentication: "unsigned" },
  ];
  const published = { zones: [{ peers }], overBudget } as unknown as ClusterState;
  return withCauseOfAbsence(problem, [{ ...unreadCluster("eu"), state: "reachable", published }]).remedy;
}

test("sharing the peer key is advised only if the clusters that differ do not share it", () => {
  assert.equal(remedyFor("BADSIG"), "Create the Gslb.");
  assert.match(remedyFor("authenticated"), /^The clusters share the peer key, so eu answers once/);
});

test("the memory budget comes first if it can refuse hosts", () => {
  assert.equal(
    remedyFor("authenticated", [{ kind: "Zone", name: "cloud.example.com", limit: "total" }]),
    "Resolve the OverBudget problem of eu first, because it can cause this. Create the Gslb.",
  );
  assert.equal(remedyFor("unsigned", [{ kind: "Gslb", name: "app", limit: "map" }]), "Create the Gslb.");
});
