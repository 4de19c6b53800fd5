import assert from "node:assert/strict";
import { test } from "node:test";
import { deflateSync } from "node:zlib";
import { packHosts, unpackHosts } from "./stored-history.ts";

const numbered = (length: number, name: (at: number) => string): string[] =>
  Array.from({ length }, (_, at) => name(at)).sort();
const deflated = (text: string): string => deflateSync(text).toString("base64");

test("the densest and the longest lists of hosts are unpacked whole", () => {
  const long = `${"a".repeat(60)}.`.repeat(4);
  for (const hosts of [
    [],
    numbered(85_000, (at) => `${at.toString(36)}.a`),
    numbered(70_000, (at) => `h${at}.cloud.example.com`),
    numbered(50_000, (at) => `${long}h${at}.ab`),
    numbered(11, (at) => `h${at}.${long}ab`),
  ])
    assert.deepEqual(unpackHosts(packHosts(hosts)), hosts);
});

test("a list that would be refused is not packed", () => {
  assert.equal(packHosts(Array<string>(1_000).fill("a")), undefined);
  assert.equal(packHosts(["a".repeat(1e6)]), undefined);
});

test("a packed list with too many lines or bytes is ignored", () => {
  for (const packed of [
    deflated("\n".repeat(16e6)),
    // A record has room for thousands of these.
    deflated("\n".repeat(1_000)),
    deflated("a".repeat(1e6)),
    deflated(numbered(250_000, (at) => `h${at}.cloud.example.com`).join("\n")),
  ])
    assert.equal(unpackHosts(packed)?.length, undefined);
});
