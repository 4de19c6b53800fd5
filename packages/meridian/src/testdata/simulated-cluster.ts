import { openMemoryStorage, type Storage } from "@meridian/apiserver";
import { KubeClient } from "@meridian/controller";
import { parseOperatorConfig } from "@meridian/gslb";
import { ClosingStack, type Runtime } from "@meridian/runtime";
import type { SimNode } from "@meridian/runtime/sim";
import { Registry } from "prom-client";
import { startBalancer, type Balancer, type BalancerOptions } from "../operator/balancer.ts";
import { startCluster, type ClusterOptions, type StartedCluster } from "../playground/cluster/cluster.ts";
import type { ControlPlane } from "../playground/cluster/control-plane.ts";

// Starts clusters and replicas on simulated nodes. Nothing here advances virtual time: `SimulatedFleet` does.

export const zone = "cloud.example.com";

/** Operator settings, keyed by their environment variable names. */
export type Settings = Readonly<Record<string, string>>;

/** Overrides the defaults: the node's name is the geo tag, and every server listens on its first address. */
export interface ClusterConfig extends Partial<Omit<ClusterOptions, "operatorEnvironment">> {
  /** Added to `defaultSettings`. */
  readonly settings?: Settings;
  /** The node's runtime, wrapped to observe it or to inject faults. */
  readonly runtime?: Runtime;
  /** Replaces `startCluster`. */
  readonly assemble?: typeof startCluster;
}

export interface ReplicaConfig extends Partial<Omit<BalancerOptions, "client" | "config" | "from">> {
  /** All of the cluster's settings. */
  readonly settings: Settings;
  readonly connection: ControlPlane["operatorConnection"];
  readonly runtime?: Runtime;
}

/** The runtime of the node's process, which is started first if the node is down. */
export function boot(node: SimNode): Runtime {
  return node.running ? node.runtime : node.restart();
}

export function defaultSettings({ name, addresses }: SimNode): Settings {
  return {
    CLUSTER_GEO_TAG: name,
    DNS_ZONES: `example.com:${zone}:30`,
    MERIDIAN_DNS_ADDRESSES: addresses.join(","),
  };
}

/** The settings that make a cluster query the other clusters' DNS servers directly. */
export function peerSettings(
  self: string,
  servers: readonly (readonly [geoTag: string, address: string])[],
): Settings {
  const peers = servers.filter(([geoTag]) => geoTag !== self);
  return {
    EXT_GSLB_CLUSTERS_GEO_TAGS: [...new Set(servers.map(([geoTag]) => geoTag))].join(","),
    MERIDIAN_PEERS: peers.map(([geoTag, address]) => `${geoTag}=${address}:53`).join(","),
  };
}

const storages = new WeakMap<Runtime, Storage>();

/** Starts an API server, an operator and a DNS server. The storage is on the node's disk, and stays open until it crashes. */
export async function startSimulatedCluster(
  node: SimNode,
  { settings, runtime = boot(node), assemble = startCluster, ...options }: ClusterConfig = {},
): Promise<StartedCluster> {
  const address = node.addresses[0]!;
  const storage =
    options.storage ?? storages.get(runtime) ?? (await openMemoryStorage(runtime, { persistent: true }));
  storages.set(runtime, storage);
  return assemble(runtime, {
    storage,
    token: "token",
    apiServer: { address, port: 6443 },
    operator: { address, port: 6444 },
    dns: { address, port: 53 },
    operatorEnvironment: { ...defaultSettings(node), ...settings },
    ...options,
  });
}

/** Starts an operator and a DNS server for an API server on another node. */
export async function startSimulatedReplica(
  node: SimNode,
  { settings, connection, runtime = boot(node), ...options }: ReplicaConfig,
): Promise<StartedCluster & { readonly balancer: Balancer }> {
  const from = node.addresses[0]!;
  const closing = new ClosingStack();
  const client = closing.use(new KubeClient(runtime, connection));
  const config = parseOperatorConfig(settings).config!;
  const defaults = { dns: [{ address: from, port: 53 }], registry: new Registry() };
  const balancer = await startBalancer(runtime, { ...defaults, ...options, client, config, from }, closing);
  const { authority, operator } = balancer;
  return {
    balancer,
    client,
    authority,
    operator,
    ready: operator.ready,
    announceRestart: (signal) => balancer.drain(0, signal),
    [Symbol.asyncDispose]: () => closing.close(),
  };
}
