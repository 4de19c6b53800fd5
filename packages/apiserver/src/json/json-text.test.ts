import assert from "node:assert/strict";
import { test } from "node:test";
import * as fc from "fast-check";
import { decodeJson, decodeTrustedJson, encodeJson, JsonTextError } from "./json-text.ts";

test("decoding matches JSON.parse on all input that both accept", async () => {
  await fc.assert(
    fc.property(fc.jsonValue({ stringUnit: "binary" }), (value) => {
      const text = JSON.stringify(value);
      if (text.includes("__proto__") || /\d{16}/.test(text)) return;
      assert.deepEqual(decodeJson(text).value, JSON.parse(text));
    }),
  );
});

test("any input decodes or throws JsonTextError", async () => {
  const fragments = fc.constantFrom(
    "{",
    "}",
    "[",
    "]",
    ",",
    ":",
    '"',
    '"a"',
    "1",
    "-",
    ".5",
    "e9",
    "true",
    "nul",
    " ",
    "\\u12",
    "\u0000",
  );
  await fc.assert(
    fc.property(fc.array(fragments, { maxLength: 12 }), (parts) => {
      const text = parts.join("");
      let expected: unknown;
      let valid = true;
      try {
        expected = JSON.parse(text);
      } catch {
        valid = false;
      }
      if (valid) assert.deepEqual(decodeJson(text).value, expected);
      else assert.throws(() => decodeJson(text), JsonTextError);
    }),
  );
});

test("strings are never mistaken for marked integers", async () => {
  const tricky = fc
    .array(fc.constantFrom("\u0001", "int:", "text:", "5", '"', "\\"), { maxLength: 6 })
    .map((parts) => parts.join(""));
  await fc.assert(
    fc.property(tricky, tricky, (key, content) => {
      const value = { big: 2n ** 60n, [`k${key}`]: content };
      assert.deepEqual(decodeJson(encodeJson(value)).value, value);
    }),
  );
});

test("64-bit integers round-trip", () => {
  for (const integer of ["9007199254740993", "-9223372036854775808", "9223372036854775807"]) {
    const text = `{"a":[${integer}]}`;
    assert.equal(encodeJson(decodeJson(text).value), text);
    assert.equal(encodeJson(decodeTrustedJson(text)), text);
  }
  assert.equal(encodeJson(decodeJson('{"a":12345678901234567890123}').value), '{"a":1.2345678901234568e+22}');
  assert.equal(
    encodeJson({ text: "\u0001int:5", big: 9007199254740993n }),
    '{"text":"\\u0001int:5","big":9007199254740993}',
  );
});

const refused: readonly (readonly [string, string])[] = [
  ["unbounded nesting", "[".repeat(300)],
  ["a __proto__ key", '{"\\u005f_proto__":1}'],
  ["an out-of-range number", "1e999"],
  ["control characters in a string", '"\n"'],
  ["text after the value", "{} {}"],
];
for (const [name, text] of refused) {
  test(`${name} is rejected`, () => {
    assert.throws(() => decodeJson(text), JsonTextError);
  });
}

test("duplicate fields are reported by path, and the last value wins", () => {
  const { duplicates, value } = decodeJson('{"a":{"b":1,"b":2},"c":[{"d":1,"d":1}]}');
  assert.deepEqual(duplicates, ["a.b", "c[0].d"]);
  assert.deepEqual(value, { a: { b: 2 }, c: [{ d: 1 }] });
});
