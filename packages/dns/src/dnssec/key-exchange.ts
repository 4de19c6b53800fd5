import type { Clock } from "@meridian/runtime";
import type { DnsClient } from "../client/dns-client.ts";
import { wallSeconds } from "../wall-seconds.ts";
import { scheduleTakeover, type RolloverDelays } from "./key-rollover.ts";
import { fetchPeerKeys, hasDs, isKeyPublished, type KeyQueryOptions } from "./peer-keys.ts";
import {
  dnskeyOf,
  keyState,
  keyTagOf,
  type ForeignKey,
  type SigningKey,
  type SigningKeys,
} from "./signing-key.ts";
import type { ZoneKeys } from "./zone-keys.ts";

/** Options for {@link KeyExchange}. */
export interface KeyExchangeOptions {
  readonly clock: Clock;
  readonly client: Pick<DnsClient, "query">;
  /** This cluster's keys. Every cluster must publish its own keys under `ownKeysLabel`. */
  readonly zoneKeys: ZoneKeys;
  readonly ownKeysLabel: string;
  /**
   * Returns the query options for each other cluster that serves the zone, keyed by any unique name. Give an empty
   * server list for a cluster whose address is unknown. Called in every round. The keys of a cluster that is no longer
   * listed are withdrawn.
   */
  readonly peers: () => ReadonlyMap<string, KeyQueryOptions>;
  /** Returns the options for querying the parent zone's servers for the DS RRset. Called in every round. */
  readonly parent: () => KeyQueryOptions;
  readonly delays: RolloverDelays;
  /**
   * Persists keys before they are used. Store the peers' keys too, or a restarted cluster would publish an incomplete
   * DNSKEY RRset. Store the key times as well, because a scheduled rollover must not be undone.
   */
  readonly persist: (keys: SigningKeys) => Promise<void>;
}

/** The result of one key exchange round. */
export interface KeyExchangeRound {
  /** The clusters whose keys could not be fetched, with the reason. Their last known keys stay published. */
  readonly unknown: ReadonlyMap<string, string>;
  /** Whether this cluster has an active key for each role. Do not add it to the delegation before then. */
  readonly active: boolean;
}

interface Sighting {
  publishedEverywhereAt?: number;
  dsAt?: number;
}

/**
 * Exchanges keys between the clusters that serve one zone (RFC 8901 model 2). It activates this cluster's new keys once
 * all peers publish them and the parent has their DS records. Run one round at a time, at any interval; observations
 * are kept between rounds. Peers find each other's keys at `ownKeysLabel`.
 *
 * A joining cluster must publish its key and wait as in a rollover before it is added to the delegation.
 */
export class KeyExchange {
  readonly #options: KeyExchangeOptions;
  readonly #known = new Map<string, readonly ForeignKey[]>();
  readonly #sightings = new Map<number, Sighting>();
  /** Peer keys from before the first round. They stay published until every peer's keys have been fetched. */
  readonly #initial: readonly ForeignKey[];

  constructor(options: KeyExchangeOptions) {
    this.#options = options;
    this.#initial = options.zoneKeys.keys.foreign;
  }

  /**
   * Queries all peers once and updates the zone's keys. Rejects only if `persist` rejects, and then changes nothing. If
   * the zone's keys are replaced or removed during the round, that change wins and the next round starts from it.
   */
  async round(): Promise<KeyExchangeRound> {
    const unknown = await this.#queryPeers();
    const { zoneKeys } = this.#options;
    const before = zoneKeys.keys;
    const now = this.#now;
    let keys: SigningKeys = {
      own: withoutRemoved(before.own, now),
      foreign: this.#foreign(before.own, unknown),
    };
    for (const key of keys.own) {
      if (keyState(key, now) !== "published" || key.times.activate !== undefined) continue;
      keys = this.#scheduleActivation(keys, key, await this.#observe(key));
    }
    if (zoneKeys.keys === before && !isSame(keys, before)) {
      await this.#options.persist(keys);
      if (zoneKeys.keys === before) zoneKeys.set(keys);
    }
    return { unknown, active: isComplete(zoneKeys.keys.own, now) };
  }

