import assert from "node:assert/strict";
import { test } from "node:test";
import { setFlagsFromString } from "node:v8";
import { runInNewContext } from "node:vm";
import { AnnotationReader } from "../policy/annotation-reader.ts";
import { listOf, shortTag } from "../policy/setting-values.ts";
import { weightsFrom } from "../policy/weights.ts";
import type { Gslb } from "../resources/gslb.ts";
import { joinMessages } from "../text/short-text.ts";
import { exposedAddresses } from "./addresses/exposed-addresses.ts";
import { annotatedHost } from "./kinds/reference-kind.ts";
import { ruleMatchers } from "./kinds/traefik/rule-matchers.ts";

setFlagsFromString("--expose-gc");
const collectGarbage = runInNewContext("gc") as () => void;

/** The MiB that are reachable on the heap. */
function liveMiB(): number {
  collectGarbage();
  return process.memoryUsage().heapUsed / 2 ** 20;
}

const padded = (text: string): string => text.padEnd(250_000);
const annotated = (name: string, value: string) =>
  ({ metadata: { annotations: { [name]: padded(value) } } }) as Gslb;
const addressesOf = (gslb: Gslb) =>
  exposedAddresses(gslb, {
    objectAddresses: () => assert.fail(),
    override: [],
    lookUp: () => ({ state: "known", targets: { A: ["192.0.2.1"], AAAA: [] } }),
    isBalanced: () => false,
  });

// The history and the caches of decisions keep these values after their object is deleted.
for (const [name, parse] of Object.entries({
  "an annotation's value": () => new AnnotationReader({ a: padded("app.example.com") }).text("a"),
  "a list item": () => listOf(padded("198.51.100.100")),
  "a truncated geo tag": () => shortTag(padded("eu")),
  "a truncated message": () => joinMessages([padded("a"), padded("b")]),
  "an exposed address": () => addressesOf(annotated("k8gb.io/exposed-ip-addresses", "198.51.100.100")),
  "an exposed host name": () => addressesOf(annotated("k8gb.io/exposed-hostnames", "lb.example.com")),
  "an annotated host": () => annotatedHost(annotated("k8gb.io/hostname", "app.example.com"), "Service"),
  "a Traefik rule's host": () => ruleMatchers(padded("Host(`app.example.com`)")),
}))
  test(`${name} does not keep its source text in memory`, () => {
    const before = liveMiB();
    const values = Array.from({ length: 40 }, () => parse());
    assert.ok(liveMiB() - before < 3);
    assert.ok(values.every(Boolean));
  });

test("a numeric geo tag does not allocate an array", () => {
  const before = liveMiB();
  const values = Array.from({ length: 1_000 }, () => weightsFrom([["1023", 1]]));
  assert.ok(liveMiB() - before < 3);
  assert.deepEqual(values[0], { weight: { 1023: 1 } });
});
