import assert from "node:assert/strict";
import { test } from "node:test";
import * as fc from "fast-check";
import { SlicedJsonParser } from "./sliced-json.ts";

const parser = new SlicedJsonParser({ monotonicMs: () => 0, sleep: async () => {} });
const seeded = { seed: 1, numRuns: 1_500 };
const texts = fc
  .tuple(fc.jsonValue({ depthSize: "large", stringUnit: "binary" }), fc.constantFrom(0, 1))
  .map(([value, indent]) => JSON.stringify({ items: [value, { value }], value }, undefined, indent));

/** Compares text, so that the order of keys counts. */
async function assertLikeJsonParse(text: string, partBytes: number): Promise<void> {
  const bytes = Buffer.from(text);
  const outcome = async (parse: () => unknown) => {
    try {
      return JSON.stringify(await parse());
    } catch (error) {
      return (error as Error).name;
    }
  };
  assert.equal(
    await outcome(() => parser.parse(bytes, { partBytes })),
    await outcome(() => JSON.parse(bytes.toString())),
    text,
  );
}

test("any document has the result of JSON.parse", () =>
  fc.assert(fc.asyncProperty(texts, fc.integer({ min: 1, max: 60 }), assertLikeJsonParse), seeded));

test("a damaged document fails exactly if JSON.parse does", () => {
  const damaged = fc
    .tuple(texts, fc.nat(), fc.nat(2), fc.constantFrom("", ...',:"[]{} \\1'.split("")))
    .map(
      ([text, at, removed, added]) =>
        text.slice(0, at % text.length) + added + text.slice((at % text.length) + removed),
    );
  return fc.assert(fc.asyncProperty(damaged, fc.integer({ min: 1, max: 60 }), assertLikeJsonParse), seeded);
});

test("duplicate keys, __proto__ and stray commas are treated as JSON.parse treats them", async () => {
  const documents = [
    '{"a":[1,2],"b":1,"a":[3]}',
    '{"__proto__":{"a":[1]},"b":2}',
    "[[1],]",
    "[,[1]]",
    "[[1] [2]]",
  ];
  for (const text of documents) for (const partBytes of [1, 4, 9]) await assertLikeJsonParse(text, partBytes);
});

test("an object with thousands of keys is merged in several steps", async () => {
  const entries = Array.from({ length: 20_000 }, (_, at) => [`host-${at}`, at]);
  const text = JSON.stringify(Object.fromEntries(entries));
  let pauses = 0;
  const counting = new SlicedJsonParser({
    monotonicMs: () => 0,
    sleep: async () => {
      pauses++;
    },
  });
  assert.equal(JSON.stringify(await counting.parse(Buffer.from(text))), text);
  assert.ok(pauses >= 10, `${pauses} pauses`);
});

test("the result is frozen at every level only on request", async () => {
  const frozen = (value: unknown): boolean[] =>
    typeof value === "object" && value !== null
      ? [Object.isFrozen(value), ...Object.values(value).flatMap(frozen)]
      : [];
  const bytes = Buffer.from('{"a":[{"b":{}},{"c":[[],[{}]]}],"d":{}}');
  for (const isFrozen of [true, false])
    assert.deepEqual(
      new Set(frozen(await parser.parse(bytes, { isFrozen, partBytes: 9 }))),
      new Set([isFrozen]),
    );
});

test("other work runs between the parts, and documents are parsed one at a time", async () => {
  let pauses = 0;
  const counting = new SlicedJsonParser({
    monotonicMs: () => 0,
    sleep: async () => {
      pauses++;
    },
  });
  const bytes = Buffer.from(JSON.stringify({ items: Array(100).fill("12345678") }));
  const pausesAtEnd = await Promise.all(
    [1, 2].map(() => counting.parse(bytes, { partBytes: 110 }).then(() => pauses)),
  );
  assert.deepEqual(pausesAtEnd, [13, 26]);
});

test("with priority, it parses for 10 ms between pauses, and can still be aborted", async () => {
  let [nowMs, pauses] = [0, 0];
  const clock = {
    monotonicMs: () => (nowMs += 2),
    sleep: () => assert.fail("waited for other work"),
    yieldWithPriority: async () => {
      pauses++;
    },
  };
  const prioritized = new SlicedJsonParser(clock, { hasPriority: true });
  const value = { items: Array(100).fill("12345678") };
  const bytes = Buffer.from(JSON.stringify(value));
  assert.deepEqual(await prioritized.parse(bytes, { partBytes: 110 }), value);
  assert.equal(pauses, 4);
  await assert.rejects(
    prioritized.parse(bytes, { signal: AbortSignal.abort(new Error("stopped")) }),
    /stopped/,
  );
});
