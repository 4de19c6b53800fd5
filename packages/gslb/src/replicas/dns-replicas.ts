import { objectKey, type EndpointSlice } from "@meridian/kube";
import type { Endpoint } from "@meridian/runtime";
import type { ClusterCache } from "../cache/cluster-cache.ts";
import { isDnsService } from "../delegation/discovery/own-dns-addresses.ts";

/**
 * The distinct UDP endpoints in the EndpointSlices of the DNS Service. In a dual-stack cluster only the first slice's
 * address family is used, so that each replica is notified once.
 *
 * Endpoints that are not ready count too. During a rollout, a starting replica has already queried its peers and a
 * terminating one still answers, so either would serve stale targets if it missed a NOTIFY.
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

export function dnsReplicasIn(
  cache: Pick<ClusterCache, "services" | "slicesOf">,
  namespace: string,
): readonly Endpoint[] {
  const services = cache.services.lister.list(namespace).filter(isDnsService);
  return dnsReplicas(services.flatMap(({ metadata }) => cache.slicesOf(objectKey(metadata))));
}
