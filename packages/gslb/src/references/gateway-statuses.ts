import { canonicalName } from "../names/dns-name.ts";
import type { Gslb, GslbGateway } from "../resources/gslb.ts";
import { gatewayAddressCharsMax, gatewaysMax } from "../resources/status-limits.ts";
import type { ResolvedReference } from "./resolve-reference.ts";

/** The cache budget credits a Gslb by its hosts, so the status may repeat each only a few times. */
const listingsPerHostMax = 4;

/**
 * The next value of `status.gateways`. `undefined` if there are no Gateways, or it would be too large.
 *
 * @param listsAddresses false if the Gslb does not use its Gateways' addresses
 */
export function gatewayStatuses(
  gslb: Gslb,
  { outcome, reads, objectAddresses }: ResolvedReference,
  { listsAddresses }: { readonly listsAddresses: boolean },
): readonly GslbGateway[] | undefined {
  if (outcome.kind !== "resolved") {
    const last = gslb.status?.gateways?.slice(0, gatewaysMax);
    // A deleted route's Gateways may change unseen. With an empty list, none is assumed to accept the hosts when it returns.
    return last !== undefined && outcome.kind === "failed" && outcome.gone ? [] : last;
  }
  const { gatewayHosts, servers } = outcome;
  if (gatewayHosts === undefined || gatewayHosts.size > gatewaysMax) return undefined;
  const current = new Set(servers.map(({ host }) => canonicalName(host)));
  const gateways = Array.from(gatewayHosts, ([name, accepted]): GslbGateway => {
    const served = accepted.filter((host) => current.has(canonicalName(host)));
    // A host that has left the route is kept for an ignored Gateway, because it may return. One that the budget refuses is not.
    const hosts = outcome.overBudgetHosts === undefined ? accepted : served;
    return hosts.length === current.size && served.length === current.size ? { name } : { name, hosts };
  });
  const listings = gateways.reduce((sum, { hosts = [] }) => sum + hosts.length, 0);
  if (listings > listingsPerHostMax * Math.max(current.size, gatewaysMax)) return undefined;
  if (!listsAddresses) return gateways;
  const withAddresses = (): readonly GslbGateway[] => {
    const listed: GslbGateway[] = [];
    let chars = 0;
    for (const gateway of gateways) {
      const { entries, isUnknown } = objectAddresses([gateway.name]);
      const addresses = entries.flatMap(({ ip, hostname }) => [ip || [], hostname || []].flat());
      for (const address of addresses) chars += address.length;
      if (chars > gatewayAddressCharsMax) return gateways;
      listed.push(isUnknown ? gateway : { ...gateway, addresses });
    }
    return listed;
  };
  return reads.cost.inOneStep(withAddresses, () => gateways);
}
