import assert from "node:assert/strict";
import { test } from "node:test";
import { ZoneTransferClient } from "@meridian/dns";
import { fleetKey, zoneName } from "../testdata/peer-harness.ts";
import { RelayFleet } from "../testdata/relay-fleet.ts";
import { startWitness } from "./witness.ts";

test("a witness does not recommend the operator's settings for a zone that is too large", async (t) => {
  const fleet = await RelayFleet.open(["eu"]);
  t.mock.method(ZoneTransferClient.prototype, "fetchZone", async () => ({
    kind: "unreachable",
    reason: "too large",
    isTooLarge: true,
  }));
  const address = "10.0.0.9";
  const { runtime } = fleet.simulation.node({ name: "witness", addresses: [address] });
  const clusters = new Map([["eu", [{ address: fleet.at("eu").address, port: 53 }]]]);
  const config = { zones: [zoneName], clusters, healthChecks: {} as never };
  await fleet.simulation.complete(
    startWitness(runtime, { config, keys: [fleetKey()], listen: [{ address, port: 53 }] }),
  );
  await fleet.advance(2_000);
  assert.match(fleet.logs.join(), /the witness's limits are fixed/);
  assert.doesNotMatch(fleet.logs.join(), /MERIDIAN_BUDGET/);
});
