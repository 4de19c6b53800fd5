import type { Fault } from "@meridian/console";
import type { KubeClient } from "@meridian/controller";
import { gslbType, type Gslb } from "@meridian/gslb";
import { canonicalName } from "@meridian/gslb/decide";
import { endpointSliceType, type EndpointSlice } from "@meridian/kube";
import { messageOf, type Runtime } from "@meridian/runtime";
import { MeridianError } from "../meridian-error.ts";
import type { FleetFileCluster } from "./fleet-file.ts";
import type { Fleet } from "./fleet.ts";
import { clusterClient } from "./open-fleet.ts";

type Link = Extract<Fault, { readonly kind: "link" }>;

/**
 * Marks the EndpointSlices of a failed application, which stay unready across restarts. The annotation of the same name
 * has the host, which may be too long for a label.
 */
const failedKey = "meridian/failed-application";
const deadlineMs = 3_000;

/** Injects faults into a running playground, and removes them. */
export class PlaygroundFaults {
  readonly #runtime: Runtime;
  readonly #fleet: Fleet;
  #links: readonly Link[] = [];

  constructor(runtime: Runtime, fleet: Fleet) {
    this.#runtime = runtime;
    this.#fleet = fleet;
  }

  /** The faults in force. A cluster counts as stopped however it exited, and its applications are then not listed. */
  async list(): Promise<readonly Fault[]> {
    const byCluster = this.#fleet.describe().clusters.map(async (cluster): Promise<readonly Fault[]> => {
      if (!this.#fleet.child(cluster.name).isUp) return [{ kind: "cluster", cluster: cluster.geoTag }];
      const hosts = await this.#withClient(cluster, failedHosts).catch(() => []);
      return hosts.map((host) => ({ kind: "application", cluster: cluster.geoTag, host }));
    });
    return [...(await Promise.all(byCluster)).flat(), ...this.#links];
  }

  /** Injects a fault or removes it. Repeating a call changes nothing. @throws MeridianError */
  async set(fault: Fault, isActive: boolean): Promise<void> {
    if (fault.kind === "link") return this.#setLink(fault, isActive);
    const cluster = this.#cluster(fault.cluster);
    const child = this.#fleet.child(cluster.name);
    if (fault.kind === "cluster") return await (isActive ? child.kill() : child.resume());
    if (!child.isUp) throw new MeridianError("NotRunning", `${cluster.name} is stopped; start it first`);
    await this.#withClient(cluster, (client) =>
      setFailed(client, { ...fault, host: canonicalName(fault.host) }, isActive),
    );
  }

  #cluster(geoTag: string): FleetFileCluster {
    const { clusters } = this.#fleet.describe();
    const found = clusters.find((cluster) => cluster.geoTag === geoTag);
    if (found !== undefined) return found;
    const known = clusters.map((cluster) => cluster.geoTag).join(", ");
    throw new MeridianError("Usage", `the playground has no cluster ${geoTag}; use one of ${known}`);
  }

  #setLink({ cluster: one, peer: other }: Link, isCut: boolean): void {
    const ends = [this.#cluster(one), this.#cluster(other)];
    if (one === other) throw new MeridianError("Usage", "a link needs two different clusters");
    const [cluster, peer] = one < other ? [one, other] : [other, one];
    const rest = this.#links.filter((link) => link.cluster !== cluster || link.peer !== peer);
    this.#links = isCut ? [...rest, { kind: "link", cluster, peer }] : rest;
    for (const { name, geoTag } of ends) {
      const peers = this.#links.flatMap((link) =>
        link.cluster === geoTag ? [link.peer] : link.peer === geoTag ? [link.cluster] : [],
      );
      this.#fleet.child(name).block(peers.map((tag) => this.#cluster(tag).dns));
    }
  }

  async #withClient<T>(cluster: FleetFileCluster, action: (client: KubeClient) => Promise<T>): Promise<T> {
    await using client = await clusterClient(this.#runtime, cluster);
    try {
      return await action(client);
    } catch (error) {
      if (error instanceof MeridianError) throw error;
      throw new MeridianError("RequestFailed", `${cluster.name}: ${messageOf(error)}`, { cause: error });
    }
  }
}

async function failedHosts(client: KubeClient): Promise<readonly string[]> {
  const { items } = await client.list(endpointSliceType, { labelSelector: failedKey, deadlineMs });
  // The user may have made the endpoints ready again with kubectl.
  const failed = items.filter(({ endpoints }) =>
    endpoints?.every(({ conditions }) => conditions?.ready === false),
  );
  return [...new Set(failed.flatMap(({ metadata }) => metadata.annotations?.[failedKey] ?? []))].sort();
}

async function setFailed(
  client: KubeClient,
  { cluster, host }: { readonly cluster: string; readonly host: string },
  isFailed: boolean,
): Promise<void> {
  const slices = await slicesOf(client, host);
  if (slices.length === 0)
    throw new MeridianError("Usage", `${cluster} has no Gslb with endpoints for the host ${host}`);
  for (const { metadata, endpoints } of slices) {
    const body = {
      metadata: {
        labels: { [failedKey]: isFailed ? "true" : null },
        annotations: { [failedKey]: isFailed ? host : null },
      },
      endpoints: (endpoints ?? []).map((each) => ({
        ...each,
        conditions: { ...each.conditions, ready: !isFailed },
      })),
    };
    const { namespace = "", name = "" } = metadata;
    await client.patch(endpointSliceType, { namespace, name }, { type: "merge", body, deadlineMs });
  }
}

async function slicesOf(client: KubeClient, host: string): Promise<readonly EndpointSlice[]> {
  const { items } = await client.list<Gslb>(gslbType, { deadlineMs });
  const lists = items
    .flatMap(({ status }) => status?.servers ?? [])
    .flatMap((server) => (canonicalName(server.host ?? "") === host ? (server.services ?? []) : []))
    .map(({ namespace, name }) =>
      client.list(endpointSliceType, {
        namespace,
        labelSelector: `kubernetes.io/service-name=${name}`,
        deadlineMs,
      }),
    );
  return (await Promise.all(lists)).flatMap((list) => list.items);
}
