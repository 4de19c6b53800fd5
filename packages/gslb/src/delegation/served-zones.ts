import { EventEmitter } from "node:events";
import { deepEqual } from "@meridian/kube";
import type { OperatorConfig } from "../config/operator-config.ts";
import { canonicalName } from "../names/dns-name.ts";
import { geoTagsOfNameServers, nameServerName, type ZonePair } from "../names/zone-names.ts";
import type { Peers } from "../peers/peers.ts";
import type { ServedZone } from "../publish/zone-publisher.ts";
import type { DnsServerEntry, ZoneDelegationSpec } from "../resources/zone-delegation.ts";
import { groupBy } from "../text/group-by.ts";
import { samePair } from "./delegated-zones-annotation.ts";
import type { ZoneMembers } from "./discovery/zone-members.ts";

export interface ServedZonesOptions {
  readonly peers: Pick<Peers, "addZone" | "removeZone" | "setPeers">;
  readonly members: ZoneMembers;
  readonly config: Pick<OperatorConfig, "geoTag" | "nameServerPrefix">;
}

interface Served {
  readonly spec: ZoneDelegationSpec;
  /** Zones that the object named earlier. They are served until their delegation is withdrawn. */
  readonly leaving: readonly ZonePair[];
}

interface ServedZonesEvents {
  /** A zone was added, or its settings may have changed. */
  serve: [zone: ServedZone];
  remove: [zone: string];
  /** A zone's NS set may have changed. */
  nameServers: [zone: string, names: readonly string[]];
  /** The set of zones has changed. Emitted after the `serve` and `remove` events. */
  change: [];
}

/** The zones that are served, by the name of their ZoneDelegation. */
export class ServedZones extends EventEmitter<ServedZonesEvents> {
  readonly #options: ServedZonesOptions;
  readonly #byName = new Map<string, Served>();
  /** By canonical zone name. */
  readonly #byZone = new Map<string, { readonly holder: string; readonly pair: ZonePair }>();
  /** These two are computed on demand, and again after a change. */
  #zones: readonly string[] | undefined;
  #byNameServer: ReadonlyMap<string, readonly ZonePair[]> | undefined;
  #batch: { isChanged: boolean } | undefined;

  constructor(options: ServedZonesOptions) {
    super();
    this.#options = options;
  }

  /** All served zones as spelled in their objects, including those being withdrawn. */
  get zones(): readonly string[] {
    return (this.#zones ??= [...this.#byName.values()]
      .flatMap(pairsOf)
      .map(({ loadBalancedZone }) => loadBalancedZone));
  }

  has(name: string): boolean {
    return this.#byName.has(name);
  }

  /** The name of the ZoneDelegation that owns a zone. */
  holder(loadBalancedZone: string): string | undefined {
    return this.#byZone.get(canonicalName(loadBalancedZone))?.holder;
  }

  /**
   * Whether another zone has the same name server name, as `a.b.example.com` and `a-b.example.com` do. That is harmless
   * as long as withdrawing one zone does not remove the shared glue records.
   */
  isNameServerShared(pair: ZonePair): boolean {
    const { geoTag, nameServerPrefix } = this.#options.config;
    const nameOf = (zone: ZonePair): string => canonicalName(nameServerName(zone, geoTag, nameServerPrefix));
    this.#byNameServer ??= new Map(
      groupBy(
        Array.from(this.#byName.values(), ({ spec }) => spec),
        nameOf,
      ).map((group) => [nameOf(group[0]), group]),
    );
    return this.#byNameServer.get(nameOf(pair))?.some((other) => !samePair(other, pair)) === true;
  }

