import type { KubeClient } from "@meridian/controller";
import { zone, type Settings } from "./simulated-cluster.ts";
import { SimulatedFleet } from "./simulated-fleet.ts";

type Cluster = NonNullable<ReturnType<SimulatedFleet["clusters"]["get"]>>;

export interface SingleCluster {
  readonly fleet: SimulatedFleet;
  /** A function, because a restart replaces the cluster. */
  readonly cluster: () => Cluster;
  readonly client: () => KubeClient;
  /** Waits for `work`, and then for the operator to act on it. */
  readonly settle: (work: Promise<unknown>, ms?: number) => Promise<void>;
  /** The data of all records of a name in the zone. */
  readonly answer: (label: string) => string[];
}

/** Starts the simulated cluster `eu`, without peers. */
export async function openSingleCluster(settings: Settings = {}): Promise<SingleCluster> {
  const fleet = new SimulatedFleet({ seed: 1 });
  const required = {
    CLUSTER_GEO_TAG: "eu",
    DNS_ZONES: `example.com:${zone}:30`,
    EDGE_DNS_SERVERS: "10.0.0.9",
    MERIDIAN_DNS_ADDRESSES: "10.0.0.1",
  };
  fleet.add("eu", "10.0.0.1", { settings: { ...required, ...settings } });
  await fleet.start("eu");
  const cluster = (): Cluster => fleet.clusters.get("eu")!;
  return {
    fleet,
    cluster,
    client: () => cluster().client,
    async settle(work, ms = 15_000) {
      await fleet.complete(work);
      await fleet.pass(ms);
    },
    answer: (label) =>
      cluster()
        .authority.zone(zone)!
        .recordSetsOf(`${label}.${zone}`)
        .flatMap(({ data }) => data),
  };
}
