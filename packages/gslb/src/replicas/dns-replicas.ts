import { objectKey, type EndpointSlice } from "@meridian/kube";
import type { Endpoint } from "@meridian/runtime";
import type { ClusterCache } from "../cache/cluster-cache.ts";
import { isDnsService } from "../delegation/discovery/own-dns-addresses.ts";

/**
 * Where the replicas of a DNS server are, by the slices of its Service: the endpoints, at the ports for UDP, each once. Of a
 * cluster of two families the addresses of the first slice's family: a replica with both needs to be told once.
 *
 * Endpoints that are not ready count too. During a rollout, a starting replica has already queried its peers and a terminating
 * one still answers, so either would serve stale targets if it missed a NOTIFY.
 */
export function dnsReplicas(slices: readonly EndpointSlice[]): readonly Endpoint[] {
  const family = slices.find(({ addressType }) => addressType !== "FQDN")?.addressType;
  const found = new Map<string, Endpoint>();
  for (const { addressType, endpoints, ports } of slices) {
    if (addressType !== family) continue;
    for (const { port, protocol } of ports ?? []) {
      if (typeof port !== "number" || protocol !== "UDP") continue;
      for (const { addresses } of endpoints ?? []) {
        const [address] = addresses;
        if (address === undefined) continue;
        found.set(`${address} ${port}`, { address, port });
      }
    }
  }
  return [...found.values()];
}

/** The replicas behind the DNS Services in a namespace. */
export function dnsReplicasIn(
  cache: Pick<ClusterCache, "services" | "slicesOf">,
  namespace: string,
): readonly Endpoint[] {
  const services = cache.services.lister.list(namespace).filter(isDnsService);
  return dnsReplicas(services.flatMap(({ metadata }) => cache.slicesOf(objectKey(metadata))));
}
