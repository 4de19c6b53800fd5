import { objectKey, type EndpointSlice, type Service } from "@meridian/kube";
import type { Endpoint } from "@meridian/runtime";
import type { ClusterCache } from "../cache/cluster-cache.ts";
import { isDnsService } from "../delegation/discovery/own-dns-addresses.ts";

export interface DnsReplica {
  readonly server: Endpoint;
  readonly pod: string | undefined;
  readonly node: string | undefined;
  readonly isReady: boolean;
  readonly isTerminating: boolean;
}

/** The label of the DNS Service with the number of replicas that it should have. */
const replicasLabel = "meridian/replicas";

/**
 * The distinct UDP endpoints in the EndpointSlices of the DNS Service. In a dual-stack cluster only the first slice's
 * address family is used, so that each replica is notified once.
 *
 * Endpoints that are not ready count too. During a rollout, a starting replica has already queried its peers and a
 * terminating one still answers, so either would serve stale targets if it missed a NOTIFY.
 */
export function dnsReplicas(slices: readonly EndpointSlice[]): readonly DnsReplica[] {
  const family = slices.find(({ addressType }) => addressType !== "FQDN")?.addressType;
  const found = new Map<string, DnsReplica>();
  for (const { addressType, endpoints, ports } of slices) {
    if (addressType !== family) continue;
    for (const { port, protocol } of ports ?? []) {
      if (typeof port !== "number" || protocol !== "UDP") continue;
      for (const { addresses, conditions, nodeName: node, targetRef } of endpoints ?? []) {
        const [address] = addresses;
        if (address === undefined) continue;
        found.set(`${address} ${port}`, {
          server: { address, port },
          pod: targetRef?.name,
          node,
          isReady: conditions?.ready !== false,
          isTerminating: conditions?.terminating === true,
        });
      }
    }
  }
  return [...found.values()];
}

export function dnsReplicasIn(
  cache: Pick<ClusterCache, "services" | "slicesOf">,
  namespace: string,
): readonly DnsReplica[] {
  const services = cache.services.lister.list(namespace).filter(isDnsService);
  return dnsReplicas(services.flatMap(({ metadata }) => cache.slicesOf(objectKey(metadata))));
}

/** The replicas that may run in other Pods, ready or not. A single endpoint without a Pod name is taken for this replica. */
export function otherReplicas(
  replicas: readonly DnsReplica[],
  ownPod: string | undefined,
): readonly Endpoint[] {
  const others = replicas.filter(({ pod }) => (pod === undefined ? replicas.length > 1 : pod !== ownPod));
  return others.map(({ server }) => server);
}

/** The ready replicas in other Pods. Empty unless an endpoint names this Pod, because any of them could then be this one. */
export function readySiblings(
  replicas: readonly DnsReplica[],
  ownPod: string | undefined,
): readonly Endpoint[] {
  if (ownPod === undefined || !replicas.some(({ pod }) => pod === ownPod)) return [];
  const siblings = replicas.filter(
    ({ pod, isReady, isTerminating }) => pod !== ownPod && isReady && !isTerminating,
  );
  return siblings.map(({ server }) => server);
}

export function dnsServiceIn(cache: Pick<ClusterCache, "services">, namespace: string): Service | undefined {
  return cache.services.lister.list(namespace).find(isDnsService);
}

export function expectedReplicasIn(
  cache: Pick<ClusterCache, "services">,
  namespace: string,
): number | undefined {
  const text = dnsServiceIn(cache, namespace)?.metadata.labels?.[replicasLabel];
  return /^\d{1,4}$/.test(text ?? "") ? Number(text) : undefined;
}
