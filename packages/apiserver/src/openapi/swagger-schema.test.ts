import assert from "node:assert/strict";
import { test } from "node:test";
import { swaggerSchema } from "./swagger-schema.ts";

test("a kind that preserves unknown fields is published as a bare object", () => {
  const bare = {
    type: "object",
    "x-kubernetes-group-version-kind": [{ group: "a.io", version: "v1", kind: "A" }],
  };
  const schema = { ...bare, description: "A", "x-kubernetes-preserve-unknown-fields": true, properties: {} };
  assert.deepEqual(swaggerSchema(schema), bare);
});
