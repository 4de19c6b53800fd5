import assert from "node:assert/strict";
import { test } from "node:test";
import { unreadCluster, type ClusterFacts } from "./cluster-facts.ts";
import type { Problem } from "./fleet-model.ts";
import { asOneOutage, withFirstSeen, withStartTime } from "./problem-details.ts";

const problem = (reason: string, more: Partial<Problem> = {}): Problem => ({
  severity: "error",
  reason,
  cluster: "eu",
  message: "",
  remedy: "",
  ...more,
});
const times = (problems: readonly Problem[]) => problems.map(({ since, mayBeOlder }) => [since, mayBeOlder]);

test("a problem that no cluster records is dated by the reader, and keeps that time", () => {
  const first = withFirstSeen([problem("PartialAccess")], undefined, 1_000);
  const both = [problem("PartialAccess"), problem("ClusterStale")];
  const second = withFirstSeen(both, first, 2_000);
  assert.deepEqual(times(withFirstSeen(both, second, 3_000)), [
    ["1970-01-01T00:00:01Z", true],
    ["1970-01-01T00:00:02Z", undefined],
  ]);
});

test("a cluster that is down has been unreadable since its peers lost it", () => {
  const since = "2026-01-01T00:00:00Z";
  const problems = asOneOutage([problem("ClusterUnreadable"), problem("PeerUnreachable", { since })], []);
  assert.deepEqual(times(withFirstSeen(problems, undefined, 0)), [
    [since, undefined],
    [since, undefined],
  ]);
});

test("a second problem with the same reason has its own time, and one that was hidden may be older", () => {
  const [a, b] = ["a", "b"].map((message) => problem("OverBudget", { message })) as [Problem, Problem];
  const second = withFirstSeen([a, b], withFirstSeen([a], [problem("ClusterUnreadable")], 1_000), 2_000);
  assert.deepEqual(times(second), [
    ["1970-01-01T00:00:01Z", true],
    ["1970-01-01T00:00:02Z", undefined],
  ]);
});

test("a host has had no healthy cluster since it lost the last one, whatever changed afterwards", () => {
  const entry = (at: number, from: string[]) =>
    ({
      at,
      cause: "Unhealthy",
      shares: {},
      moves: [{ from, to: [], hosts: ["app"], hostCount: 1 }],
    }) as const;
  const cluster: ClusterFacts = {
    ...unreadCluster("eu"),
    state: "reachable",
    history: [entry(1_000, ["eu"]), entry(9_000, [])],
  };
  assert.equal(
    withStartTime(problem("NoHealthyCluster", { hosts: ["app"] }), [cluster]).since,
    "1970-01-01T00:00:01Z",
  );
});
