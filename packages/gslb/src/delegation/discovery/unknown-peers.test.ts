import assert from "node:assert/strict";
import { test } from "node:test";
import { Simulation } from "@meridian/runtime/sim";
import { UnknownPeers } from "./unknown-peers.ts";
import { ZoneMembers } from "./zone-members.ts";

const served = ["a.x", "b.x"];

/** An `UnknownPeers` in a new simulation. `looks` records when discovery was triggered. */
function openUnknownPeers(areDynamic = true) {
  const simulation = new Simulation({ seed: 1 });
  const { clock } = simulation.node({ name: "eu", addresses: ["10.0.0.1"] }).runtime;
  const looks: string[] = [];
  const members = new ZoneMembers({
    geoTag: "eu",
    peerGeoTags: [],
    nameServerPrefix: "gslb-ns-",
    areDynamic,
  });
  const met = new UnknownPeers(clock, {
    members,
    pair: (zone) => (served.includes(zone) ? { loadBalancedZone: zone, parentZone: "x" } : undefined),
    discover: (zone) => looks.push(`${zone} at ${Math.round(simulation.nowMs)}`),
  });
  return { simulation, members, met, looks };
}

test("a flood of forged NOTIFYs triggers discovery once per second, and only for the zones they name", async () => {
  const { simulation, members, met, looks } = openUnknownPeers();
  for (let index = 0; index < 2500; index += 1)
    simulation.schedule(index, () => met.handle("a.x", `gslb-ns-x${index}-a.x`));
  await simulation.run({ untilMs: 10_000 });
  assert.deepEqual(looks, ["a.x at 0", "a.x at 1000", "a.x at 2000", "a.x at 3000"]);
  assert.equal(members.candidates("a.x").length, 16);
});

test("each NOTIFY from a cluster that has not joined yet triggers discovery", async () => {
  const { simulation, met, looks } = openUnknownPeers();
  for (const at of [0, 5000, 5300]) simulation.schedule(at, () => met.handle("b.x", "gslb-ns-us-b.x"));
  await simulation.run({ untilMs: 10_000 });
  assert.deepEqual(looks, ["b.x at 0", "b.x at 5000", "b.x at 6000"]);
});

test("NOTIFYs are ignored for other server names, for zones that are not served, and in a static fleet", async () => {
  for (const areDynamic of [true, false]) {
    const { simulation, met, looks } = openUnknownPeers(areDynamic);
    met.handle("a.x", "ns.elsewhere.net");
    met.handle("a.x", "gslb-ns-eu-a.x");
    met.handle("c.x", "gslb-ns-us-c.x");
    if (!areDynamic) met.handle("a.x", "gslb-ns-us-a.x");
    await simulation.run({ untilMs: 10_000 });
    assert.deepEqual(looks, []);
  }
});
