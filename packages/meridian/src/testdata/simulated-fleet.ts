import { openMemoryStorage } from "@meridian/apiserver";
import { DnsClient } from "@meridian/dns";
import type { Endpoint } from "@meridian/runtime";
import { Simulation } from "@meridian/runtime/sim";
import { Registry } from "prom-client";
import { startCluster, type StartedCluster } from "../playground/cluster/cluster.ts";
import { operatorEnvironment } from "../playground/cluster/operator-environment.ts";
import { startParent } from "../playground/cluster/parent.ts";
import { createMissing } from "../playground/create-missing.ts";
import { examplesFolder, readExampleObjects } from "../playground/example-objects.ts";
import { fleetLayout } from "../playground/fleet-layout.ts";
import { parentZoneText } from "../playground/parent-zone.ts";
import { queryAddresses } from "../playground/probe.ts";

const untilMs = 600_000;

/** Clusters on simulated machines. */
export interface SimulatedFleet {
  readonly simulation: Simulation;
  /** The metrics registry of each cluster's first start. */
  readonly registries: ReadonlyMap<string, Registry>;
  readonly clusters: ReadonlyMap<string, StartedCluster>;
  /** Restarts a cluster on the same storage. */
  readonly restart: (name: string) => Promise<StartedCluster>;
  /** Waits until every cluster gives this answer for the failover host. */
  readonly answers: (addresses: readonly string[]) => Promise<void>;
}

/** Runs the playground's clusters in the simulator. */
export async function simulatedFleet(
  seed: number,
  options: { readonly rbac?: boolean; readonly renewsLease?: boolean } = {},
): Promise<SimulatedFleet> {
  const simulation = new Simulation({ seed });
  const layout = fleetLayout({ kind: "own-addresses", network: 10 }, { clusterCount: 2, dnsPort: 5300 });
  const examples = await readExampleObjects(examplesFolder, ["eu", "us"]);
  const parent = simulation.node({ name: "parent", addresses: [layout.parent.dns.address] });
  await simulation.complete(
    startParent(parent.runtime, { zoneText: parentZoneText(layout), dns: layout.parent.dns }),
  );

  const clusters = new Map<string, StartedCluster>();
  const registries = new Map<string, Registry>();
  const starts = new Map<string, (registry?: Registry) => Promise<StartedCluster>>();
  for (const place of layout.clusters) {
    const { runtime } = simulation.node({ name: place.name, addresses: [place.dns.address] });
    const storage = await simulation.complete(openMemoryStorage(runtime, { persistent: true }));
    const start = (registry = new Registry()): Promise<StartedCluster> =>
      startCluster(runtime, {
        storage,
        registry,
        token: "token",
        ...place,
        ...options,
        operatorEnvironment: operatorEnvironment({
          kind: "cluster",
          ...place,
          peerGeoTags: ["eu", "us"],
          folder: "",
          storage: "memory",
          parentDns: layout.parent.dns,
          operatorSettings: {},
          datapath: "dgram",
        }),
      });
    starts.set(place.name, start);
    const registry = new Registry();
    registries.set(place.name, registry);
    const cluster = await simulation.complete(start(registry), { untilMs });
    const { signal } = new AbortController();
    await simulation.complete(
      createMissing(cluster.client, examples.byCluster.get(place.name) ?? [], { signal }),
      { untilMs },
    );
    clusters.set(place.name, cluster);
  }

  const client = simulation.node({ name: "client", addresses: ["127.0.10.99"] });
  const dnsClient = new DnsClient(client.runtime, { from: "127.0.10.99" });
  const ask = async (server: Endpoint, addresses: readonly string[]): Promise<void> => {
    const name = "failover.cloud.example.com";
    while (
      (await queryAddresses(dnsClient, { server, name, type: "A" })).addresses.join() !== addresses.join()
    ) {
      await client.runtime.clock.sleep(10);
    }
  };
  return {
    simulation,
    clusters,
    registries,
    restart: async (name) => {
      await simulation.complete(Promise.resolve(clusters.get(name)![Symbol.asyncDispose]()), { untilMs });
      return simulation.complete(starts.get(name)!(), { untilMs });
    },
    answers: async (addresses) => {
      const all = Promise.all(layout.clusters.map(({ dns }) => ask(dns, addresses)));
      await simulation.complete(all, { untilMs: simulation.nowMs + 60_000 });
    },
  };
}
