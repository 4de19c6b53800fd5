import { canonicalName } from "../names/dns-name.ts";
import { statusHosts } from "../names/status-hosts.ts";
import type { GslbGateway, GslbStatus } from "../resources/gslb.ts";
import { truncatedList } from "../text/phrases.ts";

/**
 * What to write instead of a status that is too large, largest first. All have its conditions.
 *
 * @param stored the status that the API server has. Its hosts stay listed, because they count as served after a restart.
 */
export function* smallerStatuses(status: GslbStatus, stored: GslbStatus | undefined): Generator<GslbStatus> {
  const records = Object.entries(status.healthyRecords);
  // Without any address, `meridian status` would report the hosts as unanswered.
  const shortened = records.map(([host, addresses]) => [host, addresses.slice(0, 1)] as const);
  if (records.some(([, addresses]) => addresses.length > 1))
    yield { ...status, healthyRecords: Object.fromEntries(shortened) };

  const storedHosts = statusHosts(stored);
  const isListed = (host = ""): boolean => storedHosts.has(canonicalName(host));
  const servers = (status.servers ?? []).filter(({ host }) => isListed(host));
  const withListedHosts = (gateway: GslbGateway): GslbGateway =>
    gateway.hosts === undefined
      ? gateway
      : { ...gateway, hosts: gateway.hosts.filter((host) => isListed(host)) };
  yield {
    ...status,
    servers,
    // This makes room for longer conditions if the stored status is close to the limit.
    hosts: truncatedList(servers.map(({ host = "" }) => host)),
    ...(status.gateways && { gateways: status.gateways.map(withListedHosts) }),
    healthyRecords: Object.fromEntries(shortened.filter(([host]) => isListed(host))),
    serviceHealth: Object.fromEntries(
      Object.entries(status.serviceHealth).filter(([host]) => isListed(host)),
    ),
  };
}
