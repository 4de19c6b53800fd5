import assert from "node:assert/strict";
import { test } from "node:test";
import { readFleet } from "@meridian/gslb";
import { ingressType } from "@meridian/kube";
import { DrainTestFleet, zone } from "../testdata/drain-fleet.ts";

for (const [reason, host] of [
  ["HostConflict", `app.${zone}`],
  ["HostOutsideZones", "app.example.org"],
  ["HostInvalid", `localtargets-app.${zone}`],
])
  test(`${reason} is reported for the rejected host, and not for the Gslb's other one`, async () => {
    const fleet = await DrainTestFleet.open({ eu: "keyed", us: "keyed" });
    const { client } = fleet.clusters.get("eu")!;
    const defaultBackend = { service: { name: "main", port: { number: 80 } } };
    const body = { spec: { defaultBackend, rules: [{ host: `main.${zone}` }, { host }] } };
    await fleet.complete(
      client.patch(ingressType, { namespace: "demo", name: "main" }, { type: "merge", body }),
    );
    await fleet.pass(20_000);
    const view = await fleet.complete(readFleet(fleet.nodes.get("eu")!.runtime, [{ name: "eu", client }]));
    assert.deepEqual(view.fleet().problems.find((problem) => problem.reason === reason)?.hosts, [host]);
    const { problems, clusters } = await fleet.complete(view.host(`app.${zone}`));
    assert.equal(
      problems.some((problem) => problem.reason === reason),
      reason === "HostConflict",
    );
    const { warnings } = clusters.find(({ cluster }) => cluster === "eu")!.explanation!;
    assert.equal(
      warnings.filter((text) => text.includes(`${reason}: in Gslb demo/`)).length,
      reason === "HostConflict" ? 1 : 0,
    );
  });
