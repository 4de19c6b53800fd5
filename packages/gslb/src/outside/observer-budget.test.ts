import assert from "node:assert/strict";
import { test } from "node:test";
import { ObserverBudget } from "./observer-budget.ts";

function open(self: string, peers: readonly string[]) {
  const warnings: string[] = [];
  const budget = new ObserverBudget({
    self,
    limit: "outside-probes",
    limitBytes: () => 25,
    onRefused: (_zone, message) => warnings.push(message),
  });
  const links = peers.map((peer) => {
    const stop = new AbortController();
    return { peer, stop, account: budget.open("x", peer, stop.signal) };
  });
  const admitted = () =>
    links
      .filter(({ stop, account }) => !stop.signal.aborted && account.request(10))
      .map(({ peer }) => peer)
      .sort()
      .join("");
  admitted();
  return { budget, links, warnings, admitted };
}

test("every cluster keeps the same number of observers, in any order of the requests", () => {
  for (const tags of ["abcde".split(""), "edcba".split("")])
    assert.deepEqual(
      "abcde".split("").map((self) =>
        open(
          self,
          tags.filter((tag) => tag !== self),
        ).admitted(),
      ),
      ["bc", "cd", "de", "ae", "ab"],
    );
});

test("a refused peer is reported once, and admitted when another is removed", () => {
  const { budget, links, warnings, admitted } = open("a", "bcd".split(""));
  assert.deepEqual([admitted(), warnings.length, budget.reading.usedBytes], ["bc", 1, 20]);
  assert.deepEqual(
    budget.reading.refused.map(({ name }) => name),
    ["d"],
  );
  links[0]!.stop.abort();
  assert.deepEqual([admitted(), budget.reading.refused], ["cd", []]);
});
