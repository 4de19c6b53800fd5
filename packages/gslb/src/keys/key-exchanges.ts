import { KeyExchange, type DnsClient, type RolloverDelays, type TsigKey, type ZoneKeys } from "@meridian/dns";
import type { Endpoint, Runtime } from "@meridian/runtime";
import { peerKey } from "./peer-key.ts";
import type { KnownKeysStore } from "./known-keys-store.ts";
import { keyTtlSeconds, ownKeysLabel, type SignedZones } from "./signed-zones.ts";

export interface KeyExchangesOptions {
  readonly dnsClient: Pick<DnsClient, "query">;
  readonly signed: Pick<SignedZones, "signed" | "given">;
  readonly keyStore: Pick<KnownKeysStore, "store">;
  /** The DNS servers of a zone's peers, by geo tag. The list is empty while a peer's address is unknown. */
  readonly peers: (zone: string) => ReadonlyMap<string, readonly Endpoint[]>;
  /** The servers to query for the DS records in the parent zones. */
  readonly edgeServers: () => readonly Endpoint[];
  readonly deadlineMs: number;
  readonly periodMs: number;
  /** Whether the key state may be older than the stored one, which a round would overwrite. */
  readonly isSuspended?: () => boolean;
}

/** The maximum TTL assumed for a zone's records and for its DS records. A rollover waits for both. */
const daySeconds = 86_400;

/**
 * Runs the multi-signer key exchange (RFC 8901 model 2) for every signed zone, so that any cluster's answers validate
 * against any other's DNSKEY set. A pre-published key starts to sign once all clusters publish it.
 *
 * Peers are queried only with the TSIG key `meridian-peers`, because an attacker who could forge a peer's response
 * could sign for the zone.
 */
export class KeyExchanges {
  readonly #runtime: Pick<Runtime, "clock" | "log">;
  readonly #options: KeyExchangesOptions;
  readonly #delays: RolloverDelays;
  readonly #exchanges = new WeakMap<ZoneKeys, KeyExchange>();
  #key: TsigKey | undefined;

  constructor(runtime: Pick<Runtime, "clock" | "log">, options: KeyExchangesOptions) {
    this.#runtime = runtime;
    this.#options = options;
    this.#delays = {
      dnskeyTtl: keyTtlSeconds,
      recordTtlMax: daySeconds,
      dsTtl: daySeconds,
      propagation: Math.ceil((2 * options.periodMs) / 1000),
    };
  }

  setKeys(keys: readonly TsigKey[]): void {
    this.#key = peerKey(keys);
  }

  async run(signal: AbortSignal): Promise<void> {
    while (!signal.aborted) {
      await this.round(signal);
      await this.#runtime.clock.sleep(this.#options.periodMs, signal).catch(() => {});
    }
  }

  /**
   * Queries every peer of every signed zone once. This must happen before the cluster starts to answer. Otherwise
   * resolvers would cache a DNSKEY set without a peer's keys, and treat that peer's answers as bogus for its TTL.
   */
  async round(signal: AbortSignal): Promise<void> {
    if (this.#options.isSuspended?.() === true) return;
    await Promise.all(
      [...this.#options.signed.signed].map(([zone, zoneKeys]) => this.#exchange(zone, zoneKeys, signal)),
    );
  }

  async #exchange(zone: string, zoneKeys: ZoneKeys, signal: AbortSignal): Promise<void> {
    if (this.#key === undefined && this.#options.peers(zone).size > 0) return;
    const exchange = this.#exchanges.get(zoneKeys) ?? this.#open(zone, zoneKeys, signal);
    this.#exchanges.set(zoneKeys, exchange);
    try {
      const { unknown } = await exchange.round();
      for (const [geoTag, reason] of unknown)
        this.#runtime.log.debug("failed to fetch a peer's DNSSEC keys", { zone, geoTag, reason });
    } catch (error) {
      if (!signal.aborted)
        this.#runtime.log.warn("failed to persist a zone's DNSSEC key state; retrying", { zone, error });
    }
  }

  #open(zone: string, zoneKeys: ZoneKeys, signal: AbortSignal): KeyExchange {
    const { dnsClient, signed, keyStore, peers, edgeServers, deadlineMs } = this.#options;
    return new KeyExchange({
      clock: this.#runtime.clock,
      client: dnsClient,
      zoneKeys,
      ownKeysLabel,
      delays: this.#delays,
      peers: () => {
        const key = this.#key;
        const query = (servers: readonly Endpoint[]) => ({ servers, deadlineMs, signal, key });
        return new Map([...peers(zone)].map(([geoTag, servers]) => [geoTag, query(servers)]));
      },
      parent: () => ({ servers: edgeServers(), deadlineMs, signal, recursionDesired: true }),
      persist: (keys) => keyStore.store(zone, keys, { given: signed.given(zone), signal }),
    });
  }
}
