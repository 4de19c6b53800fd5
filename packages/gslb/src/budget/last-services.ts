import { objectKey } from "@meridian/kube";
import type { ServiceRef } from "../decide/gslb-snapshot.ts";
import { canonicalName } from "../names/dns-name.ts";
import type { GslbServer, GslbStatus } from "../resources/gslb.ts";
import { hostServicesMax } from "../resources/status-limits.ts";

/**
 * Removes the Services that a status does not list yet. Everything else that the reference reports about a host stays, so that
 * it still follows its proxy.
 */
export function withLastServices<S extends GslbServer>(
  servers: readonly S[],
  status: GslbStatus | undefined,
): readonly S[] {
  const listed = listedServices(status);
  return servers.map((server) => {
    const [current, last] = [server.services ?? [], listed(server)];
    // A status lists no Services during an outage of the Gateway. Without any, the host could never recover.
    return {
      ...server,
      services: keptServices(current, last.length > 0 ? last : permitted(current).slice(0, 1)),
    };
  });
}

/** Whether a host would keep only its first Service, because its Gateway is down or has just recovered. */
export function hasRecoveringHost(servers: readonly GslbServer[], status: GslbStatus | undefined): boolean {
  const listed = listedServices(status);
  return servers.some((server) => listed(server).length === 0 && permitted(server.services ?? []).length > 1);
}

function permitted(services: readonly ServiceRef[]): readonly ServiceRef[] {
  return services.filter(({ isRefused = false }) => !isRefused);
}

function listedServices(status: GslbStatus | undefined): (server: GslbServer) => readonly ServiceRef[] {
  const byHost = new Map(status?.servers?.map(({ host = "", services }) => [canonicalName(host), services]));
  return ({ host = "" }) => byHost.get(canonicalName(host)) ?? [];
}

/** If all of a host's Services were replaced, the former ones are all that fits. */
function keptServices(current: readonly ServiceRef[], last: readonly ServiceRef[]): readonly ServiceRef[] {
  // Comparing the names first saves building a key for each of up to 100,000 new backends.
  const [names, keys] = [new Set(last.map(({ name }) => name)), new Set(last.map(objectKey))];
  const kept = current.filter((service) => names.has(service.name) && keys.has(objectKey(service)));
  if (kept.length === 0 && last.length > 0) return last.slice(0, hostServicesMax);
  // A status never lists refused Services. One is enough to fail a health policy that needs all of them.
  const refused = current.find(({ isRefused }) => isRefused === true);
  return refused === undefined || kept.includes(refused) ? kept : [...kept, refused];
}
