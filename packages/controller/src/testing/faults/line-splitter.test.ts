import assert from "node:assert/strict";
import { test } from "node:test";
import { LineSplitter } from "./line-splitter.ts";

const text = (bytes: Uint8Array): string => new TextDecoder().decode(bytes);

test("lines are reassembled for any chunk size", () => {
  const whole = "one\ntwo and ü\n\nlast";
  const bytes = new TextEncoder().encode(whole);
  for (let size = 1; size <= bytes.length; size++) {
    const splitter = new LineSplitter();
    const found: string[] = [];
    for (let at = 0; at < bytes.length; at += size) {
      const portion = bytes.slice(at, at + size);
      found.push(...splitter.push(portion).map(text));
      portion.fill(0); // The producer may reuse its buffer.
    }
    assert.deepEqual(found, ["one\n", "two and ü\n", "\n"], `in portions of ${size}`);
    assert.equal(text(splitter.rest), "last");
  }
});
