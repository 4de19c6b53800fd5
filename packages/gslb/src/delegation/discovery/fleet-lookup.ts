import type { DnsClient, Verdict } from "@meridian/dns";
import type { Endpoint, Logger } from "@meridian/runtime";
import type { OperatorConfig } from "../../config/operator-config.ts";
import { canonicalName } from "../../names/dns-name.ts";
import { nameServerName, type ZonePair } from "../../names/zone-names.ts";
import { peerServers } from "../../peers/peer-servers.ts";
import { lookUpAddresses } from "../../references/addresses/address-cache.ts";
import { knownAddresses } from "../../references/addresses/exposed-addresses.ts";
import type { DnsServerEntry } from "../../resources/zone-delegation.ts";
import { ChildAbort } from "../../tasks/child-abort.ts";
import type { DelegationProvider } from "../providers/delegation-provider.ts";
import { addressesOf, dnsServerEntries, firstAddresses, type ServerLookup } from "./dns-server-entries.ts";
import { lookUpDelegation, type ParentDelegation } from "./parent-delegation.ts";
import type { ZoneMembers } from "./zone-members.ts";

export interface FleetLookupOptions {
  readonly dnsClient: Pick<DnsClient, "query">;
  readonly config: Pick<
    OperatorConfig,
    "geoTag" | "peers" | "nameServerPrefix" | "peerDeadlineMs" | "edgeDnsServers"
  >;
  readonly edgeServers: () => readonly Endpoint[];
  readonly members: ZoneMembers;
  readonly provider: DelegationProvider | undefined;
  readonly log?: Pick<Logger, "warn">;
}

/** The addresses of all peers of a zone. Each costs sockets and an entry in the ZoneDelegation's status. */
const zoneAddressesMax = 512;
const peerAddressesMin = 2;

export interface PeerReport {
  readonly geoTag: string;
  readonly isReachable: boolean;
  /** The zone's NS set according to the peer; empty if it did not answer. */
  readonly nameServers: readonly string[];
}

/** DNS lookups for a zone's clusters: their names in the parent zone, their addresses, and their NS sets. */
export class FleetLookup {
  readonly #options: FleetLookupOptions;
  /** The zones whose peers had too many addresses at the last lookup. */
  readonly #truncatedZones = new Set<string>();

  constructor(options: FleetLookupOptions) {
    this.#options = options;
  }

