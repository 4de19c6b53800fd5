import assert from "node:assert/strict";
import { test } from "node:test";
import { reachabilityStep, unknownReachability } from "./reachability.ts";
import type { Reachability, ReachabilityInput } from "./reachability.ts";

/** The inputs arrive at 1 ms, 2 ms, and so on. */
const cases: readonly (readonly [inputs: readonly ReachabilityInput["seen"][], expected: Reachability])[] = [
  [["response"], { status: "reachable", sinceMs: 1, lastResponseMs: 1 }],
  [["failure"], { status: "unreachable", sinceMs: 1, lastResponseMs: undefined }],
  [["response", "response"], { status: "reachable", sinceMs: 1, lastResponseMs: 2 }],
  [["response", "failure"], { status: "unreachable", sinceMs: 2, lastResponseMs: 1 }],
  [["response", "failure", "failure"], { status: "unreachable", sinceMs: 2, lastResponseMs: 1 }],
  [["response", "failure", "response"], { status: "reachable", sinceMs: 3, lastResponseMs: 3 }],
];

for (const [inputs, expected] of cases) {
  test(`a peer is ${expected.status} after ${inputs.join(", ")}`, () => {
    const actual = inputs.reduce(
      (current, seen, index) => reachabilityStep(current, { seen, atMs: index + 1 }),
      unknownReachability,
    );
    assert.deepEqual(actual, expected);
  });
}
