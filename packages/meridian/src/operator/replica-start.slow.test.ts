import assert from "node:assert/strict";
import { test } from "node:test";
import { endpointSliceType } from "@meridian/kube";
import { createDnsService } from "../testdata/demo-objects.ts";
import { DrainTestFleet, zone, type ClusterKind } from "../testdata/drain-fleet.ts";

const replicas = ["10.0.0.3", "10.0.0.4"];
const required = { MERIDIAN_PEER_AUTH: "required" };

/** The primary `eu` has one replica, and `us` has three. The first of those shares a node with the API server, and is not in the DNS Service. */
async function open(kind: ClusterKind, settings = {}) {
  const fleet = await DrainTestFleet.open(
    { eu: kind, us: kind, us2: "replica", us3: "replica" },
    {},
    { us: settings },
  );
  const { client } = fleet.clusters.get("us")!;
  await fleet.complete(createDnsService(client, replicas));
  await fleet.pass(2_000);
  /** Does what the kubelet does when the second replica's container exits. */
  const crashSecond = async (): Promise<void> => {
    fleet.kill("us2");
    const body = [{ op: "replace", path: "/endpoints/0/conditions/ready", value: false }] as const;
    const slice = { namespace: "k8gb", name: "k8gb-coredns-1" };
    await fleet.complete(client.patch(endpointSliceType, slice, { type: "json", body }));
    await fleet.pass(1_000);
  };
  return { fleet, crashSecond };
}

for (const [name, kind, settings] of [
  ["with the peer key", "keyed", {}],
  ["with a required peer key", "keyed", required],
  ["without the peer key", "keyless", {}],
] as const)
  test(`a replica that starts during the only peer's restart window keeps its targets, ${name}`, async () => {
    const { fleet, crashSecond } = await open(kind, settings);
    await fleet.stop("eu");
    await crashSecond();
    await fleet.start("us2");
    assert.deepEqual(await fleet.answersDuring("main", () => fleet.pass(15_000)), ["eu"]);
    assert.deepEqual(fleet.answers("app"), ["eu+us"]);

    await fleet.pass(15_000);
    assert.deepEqual([fleet.answers("main"), fleet.answers("app")], [["us"], ["us"]]);
  });

test("a restarting peer's answers are not published while no replica is starting", async () => {
  const { fleet, crashSecond } = await open("keyed");
  const live = `--cluster._localtargets.${zone}`;
  const listed = () => fleet.clusters.get("us3")!.authority.zone(live)!.recordSetsOf(`restarting.${live}`);
  await fleet.stop("eu");
  await fleet.pass(5_000);
  assert.deepEqual(listed(), []);
  await crashSecond();
  assert.deepEqual(listed()[0]?.data, ['"eu"']);
});

test("a starting replica does not answer before it has copied the answers of all hosts", async () => {
  const { fleet, crashSecond } = await open("keyless", { MERIDIAN_PEER_DEADLINE_MS: "100" });
  await fleet.stop("eu");
  await crashSecond();
  fleet.simulation.setLink("us2", "us3", { delayMs: { min: 200, max: 200 } });
  await fleet.start("us2");
  assert.deepEqual(fleet.answers("main"), ["eu"]);
  assert.deepEqual(await fleet.answersDuring("main", () => fleet.pass(5_000)), ["eu"]);
});
