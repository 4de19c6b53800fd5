import assert from "node:assert/strict";
import { test } from "node:test";
import { matchingHost } from "./dns-name.ts";

const hosts = ["*.example.com", "*.a.example.com", "app.example.com", "*.com"];

for (const [name, expected] of [
  ["x.example.com", "*.example.com"],
  ["x.y.A.example.com.", "*.a.example.com"],
  // A wildcard covers neither a name that exists, even without records, nor the names below one (RFC 4592).
  ["a.example.com", "a.example.com"],
  ["x.app.example.com", "x.app.example.com"],
  ["example.com", "example.com"],
] as const)
  test(`${name} is answered by ${expected}`, () =>
    assert.equal(matchingHost(name, ["example.com"], hosts), expected));
