import assert from "node:assert/strict";
import { test } from "node:test";
import { ZoneTransferClient } from "@meridian/dns";
import { ObservedFleet } from "./observers/observed-fleet.ts";

test("a cut link splits no answer if the zones are too large for the witness and for both clusters", async (t) => {
  const fetchZone = Reflect.get(ZoneTransferClient.prototype, "fetchZone");
  const refuseViews: typeof fetchZone = async function (this: ZoneTransferClient, request) {
    return request.zone.startsWith("_localtargets.")
      ? { kind: "unreachable", reason: "too large", isTooLarge: true }
      : fetchZone.call(this, request);
  };
  t.mock.method(ZoneTransferClient.prototype, "fetchZone", refuseViews);
  const layout = { tags: ["eu", "us"], hasWitness: true, replicated: ["eu"], keyless: [] };
  const fleet = await ObservedFleet.open(1, layout);
  const answers = new Set<string>();
  const assertAnswersStay = async (tags: readonly string[]) => {
    answers.clear();
    await fleet.pass(40_000);
    assert.deepEqual([...answers], [tags.flatMap((tag) => fleet.addressesOf(tag)).join()]);
  };
  fleet.simulation.onStep(() => {
    for (const replica of ["eu", "eu2", "us"]) answers.add(fleet.records(replica).join());
  });
  fleet.cut("eu", "us");
  await assertAnswersStay(["eu", "us"]);
  await fleet.setReady("us", false);
  await fleet.pass(5_000);
  await assertAnswersStay(["eu"]);
});
