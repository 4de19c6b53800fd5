import assert from "node:assert/strict";
import { Readable } from "node:stream";
import { test } from "node:test";
import { collectBody } from "./collect-body.ts";

test("a body is collected whole up to its limit, however it is split", async () => {
  const error = new Error("too large");
  const collect = (parts: readonly string[]) =>
    collectBody(Readable.from(parts.map((part) => Buffer.from(part))), 7, () => error);
  for (const parts of [[], ["abc"], ["a", "b", "cdef", "g"]])
    assert.equal((await collect(parts)).toString(), parts.join(""));
  await assert.rejects(collect(["abcdefg", "h"]), error);
});
