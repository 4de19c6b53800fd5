import assert from "node:assert/strict";
import { test } from "node:test";
import type { Json } from "../json.ts";
import { compileSchema } from "./compile-schema.ts";
import type { StructuralSchema } from "./structural-schema.ts";

function compile(schema: StructuralSchema) {
  const compiled = compileSchema(schema, { root: "value" });
  return { ...compiled, validate: (value: Json) => compiled.validate(value, undefined, { isLimited: true }) };
}
const listOf = (items: StructuralSchema) => compile({ type: "array", items });

test("validation stops after about 1,000 errors, in lists and in maps", () => {
  const names = Array.from({ length: 5_000 }, (_, index) => `n${index}`);
  const map = compile({ type: "object", additionalProperties: { type: "string" } });
  assert.deepEqual(
    [
      listOf({ type: "string" }).validate(Array(5_000).fill(1)),
      listOf({ type: "object", required: ["a", "b", "c"] }).validate(Array(5_000).fill({})),
      map.validate(Object.fromEntries(names.map((name) => [name, 1]))),
    ].map(({ length }) => length),
    [1_000, 1_002, 1_000],
  );
});

test("a value that takes too many steps is invalid, although no branch reports an error", () => {
  const schema = listOf({ type: "string", allOf: Array(1_000).fill({ minLength: 1 }) });
  const text = "x".repeat(10_000);
  assert.deepEqual(schema.validate([text]), []);
  const causes = schema.validate(Array(10).fill(text));
  assert.equal(causes.length, 1);
  assert.match(causes[0]!.message!, /validation takes over 5000000 steps; split the object/);
});

test("comparing a large object with an enum counts in every branch", () => {
  const schema = compile({ type: "object", allOf: Array(50).fill({ not: { enum: [{}] } }) });
  assert.deepEqual(schema.validate({ a: 1 }), []);
  assert.match(schema.validate({ a: "x".repeat(500_000) })[0]!.message!, /validation takes over/);
});

test("an error repeats only the start of a long enum or field name", () => {
  const values = Array.from({ length: 20_000 }, (_, index) => `v${index}`);
  const schema = compile({ type: "object", additionalProperties: { type: "string", enum: values } });
  const [cause, ...others] = schema.validate({ valid: "v19999", ["k".repeat(100_000)]: "x" });
  assert.deepEqual(others, []);
  assert.equal(cause!.field, `${"k".repeat(1_024)}...`);
  assert.match(cause!.message!, /^Unsupported value: "x": supported values: "v0", .{1,2048}"\.\.\."$/);
});

test("defaults are applied only if they add at most the given length", () => {
  const schema = listOf({ type: "object", properties: { a: { type: "integer", default: 1 } } });
  assert.deepEqual(schema.applyDefaultsWithin!([{}, { a: 2 }, {}], 10), [{ a: 1 }, { a: 2 }, { a: 1 }]);
  assert.equal(schema.applyDefaultsWithin!([{}, {}, {}], 10), undefined);
});

test("a match costs by the compiled size of the pattern", () => {
  const schema = compile({ type: "string", pattern: "[a-z]{1000}" });
  assert.deepEqual(schema.validate("a".repeat(1_000)), []);
  assert.match(schema.validate("a".repeat(200_000))[0]!.message!, /validation takes over/);
});
