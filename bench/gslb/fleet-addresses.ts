import type { Endpoint } from "@meridian/runtime";

/** Where a cluster's servers listen. */
export interface ClusterEndpoints {
  readonly apiServer: Endpoint;
  readonly operator: Endpoint;
  readonly dns: Endpoint;
}

export const benchZone = "cloud.example.com";
export const benchParentZone = "example.com";
/** The port of every DNS server in a fleet. Each server has its own loopback address. */
export const dnsPort = 10_053;

/** The TSIG key for zone transfers between the clusters of a fleet. */
export const fleetKeyText: string = `key "meridian-peers" { algorithm hmac-sha256; secret "${Buffer.alloc(32, "b").toString("base64")}"; };`;

/** The geo tags of a fleet's clusters; the first is the primary of every host. */
export const tagsOf = (clusterCount: number): readonly string[] =>
  Array.from({ length: clusterCount }, (_, index) => `c${index + 1}`);

/** Picks a random `127.a.b` prefix for a fleet, so that concurrent runs do not collide. */
export function freeNetwork(): string {
  const octet = (): number => 1 + Math.floor(Math.random() * 250);
  return `127.${octet()}.${octet()}`;
}

export function endpointsOf(network: string, tag: string): ClusterEndpoints {
  const address = `${network}.${tag.slice(1)}`;
  return {
    apiServer: { address, port: 10_443 },
    operator: { address, port: 10_444 },
    dns: { address, port: dnsPort },
  };
}

/** The parent zone's server. Only clusters that discover their peers through the parent zone query it. */
export const parentEndpoint = (network: string): { readonly address: string; readonly port: number } => ({
  address: `${network}.250`,
  port: dnsPort,
});

export const appName = (index: number): string => `app-${index}`;
export const hostName = (index: number): string => `${appName(index)}.${benchZone}`;
/** The load balancer address of all applications in a cluster. */
export const targetOf = (tag: string): string => `192.0.2.${tag.slice(1)}`;

/** The admin token of the API server in each cluster process. */
export const benchToken = "bench";
