import type { DnsClient } from "@meridian/dns";
import { formatEndpoint } from "@meridian/runtime";
import { budgetReadings } from "../budget/budget-readings.ts";
import type { BudgetReading, OverBudgetObject } from "../resources/budget-reading.ts";
import { addressesOf } from "../delegation/discovery/dns-server-entries.ts";
import type { NameServerTracker } from "../delegation/name-server-tracker.ts";
import { refusedDrains } from "../fleet/local-drains.ts";
import { canonicalName } from "../names/dns-name.ts";
import { nameServerName } from "../names/zone-names.ts";
import type { PeerSession } from "../peers/peer-session.ts";
import { omitUndefined } from "../resources/omit-undefined.ts";
import type { ClusterState, PeerLinkState, ZoneState } from "../state/cluster-state.ts";
import { isNoResponse } from "../text/stored-messages.ts";
import type { OperatorOptions } from "./options.ts";
import type { Sources } from "./sources.ts";

export type DescribedOptions = Pick<
  OperatorOptions,
  "config" | "dnsClient" | "version" | "missingPermissions" | "renewsLease"
>;

/** The published name of each `PeerContact.mode`. */
const modes = { copy: "transfer", questions: "polling", nothing: undefined } as const;
const overBudgetObjectsMax = 20;
const ignoredGslbsMax = 500;
const refusedKindRanks: Readonly<Record<string, number>> = {
  Zone: 0,
  Addresses: 0,
  Peer: 2,
  DNSEndpoint: 2,
  Gslb: 3,
  ZoneDelegation: 4,
};

/**
 * Collects this cluster's state from memory.
 *
 * @param before the published state. It supplies what is not known yet, so that a restart changes nothing.
 */
export function describeCluster(
  { config, dnsClient, version, missingPermissions, renewsLease = false }: DescribedOptions,
  {
    cache,
    budget,
    zoneBudget,
    networkBudgets,
    servedZones,
    peers,
    fleet,
    differences,
    nameServers,
  }: Pick<
    Sources,
    "cache" | "budget" | "zoneBudget" | "networkBudgets" | "servedZones" | "peers" | "fleet" | "differences"
  > & {
    readonly nameServers: NameServerTracker;
  },
  before: ClusterState | undefined,
): ClusterState {
  const { geoTag, nameServerPrefix } = config;
  const hasPeerKey = peers.key !== undefined;
  const zones = [...new Set(servedZones.zones.map(canonicalName))].sort().map((zone): ZoneState => {
    const pair = servedZones.pair(zone)!;
    const nameServer = canonicalName(nameServerName(pair, geoTag, nameServerPrefix));
    const entries = cache.zones.lister.get(servedZones.holder(zone) ?? "")?.status?.dnsServers ?? [];
    const known = before?.zones.find((each) => each.zone === zone);
    const links = peers.sessions(zone).map((session) => {
      const link = known?.peers.find((each) => each.geoTag === session.geoTag);
      const flapping = fleet.of(zone).flapping.includes(session.geoTag);
      return describeLink(session, { dnsClient, hasPeerKey, flapping, before: link });
    });
    return {
      zone,
      parentZone: canonicalName(pair.parentZone),
      nameServer,
      addresses: addressesOf(nameServer, entries),
      peers: links.sort((a, b) => (a.geoTag < b.geoTag ? -1 : 1)),
      drains: fleet.of(zone).drains,
      differences: differences.zones.get(zone)?.summary ?? known?.differences ?? [],
      ...omitUndefined({ delegation: nameServers.describe(zone) ?? known?.delegation }),
    };
  });
  const readings = budgetReadings({ cache, budget, zoneBudget, networkBudgets });
  const overBudget = overBudgetObjects(readings);
  const refusedGslbs = readings.get("records")?.refused.filter(({ kind }) => kind === "Gslb").length ?? 0;
  const ignored = cache.budget?.ignoredGslbs() ?? [];
  const overBudgetGslbs = refusedGslbs + ignored.length;
  const ignoredGslbs = ignored
    .flatMap(({ key, hasHosts }) => (hasHosts ? key : []))
    .sort()
    .slice(0, ignoredGslbsMax);
  const refused = refusedDrains(fleet.local);
  return {
    geoTag,
    ...omitUndefined({ version }),
    renewsLease: renewsLease || config.leaderElection,
    hasPeerKey,
    requiresAuthentication: config.peerProof === "required",
    missingPermissions: missingPermissions?.() ?? [],
    zones,
    ...(overBudget.length > 0 && { overBudget }),
    ...(overBudgetGslbs > 0 && { overBudgetGslbs }),
    ...(ignoredGslbs.length > 0 && { ignoredGslbs }),
    ...(refused.length > 0 && { refusedDrains: refused }),
  };
}

/** Refused Gslbs and ZoneDelegations come last, because their conditions report them too. Ignored ones get no condition. */
export function overBudgetObjects(readings: ReadonlyMap<string, BudgetReading>): readonly OverBudgetObject[] {
  const rank = ({ kind, limit, hasStaticRecords = false }: OverBudgetObject): number => {
    if (limit === "cache" && (kind === "Gslb" || hasStaticRecords)) return 0;
    return limit === "cache" || limit === "map" ? 1 : refusedKindRanks[kind]!;
  };
  return [...readings.values()]
    .flatMap(({ refused }) => refused)
    .sort((a, b) => rank(a) - rank(b) || (a.message < b.message ? -1 : 1))
    .slice(0, overBudgetObjectsMax)
    .map(({ kind, namespace, name, limit, message, hasStaticRecords }) => ({
      kind,
      namespace,
      name,
      limit,
      message,
      ...omitUndefined({ hasStaticRecords }),
    }));
}

function describeLink(
  session: PeerSession,
  facts: {
    readonly dnsClient: Pick<DnsClient, "clockOffsetSeconds">;
    readonly hasPeerKey: boolean;
    readonly flapping: boolean;
    readonly before: PeerLinkState | undefined;
  },
): PeerLinkState {
  const { dnsClient, hasPeerKey, flapping, before } = facts;
  const { geoTag, servers, link, contact, transferFailure } = session;
  if (link.reachability === "unknown" && before !== undefined) return before;
  // A peer that is being uninstalled loses its key before it stops.
  const hasStopped = before?.authentication === "BADKEY" && session.link.reachability === "unreachable";
  const last = hasStopped ? undefined : before?.authentication;
  const authentication = hasPeerKey ? (session.authentication ?? last) : undefined;
  const described = {
    geoTag,
    servers: servers.map(formatEndpoint),
    flapping,
    authentication: authentication ?? "unknown",
    ...link,
  };
  if (link.reachability === "unreachable") {
    // Heartbeats and queries describe a timeout in different words. The published reason is kept, to avoid a write.
    const hasSameServers = before?.servers.join() === described.servers.join();
    return hasSameServers && isNoResponse(before.reason) && isNoResponse(link.reason)
      ? { ...described, reason: before.reason }
      : described;
  }
  const mode = modes[contact.mode] ?? before?.mode;
  const clockSkewSeconds = servers
    .map((server) => 60 * Math.round(dnsClient.clockOffsetSeconds(server) / 60))
    .find((skew) => skew !== 0);
  const oversized = session.isOversized || undefined;
  return {
    ...described,
    ...omitUndefined({ via: contact.via, mode, clockSkewSeconds, transferFailure, oversized }),
  };
}