  get #now(): number {
    return wallSeconds(this.#options.clock);
  }

  async #queryPeers(): Promise<Map<string, string>> {
    const { client, zoneKeys, ownKeysLabel, peers } = this.#options;
    const subject = { zone: zoneKeys.origin, ownKeysLabel };
    const questions = peers();
    const unknown = new Map<string, string>();
    for (const peer of [...this.#known.keys()]) if (!questions.has(peer)) this.#known.delete(peer);
    await Promise.all(
      [...questions].map(async ([peer, question]) => {
        const found = await fetchPeerKeys(client, subject, question);
        if (found.state === "known") this.#known.set(peer, found.keys);
        else unknown.set(peer, found.reason);
      }),
    );
    return unknown;
  }

  /** Returns the peers' keys, without duplicates and without keys that this cluster also holds. */
  #foreign(own: readonly SigningKey[], unknown: ReadonlyMap<string, string>): readonly ForeignKey[] {
    const hasUnseenPeer = [...unknown.keys()].some((peer) => !this.#known.has(peer));
    const fetched = [...this.#known.values()].flat();
    const all = [...(hasUnseenPeer ? this.#initial : []), ...fetched]; // for duplicate keys, the last entry wins
    const foreign = new Map(all.map((key) => [key.dnskey.join(), key]));
    for (const key of own) foreign.delete(dnskeyOf(key).join());
    return [...foreign.values()].sort((left, right) => Buffer.compare(left.dnskey, right.dnskey));
  }

  /** Checks where a pending key is published. If any peer does not publish it, the waiting period restarts. */
  async #observe(key: SigningKey): Promise<Sighting> {
    const { client, zoneKeys, peers, parent } = this.#options;
    const tag = keyTagOf(dnskeyOf(key));
    const sighting = this.#sightings.get(tag) ?? {};
    this.#sightings.set(tag, sighting);
    const subject = { zone: zoneKeys.origin, key };
    const published = await Promise.all(
      [...peers().values()].map((question) => isKeyPublished(client, subject, question)),
    );
    if (published.includes(false)) delete sighting.publishedEverywhereAt;
    else if (!published.includes(undefined)) sighting.publishedEverywhereAt ??= this.#now;
    if (!key.secureEntryPoint) return sighting;
    const ds = await hasDs(client, subject, parent());
    if (ds === true) sighting.dsAt ??= this.#now;
    else if (ds === false) delete sighting.dsAt;
    return sighting;
  }

  #scheduleActivation(
    keys: SigningKeys,
    key: SigningKey,
    { publishedEverywhereAt, dsAt }: Sighting,
  ): SigningKeys {
    if (publishedEverywhereAt === undefined) return keys;
    const sightings = { publishedEverywhereAt, dsAt };
    const { delays } = this.#options;
    return scheduleTakeover(keys, keyTagOf(dnskeyOf(key)), { now: this.#now, sightings, delays });
  }
}

/** Drops removed keys, unless no key is active: the zone then still needs an expired key to stay signed. */
function withoutRemoved(own: readonly SigningKey[], now: number): readonly SigningKey[] {
  const isActive = own.some((key) => keyState(key, now) === "active");
  return isActive ? own.filter((key) => keyState(key, now) !== "removed") : own;
}

/** Whether there is an active SEP key and, if the zone has ZSKs, an active ZSK. */
function isComplete(own: readonly SigningKey[], now: number): boolean {
  const active = own.filter((key) => keyState(key, now) === "active");
  const hasZoneKeys = own.some((key) => !key.secureEntryPoint);
  return (
    active.some((key) => key.secureEntryPoint) &&
    (!hasZoneKeys || active.some((key) => !key.secureEntryPoint))
  );
}

function isSame(left: SigningKeys, right: SigningKeys): boolean {
  const ownText = ({ own }: SigningKeys): string =>
    JSON.stringify(own.map((key) => [dnskeyOf(key).join(), key.times]));
  const foreignText = ({ foreign }: SigningKeys): string =>
    JSON.stringify(foreign.map(({ dnskey, wantsDs }) => [dnskey.join(), wantsDs]));
  return ownText(left) === ownText(right) && foreignText(left) === foreignText(right);
}