  /** Serves an object's zones. @returns whether the set of zones changed */
  set(
    name: string,
    spec: ZoneDelegationSpec,
    of: { readonly leaving: readonly ZonePair[]; readonly entries: readonly DnsServerEntry[] },
  ): boolean {
    const before = this.#byName.get(name);
    const isKept = before !== undefined && samePair(before.spec, spec);
    const leaving = of.leaving.filter(
      ({ loadBalancedZone: zone }) =>
        canonicalName(zone) !== canonicalName(spec.loadBalancedZone) &&
        [undefined, name].includes(this.holder(zone)),
    );
    this.#store(name, { spec, leaving });
    const pairs = before === undefined ? [] : pairsOf(before);
    const gone = pairs.filter(
      (pair) => !leaving.some((each) => samePair(each, pair)) && !samePair(pair, spec),
    );
    for (const pair of gone) this.#stop(pair);
    const negativeTtlSeconds = spec.dnsZoneNegTTL;
    for (const pair of leaving) this.#serve(pair, negativeTtlSeconds, []);
    this.#serve(spec, negativeTtlSeconds, isKept ? [] : of.entries);
    const isNew = !isKept || gone.length > 0;
    if (isNew) this.#onChange();
    return isNew;
  }

  /** Stops serving an object's zones. @returns whether it had any */
  remove(name: string): boolean {
    const served = this.#byName.get(name);
    if (served === undefined) return false;
    this.#store(name, undefined);
    for (const pair of pairsOf(served)) this.#stop(pair);
    this.#onChange();
    return true;
  }

  /** Emits `change` only once for all of `work`, because each of its listeners goes through all zones. */
  batch(work: () => void): void {
    const batch = (this.#batch = { isChanged: false });
    try {
      work();
    } finally {
      this.#batch = undefined;
      if (batch.isChanged) this.emit("change");
    }
  }

  #onChange(): void {
    if (this.#batch === undefined) this.emit("change");
    else this.#batch.isChanged = true;
  }

  #store(name: string, served: Served | undefined): void {
    const before = this.#byName.get(name);
    if (deepEqual(before, served)) return;
    for (const pair of before ? pairsOf(before) : [])
      this.#byZone.delete(canonicalName(pair.loadBalancedZone));
    // The first pair of a zone counts.
    for (const pair of served ? pairsOf(served).toReversed() : [])
      this.#byZone.set(canonicalName(pair.loadBalancedZone), { holder: name, pair });
    if (served === undefined) this.#byName.delete(name);
    else this.#byName.set(name, served);
    this.#zones = undefined;
    this.#byNameServer = undefined;
  }

  /** Updates a zone's peer sessions and NS set from its members, `without` the geo tags that withdraw or are drained. */
  setMembers(loadBalancedZone: string, without: readonly string[] = []): void {
    const { peers, members, config } = this.#options;
    const pair = this.pair(loadBalancedZone);
    if (pair === undefined) return;
    const tags = members.of(loadBalancedZone);
    peers.setPeers(loadBalancedZone, tags);
    const listed = [config.geoTag, ...tags].filter((tag) => !without.includes(tag)).sort();
    const names = (listed.length > 0 ? listed : [config.geoTag]).map((tag) =>
      nameServerName(pair, tag, config.nameServerPrefix),
    );
    this.emit("nameServers", loadBalancedZone, names);
  }

  #serve(pair: ZonePair, negativeTtlSeconds: number, entries: readonly DnsServerEntry[]): void {
    const { peers, members, config } = this.#options;
    const { loadBalancedZone, parentZone } = pair;
    // After a restart, the clusters in the status remain members until a lookup shows otherwise.
    if (entries.length > 0)
      members.confirm(
        loadBalancedZone,
        geoTagsOfNameServers(
          pair,
          entries.map(({ name }) => name),
          config.nameServerPrefix,
        ).filter((tag) => tag !== canonicalName(config.geoTag)),
      );
    this.emit("serve", { loadBalancedZone, parentZone, negativeTtlSeconds });
    peers.addZone(pair, members.of(loadBalancedZone));
  }

  #stop({ loadBalancedZone }: ZonePair): void {
    this.emit("remove", loadBalancedZone);
    this.#options.peers.removeZone(loadBalancedZone);
    this.#options.members.forget(loadBalancedZone);
  }

  pair(loadBalancedZone: string): ZonePair | undefined {
    return this.#byZone.get(canonicalName(loadBalancedZone))?.pair;
  }
}

function pairsOf({ spec, leaving }: Served): readonly ZonePair[] {
  return [spec, ...leaving];
}
