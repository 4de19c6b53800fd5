import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { test } from "node:test";
import { withSourceLocations } from "./source-locations.ts";

test("a stack frame points to the TypeScript line that created the error", () => {
  const stack = withSourceLocations(new Error("marker").stack ?? "");
  const [, file = "", line] = /\((.+\.test\.ts):(\d+):\d+\)/.exec(stack) ?? [];
  assert.match(readFileSync(file, "utf8").split("\n")[Number(line) - 1] ?? "", /new Error\("marker"\)/);
});

test("a location without a source map is left unchanged", () => {
  const frame = `at ${new URL("missing.js", import.meta.url).href}:3:4`;
  assert.equal(withSourceLocations(frame), frame);
});
