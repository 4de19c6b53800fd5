import assert from "node:assert/strict";
import { test } from "node:test";
import { mapLimitFor } from "./map-limit.ts";

test("the operator's own markers are kept in a truncated map", () => {
  const needed = new RegExp(`^(?:${mapLimitFor([]).neededKeys.source})$`);
  for (const key of ["meridian/fleet-hosts", "meridian/zone", "meridian/decisions"])
    assert.match(key, needed);
  for (const key of ["all-down", "failback-delay", "recovered-eu"]) assert.match(key, needed);
  assert.doesNotMatch("example.com/meridian/zone", needed);
});
