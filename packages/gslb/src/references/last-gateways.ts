/* Reads `status.gateways`, which stands in for a Gateway or a route that cannot be read. */

import type { LoadBalancerIngress } from "@meridian/kube";
import { familyOf } from "../names/address-family.ts";
import type { Gslb, GslbGateway } from "../resources/gslb.ts";
import { addressesMax, gatewaysMax, proxiesMax } from "../resources/status-limits.ts";
import type { RecordedReads } from "./reference-source.ts";

function lastGateway({ status }: Gslb, name: string): GslbGateway | undefined {
  return status?.gateways?.slice(0, gatewaysMax).find((gateway) => gateway.name === name);
}

/** The hosts that a Gateway accepted when it was last read, or may have accepted if the status lists no Gateways. */
export function lastAcceptedHosts(gslb: Gslb, name: string, { cost }: RecordedReads): readonly string[] {
  const { servers = [], gateways } = gslb.status ?? {};
  const last = lastGateway(gslb, name);
  cost.spend(8 * (last?.hosts ?? servers).length, "combinations of hosts and Gateways");
  if (gateways === undefined) return assumedHosts(gslb, name);
  if (last === undefined) return [];
  return last.hosts ?? servers.flatMap(({ host }) => host || []);
}

/** The hosts that had backends, unless the status may describe an earlier reference, such as an Ingress. */
function assumedHosts({ metadata, status }: Gslb, name: string): readonly string[] {
  const { servers = [], serviceHealth = {}, proxies = [], observedGeneration } = status ?? {};
  const isSpecEdited = observedGeneration !== undefined && observedGeneration !== metadata.generation;
  const wasInUse = proxies.slice(0, proxiesMax).some(({ gateway }) => gateway === name);
  if (isSpecEdited && !wasInUse) return [];
  return servers.flatMap(({ host, services = [] }) =>
    host && (services.length > 0 || serviceHealth[host] === "Healthy") ? host : [],
  );
}

export function lastGatewayAddresses(gslb: Gslb, name: string): readonly LoadBalancerIngress[] | undefined {
  return lastGateway(gslb, name)
    ?.addresses?.slice(0, addressesMax)
    .map((each) => (familyOf(each) === undefined ? { hostname: each } : { ip: each }));
}
