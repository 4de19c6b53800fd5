import assert from "node:assert/strict";
import { test } from "node:test";
import { canonicalQuantity } from "./canonical-quantity.ts";

test("quantities are written as kube-apiserver stores them", () => {
  const cases = {
    "0.5": "500m",
    "1000m": "1",
    "1500m": "1500m",
    "1.5": "1500m",
    "1.500": "1.500",
    "-0.25": "-250m",
    "1000": "1k",
    "0Gi": "0",
    "1024Mi": "1Gi",
    "1.5Gi": "1536Mi",
    "0.5Ki": "512",
    "1.1Ki": "1126400m",
    "16Ei": "9223372036854775807",
    "1e3": "1e3",
    "12e2": "1200",
    "10e998": "1e999",
    "1e998": "100e996",
    "1e-9": "1e-9",
    "1E-4": "100e-6",
    "0.0000000001": "1n",
  };
  for (const [text, canonical] of Object.entries(cases))
    assert.equal(canonicalQuantity(text), canonical, text);
  for (const text of ["", "lots", "1GB", "1 Gi"]) assert.equal(canonicalQuantity(text), undefined, text);
});
