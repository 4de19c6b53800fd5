import assert from "node:assert/strict";
import { test } from "node:test";
import { decodeJsonText, decodeYamlText } from "./body.ts";

test("only the first 100 duplicate keys are reported, with truncated paths", () => {
  assert.equal(decodeYamlText(`a: &a {${"k,".repeat(60)}}\nb: [*a, *a]`).duplicateKeys?.length, 100);
  const { duplicates } = decodeJsonText(`{"${"k".repeat(9_000)}":{${'"a":1,'.repeat(200)}"a":1}}`);
  assert.deepEqual(duplicates, Array(100).fill("k".repeat(512)));
});

test("a body may have 250,000 objects and arrays", () => {
  const withObjects = (count: number) => decodeJsonText(`[${"{},".repeat(count)}1]`).value as unknown[];
  assert.equal(withObjects(249_999).length, 250_000);
  assert.throws(() => withObjects(250_000), /over 250000 objects and arrays/);
});
