import assert from "node:assert/strict";
import { test } from "node:test";
import * as v from "valibot";
import { finite, objectOf, parseJson, recordOf, time } from "./stored-json.ts";

const schema = objectOf<{ readonly at?: number; readonly weights?: Readonly<Record<string, number>> }>({
  at: v.optional(time),
  weights: v.optional(recordOf(finite)),
});

test("valid JSON is returned as it was stored, with unknown fields and any record key", () => {
  for (const text of [
    "{}",
    '{"later":[1],"at":5}',
    '{"weights":{"__proto__":1,"constructor":2,"prototype":3}}',
  ])
    assert.equal(JSON.stringify(parseJson(text, schema)), text);
});

test("invalid JSON is refused, including arrays for objects and invalid values under any key", () => {
  const records = ["__proto__", "constructor", "eu"].map((key) => `{"weights":{"${key}":"1"}}`);
  const fields = ['{"at":null}', '{"at":9e15}', '{"weights":[]}', '{"weights":{"eu":1e999}}'];
  for (const text of ["", "{", "null", "[]", ...fields, ...records])
    assert.equal(parseJson(text, schema), undefined, text);
});
