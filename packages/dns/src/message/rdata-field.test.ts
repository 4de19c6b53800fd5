import assert from "node:assert/strict";
import test from "node:test";
import * as fc from "fast-check";
import { OctetReader } from "./octets.ts";
import { base64Rest, characterStrings, hexRest, longText, typeBitmap } from "./rdata-field.ts";
import { rdataFromText, rdataInMessageToWire, rdataNames } from "./rdata.ts";
import { typeNsec } from "./type-numbers.ts";

function endOrError(octets: Uint8Array, read: (reader: OctetReader) => unknown): number | string {
  const reader = new OctetReader(octets);
  try {
    read(reader);
    return reader.at;
  } catch (error) {
    return String(error);
  }
}

test("skipping a field validates it exactly as converting it to text does", async () => {
  await fc.assert(
    fc.property(fc.uint8Array({ max: 3 }), (octets) => {
      for (const { skip, toText } of [base64Rest, characterStrings, hexRest, longText, typeBitmap])
        assert.equal(endOrError(octets, skip!), endOrError(octets, toText));
    }),
    { seed: 1, numRuns: 500 },
  );
});

test("a type bitmap is read without converting it to text", (t) => {
  const toText = t.mock.method(typeBitmap, "toText");
  const rdata = rdataFromText(typeNsec, "a. A CAA");
  assert.deepEqual(rdataInMessageToWire(typeNsec, new OctetReader(rdata)), rdata);
  assert.equal(rdataNames(typeNsec, rdata).length, 1);
  assert.equal(toText.mock.callCount(), 0);
});