  nameServer(zone: ZonePair, geoTag: string): string {
    return nameServerName(zone, geoTag, this.#options.config.nameServerPrefix);
  }

  delegation(zone: ZonePair, signal: AbortSignal): Promise<ParentDelegation> {
    const { dnsClient, edgeServers, config } = this.#options;
    const deadlineMs = config.peerDeadlineMs;
    return lookUpDelegation(zone, { dnsClient, edgeServers: edgeServers(), deadlineMs, signal });
  }

  /**
   * Looks up the addresses of all members and candidates. In a dynamic fleet, candidates are first read from the
   * parent's delegation, whose glue is the fallback for names that the edge servers do not resolve.
   */
  async peers(zone: ZonePair, signal: AbortSignal): Promise<ReadonlyMap<string, ServerLookup>> {
    const { members } = this.#options;
    const glue = members.areDynamic ? await this.#discover(zone, signal) : undefined;
    const tags = members.candidates(zone.loadBalancedZone);
    using abort = new ChildAbort(signal);
    const found = await Promise.all(tags.map((tag) => this.#peer(zone, tag, abort.signal)));
    const lookups = new Map(
      tags.map((tag, index) => {
        const lookup = found[index]!;
        const addresses = glue?.get(canonicalName(lookup.name)) ?? [];
        const isFound = "addresses" in lookup && lookup.addresses.length > 0;
        return [tag, isFound || addresses.length === 0 ? lookup : { name: lookup.name, addresses }];
      }),
    );
    this.#limitAddresses(canonicalName(zone.loadBalancedZone), lookups);
    return lookups;
  }

  #limitAddresses(zone: string, lookups: Map<string, ServerLookup>): void {
    const { config, log } = this.#options;
    const limit = Math.max(peerAddressesMin, Math.floor(zoneAddressesMax / lookups.size));
    const truncated: string[] = [];
    for (const [geoTag, lookup] of lookups) {
      if ("failed" in lookup || lookup.addresses.length <= limit || config.peers.has(geoTag)) continue;
      lookups.set(geoTag, { ...lookup, addresses: firstAddresses(lookup.addresses, limit) });
      truncated.push(lookup.name);
    }
    if (truncated.length === 0) return void this.#truncatedZones.delete(zone);
    if (!this.#truncatedZones.has(zone))
      log?.warn(
        "a peer's name server has too many addresses, and only the first are used; remove some from the parent zone",
        { zone, nameServer: truncated[0], peers: truncated.length, limit },
      );
    this.#truncatedZones.add(zone);
  }

  /** Queries all peers for the zone's NS set in parallel, so that unreachable ones cost a single timeout. */
  async queryNameServers(
    zone: ZonePair,
    entries: readonly DnsServerEntry[],
    signal: AbortSignal,
  ): Promise<readonly PeerReport[]> {
    const targets = this.#options.members
      .of(zone.loadBalancedZone)
      .map((geoTag) => ({ geoTag, servers: this.servers(zone, geoTag, entries) }))
      .filter(({ servers }) => servers.length > 0);
    using abort = new ChildAbort(signal);
    return await Promise.all(
      targets.map(async ({ geoTag, servers }) => {
        const verdict = await this.#queryApex(zone, { type: "NS", servers }, abort.signal);
        const isReachable = verdict.state === "answered";
        const records = isReachable && verdict.outcome === "data" ? verdict.records : [];
        const nameServers = records
          .filter(({ type }) => type === "NS")
          .map(({ data }) => canonicalName(data));
        return { geoTag, isReachable, nameServers };
      }),
    );
  }

  /**
   * The geo tags of the clusters whose server is authoritative for the zone and lists itself in the NS set or, as a
   * drained one does, in the SOA record. The second test is needed because a wildcard in the parent may lead to another
   * cluster's server, which is authoritative too.
   */
  async authoritativeClusters(
    zone: ZonePair,
    lookups: ReadonlyMap<string, ServerLookup>,
    signal: AbortSignal,
  ): Promise<readonly string[]> {
    const entries = dnsServerEntries([...lookups.values()], []);
    using abort = new ChildAbort(signal);
    const found = await Promise.all(
      [...lookups].map(async ([geoTag, { name }]) => {
        const servers = this.servers(zone, geoTag, entries);
        if (servers.length === 0) return [];
        const namesItself = async (type: "NS" | "SOA"): Promise<boolean | undefined> => {
          const verdict = await this.#queryApex(zone, { type, servers }, abort.signal);
          if (verdict.state !== "answered" || !verdict.authoritative) return undefined;
          return verdict.records.some(
            (record) =>
              record.type === type &&
              canonicalName(record.name) === canonicalName(zone.loadBalancedZone) &&
              canonicalName(record.data.split(" ")[0]!) === canonicalName(name),
          );
        };
        const isListed = await namesItself("NS");
        const listsItself = isListed === true || (isListed === false && (await namesItself("SOA")) === true);
        return listsItself ? [geoTag] : [];
      }),
    );
    return found.flat();
  }

  /** A peer's endpoints: the configured ones if there are any, otherwise the addresses of its name server. */
  servers(zone: ZonePair, geoTag: string, entries: readonly DnsServerEntry[]): readonly Endpoint[] {
    const { config } = this.#options;
    return (
      config.peers.get(geoTag) ??
      peerServers(
        addressesOf(this.nameServer(zone, geoTag), entries),
        config.edgeDnsServers.map(({ port }) => port),
      )
    );
  }

  #queryApex(
    zone: ZonePair,
    query: { readonly type: "NS" | "SOA"; readonly servers: readonly Endpoint[] },
    signal: AbortSignal,
  ): Promise<Verdict> {
    const { dnsClient, config } = this.#options;
    const name = canonicalName(zone.loadBalancedZone);
    return dnsClient.query({ name, ...query, deadlineMs: config.peerDeadlineMs, signal });
  }

  async #discover(zone: ZonePair, signal: AbortSignal): Promise<ReadonlyMap<string, readonly string[]>> {
    const { members, provider } = this.#options;
    const [delegation, fromProvider] = await Promise.all([
      this.delegation(zone, signal),
      // Ignore a provider failure. DNS or a peer may supply the names, and the next reconcile tries again.
      provider?.members === undefined ? [] : provider.members(zone, signal).catch(() => undefined),
    ]);
    signal.throwIfAborted();
    const isKnown = delegation.state === "known";
    const isRead = fromProvider !== undefined && (isKnown || fromProvider.length > 0);
    // A failed read must not lift a refusal.
    if (isRead || members.refusal(zone.loadBalancedZone) === undefined)
      members.setDelegated(zone, [...(fromProvider ?? []), ...(isKnown ? delegation.nameServers : [])]);
    if (!isKnown) return new Map();
    return new Map([...delegation.glue].map(([name, { A, AAAA }]) => [name, [...A, ...AAAA]]));
  }

  async #peer(zone: ZonePair, geoTag: string, signal: AbortSignal): Promise<ServerLookup> {
    const { config, dnsClient, edgeServers } = this.#options;
    const name = this.nameServer(zone, geoTag);
    const configured = config.peers.get(geoTag);
    if (configured !== undefined)
      return { name, addresses: [...new Set(configured.map(({ address }) => address))] };
    const found = await lookUpAddresses(name, {
      dnsClient,
      servers: edgeServers(),
      deadlineMs: config.peerDeadlineMs,
      signal,
    });
    return found.state === "known" ? { name, ...knownAddresses(found) } : { name, failed: true };
  }
}
