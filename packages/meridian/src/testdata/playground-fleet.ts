import { DnsClient } from "@meridian/dns";
import type { Endpoint } from "@meridian/runtime";
import { operatorEnvironment } from "../playground/cluster/operator-environment.ts";
import { startParent } from "../playground/cluster/parent.ts";
import { createMissing } from "../playground/create-missing.ts";
import { examplesFolder, readExampleObjects } from "../playground/example-objects.ts";
import { fleetLayout } from "../playground/fleet-layout.ts";
import { parentZoneText } from "../playground/parent-zone.ts";
import { queryAddresses } from "../playground/probe.ts";
import type { ClusterConfig } from "./simulated-cluster.ts";
import { SimulatedFleet } from "./simulated-fleet.ts";

export interface PlaygroundFleet extends Pick<SimulatedFleet, "simulation" | "clusters" | "registries"> {
  readonly restart: SimulatedFleet["restart"];
  /** Waits until every cluster gives this answer for the failover host. */
  readonly answers: (addresses: readonly string[]) => Promise<void>;
}

/** Runs the playground's parent DNS server and its clusters `eu` and `us`, with the examples, in the simulator. */
export async function playgroundFleet(seed: number, config: ClusterConfig = {}): Promise<PlaygroundFleet> {
  const fleet = new SimulatedFleet({ seed });
  const { simulation, clusters, registries } = fleet;
  const layout = fleetLayout({ kind: "own-addresses", network: 10 }, { clusterCount: 2, dnsPort: 5300 });
  const examples = await readExampleObjects(examplesFolder, ["eu", "us"]);
  const parent = fleet.add("parent", layout.parent.dns.address);
  await fleet.complete(
    startParent(parent.runtime, { zoneText: parentZoneText(layout), dns: layout.parent.dns }),
  );

  for (const place of layout.clusters) {
    const settings = operatorEnvironment({
      kind: "cluster",
      ...place,
      peerGeoTags: ["eu", "us"],
      folder: "",
      storage: "memory",
      parentDns: layout.parent.dns,
      operatorSettings: {},
      datapath: "dgram",
    });
    fleet.add(place.name, place.dns.address, { ...place, ...config, settings });
    const { client } = await fleet.launch(place.name);
    const { signal } = new AbortController();
    await fleet.complete(createMissing(client, examples.byCluster.get(place.name) ?? [], { signal }));
  }

  const client = fleet.add("client", "127.0.10.99");
  const dnsClient = new DnsClient(client.runtime, { from: "127.0.10.99" });
  const ask = async (server: Endpoint, addresses: readonly string[]): Promise<void> => {
    const name = "failover.cloud.example.com";
    while (
      (await queryAddresses(dnsClient, { server, name, type: "A" })).addresses.join() !== addresses.join()
    ) {
      await client.runtime.clock.sleep(10);
    }
  };
  const answers = async (addresses: readonly string[]): Promise<void> => {
    const all = Promise.all(layout.clusters.map(({ dns }) => ask(dns, addresses)));
    await simulation.complete(all, { untilMs: simulation.nowMs + 60_000 });
  };
  return { simulation, clusters, registries, restart: (name) => fleet.restart(name), answers };
}
