import assert from "node:assert/strict";
import { test } from "node:test";
import type { Invocation } from "../cli/command.ts";
import { OptionReader } from "../cli/option-values.ts";
import { readDestination } from "../clusters/destination.ts";
import { readDuration, readScope } from "./drain-options.ts";

function read<T>(
  parse: (invocation: Invocation, reader: OptionReader) => T,
  options: Record<string, string[]>,
): T {
  const reader = new OptionReader();
  const value = parse(
    { text: new Map(Object.entries(options)), switches: new Set(), positionals: ["eu"] },
    reader,
  );
  reader.finish();
  return value;
}

test("--for needs a unit and a length from a second to a year", () => {
  for (const [text, seconds] of Object.entries({
    "30m": 1800,
    "1H 30M": 5400,
    "1.5h": 5400,
    "2d": 172_800,
    "1d1s": 86_401,
  }))
    assert.equal(read(readDuration, { for: [text] }), seconds * 1000);
  for (const text of ["", "30", "0", "0s", "-5m", "1d-5m", "500ms", "366d", "soon", "30min"])
    assert.throws(
      () => read(readDuration, { for: [text] }),
      { code: "Usage", message: /^--for .* 30m/ },
      text,
    );
});

test("--host accepts any spelling of a host, and an empty value never means all hosts", () => {
  assert.deepEqual(read(readScope, { host: ["A.example.com., *.example.com", "a.example.com"] }).hosts, [
    "a.example.com",
    "*.example.com",
  ]);
  for (const text of ["", ",", "https://a.example.com"])
    assert.throws(() => read(readScope, { host: [text] }), { code: "Usage" });
});

test("an ambiguous destination is refused", () => {
  assert.throws(() => read(readDestination, { context: [""] }), /--context is empty/);
  assert.throws(() => read(readDestination, { context: ["", "eu"] }), /--context is empty/);
  assert.throws(() => read(readDestination, { context: ["eu"], data: ["x"] }), /use only one/);
});
