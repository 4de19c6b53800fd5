import assert from "node:assert/strict";
import { test } from "node:test";
import { printable } from "@meridian/runtime/internal";
import { prettyLine } from "../pino-logger.ts";
import { jsonLines } from "./json-lines.ts";
import { textTable } from "./text-table.ts";

const hostile = "a\u001b[2J\u009b31m\u001b]0;title\u0007\r\n\u007f\u202e\u2066\u2028z";
const escaped = String.raw`a\u001b[2J\u009b31m\u001b]0;title\u0007\u000d\u000a\u007f\u202e\u2066\u2028z`;

test("escape sequences, line breaks and bidirectional controls become visible text", () => {
  assert.equal(printable(hostile), escaped);
  assert.equal(printable(escaped), escaped);
  assert.equal(printable("保守\tمرحبا 👩‍🔧"), "保守\tمرحبا 👩‍🔧");
});

test("escaped JSON has the same values", () => {
  const value = { [hostile]: [hostile, "\\\u009b"] };
  assert.deepEqual(JSON.parse(jsonLines(value).map(printable).join("\n")), value);
});

test("a table is aligned by its escaped cells", () => {
  const rows = ["\u001b", "b"].map((cell) => [cell, "x"]);
  assert.deepEqual(textTable(rows, ""), [String.raw`\u001b  x`, "b       x"]);
});

test("a log line for a terminal is escaped too", () => {
  const line = prettyLine(JSON.stringify({ time: "", level: "warn", msg: hostile, name: "\u001b[0m" }));
  assert.equal(line, ` WARN  ${escaped} name=\\u001b[0m\n`);
});
