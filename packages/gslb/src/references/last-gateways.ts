/* Reads `status.gateways`, which stands in for a Gateway or a route that cannot be read. */

import type { LoadBalancerIngress } from "@meridian/kube";
import { familyOf } from "../names/address-family.ts";
import type { Gslb, GslbGateway } from "../resources/gslb.ts";
import { addressesMax, gatewaysMax } from "../resources/status-limits.ts";
import type { RecordedReads } from "./reference-source.ts";

function lastGateway({ status }: Gslb, name: string): GslbGateway | undefined {
  return status?.gateways?.slice(0, gatewaysMax).find((gateway) => gateway.name === name);
}

/** The hosts that a Gateway accepted when it was last read. If the status lists no Gateways, those that had backends. */
export function lastAcceptedHosts(gslb: Gslb, name: string, { cost }: RecordedReads): readonly string[] {
  const { servers = [], serviceHealth = {}, gateways } = gslb.status ?? {};
  const last = lastGateway(gslb, name);
  cost.spend(8 * (last?.hosts ?? servers).length, "combinations of hosts and Gateways");
  if (gateways !== undefined && last === undefined) return [];
  if (last?.hosts !== undefined) return last.hosts;
  return servers.flatMap(({ host, services = [] }) =>
    host && (last !== undefined || services.length > 0 || serviceHealth[host] === "Healthy") ? host : [],
  );
}

export function lastGatewayAddresses(gslb: Gslb, name: string): readonly LoadBalancerIngress[] | undefined {
  return lastGateway(gslb, name)
    ?.addresses?.slice(0, addressesMax)
    .map((each) => (familyOf(each) === undefined ? { hostname: each } : { ip: each }));
}
