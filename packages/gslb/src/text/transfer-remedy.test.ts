import assert from "node:assert/strict";
import { test } from "node:test";
import { oversizedPeerRemedy } from "./transfer-remedy.ts";

test("more memory is recommended only for a limit that it raises", () => {
  const fixed = "one of its TXT record sets exceeds the fixed limit of 100,000 characters";
  assert.equal(oversizedPeerRemedy(fixed, fixed), "shrink that record set at the peer");
  assert.match(
    oversizedPeerRemedy(fixed, "its data exceeds the limit of 1 MiB per peer"),
    /^shrink .*; raise .*MERIDIAN_BUDGET_PEER_MIB/,
  );
});
