import assert from "node:assert/strict";
import { test } from "node:test";
import type { KubeObject } from "@meridian/kube";
import { ObjectReader } from "../client/object-reader.ts";
import { SlabArena } from "./slab-arena.ts";
import { freezeTree, type RawObject } from "./raw-object.ts";

function rawObject(text: string, omitSpecAboveBytes?: number): RawObject<KubeObject> {
  const bytes = Buffer.from(text);
  const span = { octets: bytes, start: 0, end: bytes.length, ascii: bytes.length === text.length };
  const reading = new ObjectReader({ namespaced: true, kind: "Pod" }).read(span);
  assert.ok(reading !== undefined);
  return new SlabArena<KubeObject>((value) => value, { omitSpecAboveBytes }).put(reading, reading.key);
}

const metadata = `"name":"a","namespace":"n","uid":"u","resourceVersion":"5"`;

test("an object with conflicting duplicate identity fields fails to decode", () => {
  const hostile = [
    `{"kind":"Pod","metadata":{${metadata}},"metadata":{"name":"b","namespace":"n"}}`,
    `{"kind":"Pod","metadata":{${metadata}},"metadata":null}`,
    `{"kind":"Pod","metadata":{${metadata}},"meta\\u0064ata":{"name":"b","namespace":"n"}}`,
    `{"kind":"Pod","metadata":{${metadata},"name":"b"}}`,
    `{"kind":"Pod","metadata":{${metadata},"na\\u006de":"b"}}`,
    `{"kind":"Pod","metadata":{"uid":"u","uid":"v",${metadata},"namespace":"kube-system"}}`,
    `{"kind":"Pod","metadata":{${metadata},"uid":"v"}}`,
    `{"kind":"Pod","metadata":{${metadata},"u\\u0069d":"v"}}`,
    `{"kind":"Pod","metadata":{"uid":"v",${metadata}}}`,
    `{"kind":"Pod","metadata":{${metadata},"uid":null}}`,
    `{"kind":"Pod","metadata":{${metadata},"resourceVersion":"6"}}`,
    `{"kind":"Pod","metadata":{"resourceVersion":"6",${metadata}}}`,
    `{"kind":"Pod","metadata":{${metadata}},"metadata":{"name":"a","namespace":"n","uid":"u","resourceVersion":"6"}}`,
    `{"kind":"Pod","metadata":{${metadata}},"metadata":{"name":"a","namespace":"n"}}`,
  ];
  for (const text of hostile) {
    assert.throws(() => rawObject(text).decode(), { code: "MalformedResponse" }, text);
  }
});

test("an event omits only the top-level spec, however the JSON is written", () => {
  const status = `"status":{"spec":"é"}`;
  for (const members of [
    `"spec":{"a":["}\\"",{"spec":1}]},${status}`,
    `${status} , "spec" : "é" `,
    `"sp\\u0065c":{"a":1},${status}`,
    `"special":1,"spec":null,${status}`,
    `"spec":{"a":"${"x".repeat(9_000)}"},"data":"${"x".repeat(9_000)}"`,
    `"spec":{"a":1},"data":"${"x".repeat(9_000)}"`,
    status,
  ]) {
    const text = `{"kind":"Pod","metadata":{${metadata}},${members}}`;
    const { spec: _, ...expected } = JSON.parse(text);
    const object = rawObject(text, 0);
    assert.deepEqual(object.decodeForEvent("decode"), expected, text);
    assert.deepEqual(object.decode(), JSON.parse(text), text);
  }
});

test("matching duplicate fields and keys such as __proto__ are accepted", () => {
  const text = `{"kind":"Pod","metadata":{${metadata},"name":"a","uid":"u","resourceVersion":"5","labels":{"__proto__":"x","constructor":"y"}},"__proto__":{"z":1}}`;
  const value = rawObject(text).decode();
  assert.equal(JSON.stringify(value.metadata.labels), `{"__proto__":"x","constructor":"y"}`);
  assert.equal(Object.getPrototypeOf(value), Object.prototype);
  assert.equal(Object.isFrozen(Object.getOwnPropertyDescriptor(value, "__proto__")?.value), true);
});

test("an object with an unusual or missing UID or version decodes correctly", () => {
  const plain = [
    `"uid":"u","resourceVersion":"007"`,
    `"uid":"","resourceVersion":""`,
    `"resourceVersion":"x"`,
  ];
  const odd = [`"uid":"a\\"b\\u00e9","resourceVersion":"5"`, `"uid":7,"resourceVersion":5`, `"uid":null`];
  for (const fields of [...plain, ...odd]) {
    const text = `{"kind":"Pod","metadata":{"name":"a","namespace":"n",${fields}}}`;
    assert.deepEqual(rawObject(text).decode(), JSON.parse(text), text);
  }
});

test("a very deeply nested object is decoded and fully frozen", () => {
  for (const [open, close] of [
    [`{"a":`, "}"],
    ["[", "]"],
  ] as const) {
    const depth = 50_000;
    const deep = `${open.repeat(depth)}{}${close.repeat(depth)}`;
    let part: unknown = rawObject(`{"kind":"Pod","metadata":{${metadata}},"spec":${deep}}`).decode();
    for (let level = 0; level <= depth; level++) {
      assert.equal(Object.isFrozen(part), true);
      part = Object.values(part as object).at(-1);
    }
    assert.deepEqual(part, {});
    assert.equal(Object.isFrozen(part), true);
  }
});

test("other errors while freezing are not mistaken for a stack overflow", () => {
  const broken = Object.defineProperty({}, "x", {
    enumerable: true,
    get: () => assert.fail("it cannot be read"),
  });
  assert.throws(() => freezeTree(broken), /cannot be read/);
});
