import assert from "node:assert/strict";
import { test } from "node:test";
import { KindCatalog } from "../built-in/catalog.ts";
import { MessageDecoder } from "./message-decoder.ts";
import { WireCursor } from "./wire-cursor.ts";

const schemas = new KindCatalog(`
v1 Thing demo/v1.Thing

demo/v1.Empty
demo/v1.Inner 1?text:string 2=always:string
demo/v1.Inlined 7?inlined:string 8=inlinedAlways:int64
demo/v1.Thing 1?text:string 2=number:int64 3*pointer:int64 4!nullable:string 5?list:[]int64 6=rows:[].Inner 9<:.Inlined 10?flags:{}bool 11?inners:{}.Inner 12=inner:.Inner 13?bytes:{}bytes 14*port:IntOrString 15?at:Time 16*micro:MicroTime 17?sizes:{}Quantity 18*json:Json 19?lists:{}Strings 20?raw:bytes
`);

/** A field number and its value: a string, an integer, bytes or a nested message. */
type Field = readonly [number, string | number | bigint | Uint8Array | readonly Field[]];

const varint = (value: bigint): number[] => {
  const bytes: number[] = [];
  let rest = BigInt.asUintN(64, value);
  for (; rest > 0x7fn; rest >>= 7n) bytes.push(Number(rest & 0x7fn) | 0x80);
  return [...bytes, Number(rest)];
};

function encoded(fields: readonly Field[]): number[] {
  return fields.flatMap(([number, value]) => {
    if (typeof value === "number" || typeof value === "bigint") {
      return [...varint(BigInt(number << 3)), ...varint(BigInt(value))];
    }
    const body =
      typeof value === "string"
        ? [...Buffer.from(value)]
        : value instanceof Uint8Array
          ? [...value]
          : encoded(value);
    return [...varint(BigInt((number << 3) | 2)), ...varint(BigInt(body.length)), ...body];
  });
}

function decode(fields: readonly Field[]): { readonly value: object; readonly unknownFields: number } {
  const bytes = Buffer.from(encoded(fields));
  const cursor = new WireCursor(bytes);
  const schema = schemas.ofKind("v1", "Thing");
  assert.ok(schema !== undefined);
  return new MessageDecoder().decode(schema, cursor);
}

/** The fields that are always present in JSON. */
const bare = {
  number: 0,
  nullable: null,
  rows: null,
  inlinedAlways: 0,
  inner: { always: "" },
};

const cases: Readonly<Record<string, { readonly fields: readonly Field[]; readonly value: object }>> = {
  "nothing on the wire": { fields: [], value: bare },
  "zero values of omitempty fields": {
    fields: [
      [1, ""],
      [2, 0],
      [9, [[7, ""]]],
      [15, []],
    ],
    value: bare,
  },
  "zeros behind pointers": {
    fields: [
      [3, 0],
      [4, ""],
      [14, [[1, 0]]],
      [16, []],
    ],
    value: { ...bare, pointer: 0, nullable: "", port: 0, micro: null },
  },
  "signed integers, with JSON precision": {
    fields: [
      [2, -1n],
      [3, 9_223_372_036_854_775_807n],
      [5, 1],
      [5, -70_000n],
      [5, 4_294_967_296n],
    ],
    value: {
      ...bare,
      number: -1,
      pointer: JSON.parse("9223372036854775807") as number,
      list: [1, -70_000, 4_294_967_296],
    },
  },
  "packed repeated integers": {
    fields: [[5, new Uint8Array([1, 0x80, 1, 3])]],
    value: { ...bare, list: [1, 128, 3] },
  },
  "nested message fields": {
    fields: [[9, [[7, "in"]]]],
    value: { ...bare, inlined: "in" },
  },
  "map entries with missing keys or values, and a __proto__ key": {
    fields: [
      [10, []],
      [10, [[1, "a"], [2, 1]]], // prettier-ignore
      [11, [[1, "__proto__"]]],
      [11, [[1, "b"], [2, [[1, "x"]]]]], // prettier-ignore
      [13, [[1, "none"]]],
      [13, [[1, "some"], [2, new Uint8Array([0, 255])]]], // prettier-ignore
      [17, [[1, "cpu"], [2, [[1, "100m"]]]]], // prettier-ignore
      [19, [[1, "k"], [2, [[1, "x"], [1, ""]]]]], // prettier-ignore
    ],
    value: {
      ...bare,
      flags: { "": false, a: true },
      inners: JSON.parse(`{"__proto__":{"always":""},"b":{"text":"x","always":""}}`) as object,
      bytes: { none: "", some: "AP8=" },
      sizes: { cpu: "100m" },
      lists: { k: ["x", ""] },
    },
  },
  "lists of messages": {
    fields: [
      [6, []],
      [6, [[1, "größer 🗼"]]],
    ],
    value: { ...bare, rows: [{ always: "" }, { text: "größer 🗼", always: "" }] },
  },
  "times, ports and JSON": {
    fields: [
      [14, [[1, 1], [2, 7], [3, "http"]]], // prettier-ignore
      [15, [[1, 1_767_225_600], [2, 5]]], // prettier-ignore
      [16, [[1, 1_767_225_600], [2, 120_000_999]]], // prettier-ignore
      [18, [[1, `{"f:a":{}}`]]],
      [20, new Uint8Array([255])],
    ],
    value: {
      ...bare,
      port: "http",
      at: "2026-01-01T00:00:00Z",
      micro: "2026-01-01T00:00:00.120000Z",
      json: { "f:a": {} },
      raw: "/w==",
    },
  },
};

for (const [name, { fields, value }] of Object.entries(cases)) {
  test(`decoding: ${name}`, () => assert.deepEqual(decode(fields), { value, unknownFields: 0 }));
}

test("decoding: an embedded object gets its apiVersion and kind", () => {
  const sets = new KindCatalog(`
demo/v1 Claim demo/v1.Claim
demo/v1 Set demo/v1.Set

demo/v1.Claim 1?name:string
demo/v1.Set 1?claims:[].Claim
`);
  const bytes = Buffer.from(encoded([[1, [[1, "data"]]]]));
  const cursor = new WireCursor(bytes);
  const { value } = new MessageDecoder().decode(sets.message("demo/v1.Set"), cursor);
  assert.deepEqual(value, { claims: [{ kind: "Claim", apiVersion: "demo/v1", name: "data" }] });
});

test("unknown fields are dropped and counted, including in nested messages", () => {
  const decoded = decode([
    [1, "a"],
    [99, "new"],
    [12, [[98, 5]]],
    [6, [[97, []]]],
  ]);
  assert.deepEqual(decoded, {
    value: { ...bare, text: "a", rows: [{ always: "" }] },
    unknownFields: 3,
  });
});

const broken: Readonly<Record<string, readonly Field[]>> = {
  "a number in a string field": [[1, 5]],
  "a string in a number field": [[2, "five"]],
  "a scalar in a list of messages": [[6, 5]],
  "truncated packed booleans": [[5, new Uint8Array([0x80])]],
  "invalid embedded JSON": [[18, [[1, "{"]]]],
  "an out-of-range timestamp": [[15, [[1, 9_000_000_000_000_000n]]]],
};

for (const [name, fields] of Object.entries(broken)) {
  test(`rejects: ${name}`, () => assert.throws(() => decode(fields), /invalid protobuf at byte/));
}
