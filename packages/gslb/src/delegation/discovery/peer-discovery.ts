import type { Endpoint } from "@meridian/runtime";
import type { OperatorConfig } from "../../config/operator-config.ts";
import type { ZoneFacts } from "../../decide/conditions/zone-conditions.ts";
import { geoTagsOfNameServers, type ZonePair } from "../../names/zone-names.ts";
import type { Peers } from "../../peers/peers.ts";
import type { DnsServerEntry } from "../../resources/zone-delegation.ts";
import { geoTagsWithAddress, type FoundFleet } from "../delegated-zone.ts";
import { addressesOf, dnsServerEntries, type ServerLookup } from "./dns-server-entries.ts";
import type { FleetLookup, PeerReport } from "./fleet-lookup.ts";
import type { OwnAddresses } from "./own-dns-addresses.ts";
import type { ZoneMembers } from "./zone-members.ts";

export interface PeerDiscoveryOptions {
  readonly config: Pick<OperatorConfig, "geoTag" | "nameServerPrefix">;
  readonly members: ZoneMembers;
  readonly fleet: FleetLookup;
  readonly peers: Pick<Peers, "setServers" | "sessions">;
  readonly ownAddresses: () => OwnAddresses;
  /** Whether a peer's glue may be missing although it is still a member. It then keeps its last known addresses. */
  readonly mayLackGlue?: (zone: string, geoTag: string) => boolean;
  /** Announces this cluster to a peer's servers. */
  readonly announce: (zone: ZonePair, servers: readonly Endpoint[]) => void;
}

export interface PeerReports extends Required<
  Pick<ZoneFacts, "unknown" | "unreachable" | "failedTransfers" | "oversized" | "relayed">
> {
  /** A peer listed a previously unknown cluster. */
  readonly hasNewPeers: boolean;
  /** Every peer that lists clusters lists this one. */
  readonly isListedByAll: boolean;
  readonly responses: readonly PeerReport[];
}

/** Discovers a zone's clusters and passes their addresses to the peer sessions. */
export class PeerDiscovery {
  readonly #options: PeerDiscoveryOptions;

  constructor(options: PeerDiscoveryOptions) {
    this.#options = options;
  }

  /** Points the peer sessions at previously discovered addresses, without any lookup. */
  resume(zone: ZonePair, entries: readonly DnsServerEntry[]): void {
    const { fleet, members, peers } = this.#options;
    for (const geoTag of members.of(zone.loadBalancedZone)) {
      const servers = fleet.servers(zone, geoTag, entries);
      if (servers.length > 0) peers.setServers(zone.loadBalancedZone, geoTag, servers);
    }
  }

  /** Looks up all clusters. A cluster whose lookup fails keeps its entries from `before`. */
  async find(zone: ZonePair, before: readonly DnsServerEntry[], signal: AbortSignal): Promise<FoundFleet> {
    const { fleet, members, peers, config, ownAddresses, mayLackGlue } = this.#options;
    const own = ownAddresses();
    const lookups = new Map(await this.#admit(zone, await fleet.peers(zone, signal), signal));
    for (const [geoTag, lookup] of lookups)
      if (
        "addresses" in lookup &&
        lookup.addresses.length === 0 &&
        mayLackGlue?.(zone.loadBalancedZone, geoTag) === true
      )
        lookups.set(geoTag, { name: lookup.name, failed: true });
    const name = fleet.nameServer(zone, config.geoTag);
    const ownLookup: ServerLookup = own.problem === undefined ? { name, ...own } : { name, failed: true };
    const entries = dnsServerEntries([ownLookup, ...lookups.values()], before);
    const present = geoTagsWithAddress(zone, config.nameServerPrefix, { entries, lookups });
    members.confirm(zone.loadBalancedZone, present);
    for (const geoTag of members.of(zone.loadBalancedZone))
      peers.setServers(zone.loadBalancedZone, geoTag, fleet.servers(zone, geoTag, entries));
    return { own, lookups, entries };
  }

  /** Drops unconfirmed candidates that do not answer for the zone themselves or would exceed the member limit. */
  async #admit(
    zone: ZonePair,
    lookups: ReadonlyMap<string, ServerLookup>,
    signal: AbortSignal,
  ): Promise<ReadonlyMap<string, ServerLookup>> {
    const { fleet, members } = this.#options;
    const unconfirmed = new Map(
      [...lookups].filter(([tag]) => !members.isConfirmed(zone.loadBalancedZone, tag)),
    );
    const answering = await fleet.authoritativeClusters(zone, unconfirmed, signal);
    const joining = answering.slice(0, members.remainingCapacity(zone.loadBalancedZone));
    return new Map([...lookups].filter(([tag]) => !unconfirmed.has(tag) || joining.includes(tag)));
  }

  /** Queries the peers for the zone's NS set, and announces this cluster to those that do not list it. */
  async queryPeers(
    zone: ZonePair,
    entries: readonly DnsServerEntry[],
    signal: AbortSignal,
  ): Promise<PeerReports> {
    const { fleet, members, peers, announce } = this.#options;
    const reports = await fleet.queryNameServers(zone, entries, signal);
    const unaware = reports.filter((report) => !this.#isKnownTo(report, zone));
    for (const { geoTag } of unaware) announce(zone, fleet.servers(zone, geoTag, entries));
    const hasNewPeers = members.addReported(
      zone,
      reports.flatMap(({ nameServers }) => nameServers),
    );
    const names = members.of(zone.loadBalancedZone).map((tag) => fleet.nameServer(zone, tag));
    return {
      unknown: names.filter((name) => addressesOf(name, entries).length === 0),
      unreachable: reports.filter(({ isReachable }) => !isReachable).map(({ geoTag }) => geoTag),
      failedTransfers: peers
        .sessions(zone.loadBalancedZone)
        .flatMap(({ geoTag, transferFailure, isOversized }) =>
          transferFailure === undefined || isOversized ? [] : `${geoTag} (${transferFailure})`,
        ),
      oversized: peers
        .sessions(zone.loadBalancedZone)
        .flatMap(({ geoTag, transferFailure, isOversized }) =>
          isOversized ? `${geoTag} (${transferFailure})` : [],
        ),
      relayed: peers
        .sessions(zone.loadBalancedZone)
        .flatMap(({ geoTag, contact: { via } }) => (via === undefined ? [] : { geoTag, via })),
      hasNewPeers,
      isListedByAll: unaware.length === 0,
      responses: reports,
    };
  }

  /** Whether a peer lists this cluster. True for k8gb, which lists only `ns1.dns.<zone>` and needs no announcement. */
  #isKnownTo({ nameServers }: PeerReport, zone: ZonePair): boolean {
    const { members, fleet, config } = this.#options;
    const listed = geoTagsOfNameServers(zone, nameServers, config.nameServerPrefix);
    if (!members.areDynamic || listed.length === 0) return true;
    return nameServers.includes(fleet.nameServer(zone, config.geoTag).toLowerCase());
  }
}
