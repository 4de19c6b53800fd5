import assert from "node:assert/strict";
import { test } from "node:test";
import { openMemoryStorage } from "@meridian/apiserver";
import type { KubeClient } from "@meridian/controller";
import { drainConfigMap, failbackConfigMap } from "@meridian/gslb";
import { configMapType } from "@meridian/kube";
import { ClosingStack } from "@meridian/runtime";
import { startControlPlane } from "../playground/cluster/control-plane.ts";
import {
  createBackend,
  createDnsService,
  createGslb,
  createIngress,
  createPeerKey,
  setBackendReady,
} from "../testdata/demo-objects.ts";
import { defaultSettings, peerSettings, startSimulatedReplica } from "../testdata/simulated-cluster.ts";
import { SimulatedFleet } from "../testdata/simulated-fleet.ts";

// Two replicas of eu lose their API server together, and regain it one after the other.

const addresses = { first: "10.0.0.1", second: "10.0.0.2", us: "10.0.0.3", api: "10.0.1.1" } as const;
const replicas = ["first", "second"] as const;
const servers = [
  ["eu", addresses.first],
  ["eu", addresses.second],
  ["us", addresses.us],
] as const;

async function startFleet() {
  const fleet = new SimulatedFleet({ seed: 1 });
  const { simulation } = fleet;
  const { runtime } = fleet.add("api", addresses.api);
  const storage = await fleet.complete(openMemoryStorage(runtime, { persistent: false }));
  const plane = {
    storage,
    token: "token",
    namespace: "k8gb",
    apiServer: { address: addresses.api, port: 6443 },
  };
  const { admin: eu } = await fleet.complete(startControlPlane(runtime, plane, new ClosingStack()));
  const start = (name: "first" | "second") => {
    const node = fleet.add(name, addresses[name]);
    const settings = {
      ...defaultSettings(node),
      ...peerSettings("eu", servers),
      CLUSTER_GEO_TAG: "eu",
      MERIDIAN_DNS_ADDRESSES: addresses.first,
      MERIDIAN_LEADER_ELECTION: "true",
    };
    const connection = { origin: `http://${addresses.api}:6443`, token: "token" };
    return fleet.complete(startSimulatedReplica(node, { settings, connection }));
  };
  const started = { first: await start("first"), second: await start("second") };
  fleet.add("us", addresses.us, { settings: peerSettings("us", servers) });
  const { client: us } = await fleet.start("us");
  for (const [client, target] of [
    [eu, "192.0.2.1"],
    [us, "198.51.100.1"],
  ] as const) {
    await fleet.complete(createPeerKey(client));
    await fleet.complete(createBackend(client, "app"));
    await fleet.complete(createIngress(client, "app", { targets: [target] }));
    await fleet.complete(createGslb(client, "app", { strategy: { type: "failover", primaryGeoTag: "us" } }));
  }
  await fleet.complete(createDnsService(eu, [addresses.first, addresses.second]));
  await fleet.pass(60_000);
  const muted = new Set<string>();
  simulation.onStep(() => {
    for (const name of replicas) if (started[name].authority.isMuted) muted.add(name);
  });
  return { fleet, simulation, eu, us, started, muted };
}

type Fleet = Awaited<ReturnType<typeof startFleet>>;

/** Cuts both replicas from the API server, and reconnects the first. */
async function outage({ fleet, simulation, started }: Fleet, during: () => Promise<unknown>): Promise<void> {
  for (const name of replicas) simulation.partition(name, "api");
  await fleet.pass(5_000);
  await during();
  simulation.heal("first", "api");
  while (started.first.operator.readings.hasLostApiServer) await fleet.pass(100);
}

for (const witnesses of [["first"], ["second"], replicas])
  test(`both replicas keep answering after a peer's outage that was seen by ${witnesses.join(" and ")}`, async () => {
    const running = await startFleet();
    const { fleet, simulation, us, muted } = running;
    await outage(running, async () => {
      await fleet.complete(setBackendReady(us, "app", false));
      for (const name of witnesses) simulation.partition(name, "us");
      await fleet.pass(4_000);
      for (const name of witnesses) {
        simulation.heal(name, "us");
        await fleet.pass(700);
      }
    });
    await fleet.pass(1_500);
    simulation.heal();
    await fleet.pass(60_000);
    assert.deepEqual([...muted], []);
  });

for (const [missed, change] of [
  ["a withdrawal", (eu) => setBackendReady(eu, "app", false)],
  ["a drain", (eu) => eu.create(configMapType, drainConfigMap({ cluster: "eu" }, "k8gb"))],
  ["a failback request", (eu) => eu.create(configMapType, failbackConfigMap({}, "k8gb"))],
] satisfies [string, (eu: KubeClient) => Promise<unknown>][])
  test(`the replica that reconnects last stops answering within a second of ${missed}`, async () => {
    const running = await startFleet();
    const { fleet, simulation, eu, started, muted } = running;
    await outage(running, () => fleet.pass(5_000));
    await fleet.pass(30_000);
    assert.deepEqual([...muted], []);
    await fleet.complete<unknown>(change(eu));
    await fleet.pass(1_000);
    assert.deepEqual([...muted], ["second"]);
    simulation.heal();
    await fleet.pass(60_000);
    assert.equal(started.second.authority.isMuted, false);
  });
