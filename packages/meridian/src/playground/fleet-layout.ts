import { defaultNameServerPrefix, nameServerName as gslbNameServerName } from "@meridian/gslb/decide";
import type { Endpoint } from "@meridian/runtime";

/** The names of the playground's clusters, in order. Each name is also the cluster's geo tag. */
export const clusterNames: readonly string[] = ["eu", "us", "za", "ap", "af", "ru", "uk", "ca"];

/** The playground's load-balanced zone and its parent zone. */
export const playgroundZone: {
  readonly name: string;
  readonly parent: string;
  readonly negativeTtl: number;
} = {
  name: "cloud.example.com",
  parent: "example.com",
  negativeTtl: 30,
};

/** Where one cluster's servers listen. */
export interface ClusterPlace {
  readonly name: string;
  readonly geoTag: string;
  readonly apiServer: Endpoint;
  /** The operator's HTTPS endpoint, from which `meridian explain` gets live details. */
  readonly operator: Endpoint;
  readonly dns: Endpoint;
  /** Metrics and health checks, over plain HTTP. */
  readonly metrics: Endpoint;
}

/** The listen addresses of all servers in a fleet. */
export interface FleetLayout {
  /** With one loopback address per cluster, all DNS servers use the same port, as on a real network. */
  readonly addressing: Addressing;
  readonly clusters: readonly ClusterPlace[];
  readonly parent: { readonly dns: Endpoint };
  /** A TCP endpoint that `meridian up` listens on as a lock, so that two fleets never choose the same addresses. */
  readonly claim: Endpoint;
}

/**
 * How a fleet's servers are separated: by addresses in `127.0.<network>.*`, or by ports on one address. In the latter
 * case, `offset` shifts the ports of the API servers and operators.
 */
export type Addressing =
  | { readonly kind: "own-addresses"; readonly network: number }
  | { readonly kind: "single-address"; readonly offset: number };

/** The options of `fleetLayout`. */
export interface LayoutOptions {
  readonly clusterCount: number;
  /** The port of every DNS server. In single-address mode it is the parent's, and the clusters use the next ones. */
  readonly dnsPort: number;
}

/** The distance between the ports of two single-address fleets. */
export const singleAddressStep = 30;
const singleAddress = "127.0.0.1";
const apiPort = 6443;
const operatorPort = 6444;
const metricsPort = 6445;

/** Computes the listen addresses of a fleet, deterministically. */
export function fleetLayout(addressing: Addressing, options: LayoutOptions): FleetLayout {
  const names = clusterNames.slice(0, options.clusterCount);
  if (addressing.kind === "own-addresses") {
    const address = (host: number): string => `127.0.${addressing.network}.${host}`;
    return {
      addressing,
      parent: { dns: { address: address(53), port: options.dnsPort } },
      claim: { address: address(254), port: apiPort },
      clusters: names.map((name, index) => ({
        name,
        geoTag: name,
        apiServer: { address: address(index + 1), port: apiPort },
        operator: { address: address(index + 1), port: operatorPort },
        dns: { address: address(index + 1), port: options.dnsPort },
        metrics: { address: address(index + 1), port: metricsPort },
      })),
    };
  }
  const at = (port: number): Endpoint => ({ address: singleAddress, port });
  const { offset } = addressing;
  return {
    addressing,
    parent: { dns: at(options.dnsPort) },
    claim: at(apiPort + offset + singleAddressStep - 1),
    clusters: names.map((name, index) => ({
      name,
      geoTag: name,
      apiServer: at(apiPort + offset + 2 * index),
      operator: at(operatorPort + offset + 2 * index),
      dns: at(options.dnsPort + 1 + index),
      metrics: at(apiPort + offset + 2 * clusterNames.length + index),
    })),
  };
}

/** The NS name of a cluster's DNS server, for which the parent zone has glue. */
export function nameServerName(geoTag: string): string {
  const { name: loadBalancedZone, parent: parentZone } = playgroundZone;
  return gslbNameServerName({ loadBalancedZone, parentZone }, geoTag, defaultNameServerPrefix);
}
