import assert from "node:assert/strict";
import { test } from "node:test";
import type { StructuralSchema } from "./structural-schema.ts";
import { validateStructuralSchema } from "./validate-structural-schema.ts";

const text: StructuralSchema = { type: "string" };
const short: StructuralSchema = { type: "string", maxLength: 63 };
const list = (items: StructuralSchema, maxItems?: number): StructuralSchema => ({
  type: "array",
  items,
  ...(maxItems !== undefined && { maxItems }),
});
const ruled = (schema: StructuralSchema, rule: string): StructuralSchema => ({
  ...schema,
  "x-kubernetes-validations": [{ rule }],
});
const unique = "self.all(a, self.exists_one(b, a == b))";

/** Each schema with the factor by which kube-apiserver 1.36 finds it over budget. */
const cases: readonly [name: string, schema: StructuralSchema, factor: string | undefined][] = [
  ["a nested loop over an unbounded list", ruled(list(short), unique), "more than 100x"],
  ["a nested loop over a short list", ruled(list(short, 100), unique), undefined],
  ["a nested loop over a long list", ruled(list(short, 1000), unique), "3.0x"],
  ["a pattern on an unbounded string", ruled(text, "self.matches('^[a-z]+$')"), undefined],
  ["a pattern on each of many strings", list(ruled(text, "self.matches('^[a-z]+$')"), 100), "6.3x"],
  ["a cheap rule on each item of an unbounded list", list(ruled({ type: "integer" }, "self > 0")), undefined],
];

for (const [name, schema, factor] of cases) {
  test(`estimated cost of ${name}`, () => {
    const root: StructuralSchema = { type: "object", properties: { field: schema } };
    const [cause] = validateStructuralSchema(root, "schema", { limitRuleCost: true });
    assert.equal(
      cause?.message?.replace(/^.*rule cost exceeds budget by factor of (.*?) \(.*/, "$1"),
      factor,
    );
  });
}
