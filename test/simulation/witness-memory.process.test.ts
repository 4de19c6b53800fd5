import assert from "node:assert/strict";
import { test } from "node:test";
import { ZoneTransferClient } from "@meridian/dns";
import { ObservedFleet } from "./observers/observed-fleet.ts";

test("a cluster reports that its zone is too large for a witness that only relays, until it fits", async (t) => {
  const fleet = await ObservedFleet.open(1, {
    tags: ["eu", "us"],
    hasWitness: true,
    replicated: [],
    keyless: [],
  });
  const failureAfterRestart = async () => {
    fleet.killWitness();
    await fleet.startWitness(undefined, false);
    await fleet.pass(10_000);
    return fleet.clusters.get("eu")!.operator.readings.witnesses![0]!.failure;
  };
  const fetchZone = Reflect.get(ZoneTransferClient.prototype, "fetchZone");
  // Only the restarted witness needs a whole zone.
  const refuseWholeZones: typeof fetchZone = async function (this: ZoneTransferClient, request) {
    const isWhole = request.zone.startsWith("_localtargets.") && request.haveSerial === undefined;
    return isWhole
      ? { kind: "unreachable", reason: "too large", isTooLarge: true }
      : fetchZone.call(this, request);
  };
  const refusal = t.mock.method(ZoneTransferClient.prototype, "fetchZone", refuseWholeZones);
  assert.match((await failureAfterRestart())!, /too large for it to relay; raise its memory limit/);
  refusal.mock.restore();
  assert.equal(await failureAfterRestart(), undefined);
});
