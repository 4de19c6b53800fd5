import assert from "node:assert/strict";
import { test } from "node:test";
import { zoneDelegationType } from "@meridian/gslb";
import { findCondition, type Condition, type KubeObject } from "@meridian/kube";
import { zone } from "./cluster-fixture.ts";
import { FleetFixture } from "./fleet-fixture.ts";

interface ObservedZone extends KubeObject {
  readonly status?: { readonly conditions?: readonly Condition[] };
}

test("a ZoneDelegation names each lost peer within seconds", async () => {
  const fleet = await FleetFixture.open(3);
  const eu = fleet.at("eu");
  const message = async (): Promise<string> => {
    const found = await eu.find<ObservedZone>(zoneDelegationType, zone.replaceAll(".", "-"));
    return findCondition(found?.status?.conditions, "PeersReachable")?.message ?? "";
  };
  await eu.settle(30_000);
  eu.simulation.isolate("us");
  await eu.settle(7_000);
  assert.match(await message(), /^DNS queries to us are failing/);
  eu.simulation.isolate("cz");
  await eu.settle(7_000);
  assert.match(await message(), /^DNS queries to (us, cz|cz, us) are failing/);
  await fleet.close();
});
