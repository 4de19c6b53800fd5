import assert from "node:assert/strict";
import { test } from "node:test";
import { SharedValues } from "./shared-values.ts";

test("equal values share the first instance, even with others between them", () => {
  const shared = new SharedValues();
  const first = shared.of({ A: ["192.0.2.1"] });
  assert.deepEqual(shared.of({ A: ["192.0.2.2"] }), { A: ["192.0.2.2"] });
  assert.equal(shared.of({ A: ["192.0.2.1"] }), first);
});

test("a result is computed once per name and inputs", () => {
  const shared = new SharedValues();
  let calls = 0;
  const results = ["a", "b", "a"].map((name) => shared.computed(name, [0], () => [++calls]));
  assert.deepEqual([...results, shared.of([0])], [[1], [2], [1], [0]]);
});

test("distinct values do not accumulate", () => {
  const shared = new SharedValues();
  const first = shared.of(["first"]);
  for (let index = 0; index < 200; index++) shared.of([index, "x".repeat(1_000)]);
  assert.notEqual(shared.of(["first"]), first);
});
