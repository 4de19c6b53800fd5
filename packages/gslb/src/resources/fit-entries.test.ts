import assert from "node:assert/strict";
import { test } from "node:test";
import { fitEntries } from "./fit-entries.ts";

test("one namespace's small entries do not displace another's larger one", () => {
  const entries = ["cccccccc", "bbb", ..."a".repeat(10).split("")];
  const options = { bytesOf: (entry: string) => entry.length, bytesMax: 10 };
  assert.deepEqual(fitEntries(entries, options).omitted, ["bbb", "cccccccc"]);
  const { omitted } = fitEntries(entries, { ...options, namespaceOf: (entry) => entry[0]! });
  assert.deepEqual(omitted.toSorted(), ["a", "a", "a", "cccccccc"]);
});
