import assert from "node:assert/strict";
import { test } from "node:test";
import { parseDigestNode } from "./digest-records.ts";

test("a node that is far larger than a datagram is ignored", () => {
  const parse = (hosts: number) =>
    parseDigestNode([
      '"v=1" "digest=a"',
      ...Array.from({ length: hosts }, (_, id) => `"from=eu" "host=${id}"`),
    ]);
  assert.deepEqual([parse(60)?.answers.size, parse(600)], [60, undefined]);
});
