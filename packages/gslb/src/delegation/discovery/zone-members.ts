import { EventEmitter } from "node:events";
import { canonicalName } from "../../names/dns-name.ts";
import { geoTagsOfNameServers, type ZonePair } from "../../names/zone-names.ts";

export interface ZoneMembersOptions {
  readonly geoTag: string;
  /** The configured peers, which are always members. */
  readonly peerGeoTags: readonly string[];
  readonly nameServerPrefix: string;
  /** Whether clusters other than the configured ones may join. */
  readonly areDynamic: boolean;
  /** How many peers a zone has memory for. Default: any number. */
  readonly peersThatFit?: (() => number) | undefined;
}

/** Limit on reported but unconfirmed geo tags, because forged NOTIFYs can name any number of them. */
const maxReported = 16;
/** A reported cluster is dropped after this many unsuccessful lookups. A real one announces itself again. */
const maxLookups = 3;
/** Reported clusters may join only while a zone has fewer peers than this. */
const maxPeers = 32;
/** Limit on members and delegated clusters together. Each costs lookups in every reconcile, and then a session. */
const maxDelegatedPeers = 128;

interface ZoneMembersEvents {
  /** A cluster has joined or left the zone. */
  change: [zone: string];
}

/**
 * Tracks the peers of each zone. In a static fleet these are the configured ones. In a dynamic fleet, candidates also
 * come from the parent's delegation, from peers' NS sets and from NOTIFYs. A candidate is a member for as long as its
 * name server has an address in the parent zone. A wildcard gives every name an address, so a candidate that is not in
 * the delegation must first answer for the zone itself.
 */
export class ZoneMembers extends EventEmitter<ZoneMembersEvents> {
  readonly #options: ZoneMembersOptions;
  readonly #found = new Map<string, ReadonlySet<string>>();
  /** The geo tags in the parent's delegation at the last lookup. */
  readonly #delegated = new Map<string, ReadonlySet<string>>();
  readonly #refusals = new Map<string, string>();
  /** The geo tags reported by peers or NOTIFYs, each with its number of unsuccessful lookups. */
  readonly #reported = new Map<string, Map<string, number>>();

  constructor(options: ZoneMembersOptions) {
    super();
    this.#options = options;
  }

  get areDynamic(): boolean {
    return this.#options.areDynamic;
  }

  /** The peers of a zone, sorted. */
  of(zone: string): readonly string[] {
    return [
      ...new Set([...this.#options.peerGeoTags, ...(this.#found.get(canonicalName(zone)) ?? [])]),
    ].sort();
  }

  /** The most peers that any zone has. */
  get peerCount(): number {
    return Math.max(
      this.#options.peerGeoTags.length,
      ...Array.from(this.#found.keys(), (zone) => this.of(zone).length),
    );
  }

  /** The geo tags of all zones' clusters, including this one, sorted. */
  get geoTags(): readonly string[] {
    const { geoTag, peerGeoTags } = this.#options;
    return [
      ...new Set([geoTag, ...peerGeoTags, ...[...this.#found.values()].flatMap((tags) => [...tags])]),
    ].sort();
  }

  /** The clusters to look up: members and candidates. */
  candidates(zone: string): readonly string[] {
    const key = canonicalName(zone);
    const maybe = [...(this.#delegated.get(key) ?? []), ...(this.#reported.get(key)?.keys() ?? [])];
    return [...new Set([...this.of(zone), ...maybe])].sort();
  }

  /** Whether a cluster is a member or is in the parent's delegation, as opposed to merely reported. */
  isConfirmed(zone: string, geoTag: string): boolean {
    return this.of(zone).includes(geoTag) || this.#delegated.get(canonicalName(zone))?.has(geoTag) === true;
  }

  remainingCapacity(zone: string): number {
    return Math.max(0, Math.min(maxPeers, this.#peersMax) - this.of(zone).length);
  }

  get #peersMax(): number {
    return Math.min(maxDelegatedPeers, this.#options.peersThatFit?.() ?? Infinity);
  }

  /** Sets the candidates from the parent's delegation. If they would exceed the limit, none is added, and members stay. */
  setDelegated(zone: ZonePair, nameServers: Iterable<string>): void {
    if (!this.areDynamic) return;
    const key = canonicalName(zone.loadBalancedZone);
    const tags = this.#tagsOf(zone, nameServers);
    const members = this.of(key);
    const count = new Set([...members, ...tags]).size;
    const limit = this.#peersMax;
    const fits = count <= Math.max(limit, members.length);
    const remedy =
      count > maxDelegatedPeers
        ? "remove unused name servers from the parent zone"
        : "raise the operator's memory limit, delete ZoneDelegations, or remove unused name servers from the parent zone";
    this.#delegated.set(key, new Set(fits ? tags : []));
    if (fits) this.#refusals.delete(key);
    else
      this.#refusals.set(
        key,
        `the delegation of ${key} would give it ${count} peers, and the limit is ${limit}; known peers are kept, and the delegation is not updated; ${remedy}`,
      );
  }

  /** Why the delegation's clusters were not added. It must not be written then, because that could remove their NS records. */
  refusal(zone: string): string | undefined {
    return this.#refusals.get(canonicalName(zone));
  }

  /**
   * Adds the name servers that a peer or a NOTIFY reported.
   *
   * @returns whether to start discovery at once: true if one is new, unless there are so many that they evict each
   *   other
   */
  addReported(zone: ZonePair, nameServers: Iterable<string>): boolean {
    if (!this.areDynamic) return false;
    const key = canonicalName(zone.loadBalancedZone);
    const known = new Set(this.candidates(key));
    const newTags = this.#tagsOf(zone, nameServers).filter((tag) => !known.has(tag));
    const reported = this.#reported.get(key) ?? new Map<string, number>();
    const fits = reported.size + newTags.length <= maxReported;
    for (const tag of newTags) {
      if (reported.size >= maxReported) reported.delete([...reported.keys()][0]!);
      reported.set(tag, 0);
    }
    if (newTags.length > 0) this.#reported.set(key, reported);
    return newTags.length > 0 && fits;
  }

  #tagsOf(zone: ZonePair, nameServers: Iterable<string>): readonly string[] {
    const { geoTag, peerGeoTags, nameServerPrefix } = this.#options;
    const configured = new Set([geoTag, ...peerGeoTags].map(canonicalName));
    // Unlike DNS, a provider can return a name of megabytes.
    const names = [...nameServers].filter(({ length }) => length <= 254);
    return geoTagsOfNameServers(zone, names, nameServerPrefix).filter((tag) => !configured.has(tag));
  }

  /** Sets the discovered members to these clusters, which have an address. Configured peers are unaffected. */
  confirm(zone: string, geoTags: Iterable<string>): void {
    if (!this.areDynamic) return;
    const key = canonicalName(zone);
    const before = this.of(key).join();
    const found = new Set(geoTags);
    this.#found.set(key, found);
    const reported = this.#reported.get(key) ?? new Map<string, number>();
    for (const [tag, lookups] of reported)
      if (found.has(tag) || lookups + 1 >= maxLookups) reported.delete(tag);
      else reported.set(tag, lookups + 1);
    if (this.of(key).join() !== before) this.emit("change", key);
  }

  forget(zone: string): void {
    const { peerCount } = this;
    for (const tags of [this.#found, this.#delegated, this.#refusals, this.#reported])
      tags.delete(canonicalName(zone));
    if (this.peerCount !== peerCount) this.emit("change", canonicalName(zone));
  }
}
