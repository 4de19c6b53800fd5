import assert from "node:assert/strict";
import { test } from "node:test";
import { hideUserInfo, parseBoolean, parseNumber } from "./setting-value.ts";

test("numbers are those of YAML 1.2, within a range", () => {
  const parse = (text: string): number | undefined => parseNumber(text, { min: 0, max: 100 });
  for (const text of ["30", " 30\n", "030", "+30", "30.0", "3e+01", "0x1e"])
    assert.equal(parse(text), 30, text);
  for (const text of ["", " ", "30s", "1,0", "1 0", "0.5", "101", "-1", "Infinity"])
    assert.equal(parse(text), undefined, text);
});

test("booleans are those of Go and YAML 1.1, in any case", () => {
  assert.deepEqual(["True", "YES\n", "1", "Off", "f", "", "2"].map(parseBoolean), [
    true,
    true,
    true,
    false,
    false,
    undefined,
    undefined,
  ]);
});

test("the credentials of a URL are hidden", () => {
  assert.equal(hideUserInfo("https://me:p@ss/word@host:1/"), "https://[hidden]@host:1/");
  assert.equal(hideUserInfo("host:1"), "host:1");
});
