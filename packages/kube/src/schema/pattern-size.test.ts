import assert from "node:assert/strict";
import { test } from "node:test";
import { RE2JS } from "re2js";
import { patternInstructions, patternSize } from "./pattern-size.ts";

for (const pattern of [
  "^[a-z0-9]([-a-z0-9]{0,61}[a-z0-9])?$",
  "[a-z]{1000}",
  "((ab|cd){10}e{5,}){10}",
  "(a{30}[(]\\(\\Q(\\E){30}",
  "(a{30}[](][[:alpha:](][\\d-[:alpha:](]){30}",
  "[!-[:alpha:](a{30}){30}",
  "(a{30})(?i)\\Q\\E{30}",
  "\\x{41}{100}a{09}",
]) {
  test(`the estimate for ${pattern} is close to its program`, () => {
    const ratio = patternInstructions(pattern) / RE2JS.compile(pattern).programSize();
    assert.ok(ratio > 0.95 && ratio < 1.5, String(ratio));
  });
}

test("Unicode classes count for their ranges, and an invalid pattern has a finite size", () => {
  assert.ok(patternSize("^\\pL{900}$") > 45_000);
  assert.ok(Number.isFinite(patternSize(`a${"{1000}".repeat(1_000)}{1}`)));
});
