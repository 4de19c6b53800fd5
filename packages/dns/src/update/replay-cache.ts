import type { Clock } from "@meridian/runtime";
import { octetsKey } from "../message/octets.ts";
import type { RequestSignature } from "../server/dns-request.ts";
import type { TransferMemory, ZoneMemory } from "../transfer/transfer-memory.ts";

/** The outcome of a signed update: its MAC in base64, the expiry of its signature, and the response code. */
export type UpdateOutcome = readonly [mac: string, validUntilSeconds: number, rcode: number];

export const seenMax = 16_384;
const servFail = 2;
const rcodes = 16;
/** The memory of an outcome, including the garbage that V8 allows in proportion to it. */
const outcomeBytes = 160;
/** Each zone may have this many outcomes, however busy the others are. */
const guaranteedOutcomes = 16;
const sweepIntervalMs = 10_000;

/**
 * A replay cache for one zone. It remembers the response code of each signed update until the signature expires. A
 * duplicate gets the original response and changes nothing, whether it is a replay attack or a retransmission.
 */
export class ReplayCache {
  readonly #clock: Clock;
  readonly #pending = new Map<string, Promise<number>>();
  /** Keyed by MAC, oldest first. The value packs the expiry and the response code into an integer that needs no allocation. */
  readonly #seen = new Map<string, number>();
  readonly #epochSeconds: number;

  /** @param known outcomes restored from the journal, oldest first */
  constructor(clock: Clock, known: readonly UpdateOutcome[] = []) {
    this.#clock = clock;
    this.#epochSeconds = Math.floor(clock.now() / 1000);
    for (const [mac, validUntilSeconds, rcode] of known) this.#add(atob(mac), validUntilSeconds, rcode);
  }

  get size(): number {
    return this.#seen.size;
  }

  /** Returns the cached response code for this signature, or calls `apply`. SERVFAIL and exceptions are not cached. */
  once({ mac, validUntilSeconds }: RequestSignature, apply: () => Promise<number>): Promise<number> {
    const key = octetsKey(mac);
    const packed = this.#seen.get(key);
    if (packed !== undefined) return Promise.resolve(rcodeOf(packed));
    const pending = this.#pending.get(key);
    if (pending !== undefined) return pending;
    const outcome = apply();
    this.#pending.set(key, outcome);
    const settle = (rcode: number): void => {
      this.#pending.delete(key);
      if (rcode !== servFail) this.#add(key, validUntilSeconds, rcode);
    };
    outcome.then(settle, () => settle(servFail));
    return outcome;
  }

  /** Yields the unexpired outcomes, to be persisted across restarts. */
  *known(): Generator<UpdateOutcome> {
    const nowSeconds = this.#clock.now() / 1000;
    for (const [key, packed] of this.#seen)
      if (this.#expiryOf(packed) >= nowSeconds) yield [btoa(key), this.#expiryOf(packed), rcodeOf(packed)];
  }

  /** Evicts all expired entries. */
  sweep(): void {
    const nowSeconds = this.#clock.now() / 1000;
    this.#seen.forEach((packed, key) => this.#expiryOf(packed) < nowSeconds && this.#seen.delete(key));
  }

  /** First evicts the oldest entries, while they are expired or the cache is full. */
  #add(key: string, validUntilSeconds: number, rcode: number): void {
    const nowSeconds = this.#clock.now() / 1000;
    for (const [oldest, packed] of this.#seen) {
      if (this.#expiryOf(packed) >= nowSeconds && this.#seen.size < seenMax) break;
      this.#seen.delete(oldest);
    }
    this.#seen.set(key, (validUntilSeconds - this.#epochSeconds) * rcodes + rcode);
  }

  #expiryOf(packed: number): number {
    return this.#epochSeconds + Math.floor(packed / rcodes);
  }
}

/** Counts the replay caches of all zones against the zones' memory limit, except for the size of one full cache. */
export class ReplayMemory implements Disposable {
  readonly caches: Set<ReplayCache> = new Set();
  readonly #clock: Clock;
  readonly #account: ZoneMemory | undefined;
  #sweptMs = -Infinity;

  constructor(clock: Clock, memory: TransferMemory | undefined) {
    this.#clock = clock;
    this.#account = memory?.open(() => this.#countedBytes());
  }

  /**
   * Evicting an unexpired outcome early would allow a replay, so new updates must wait instead. A cache with
   * `seenMax` (16,384) outcomes needs no more memory, because `ReplayCache.#add` then evicts the oldest, even if unexpired.
   *
   * @throws DnsError `TooLarge` if the cache may not grow
   */
  checkGrowth({ size }: ReplayCache): void {
    const grows = size >= guaranteedOutcomes && size < seenMax;
    if (grows && this.#countedBytes() > 0) this.#account?.checkGrowth(outcomeBytes);
  }

  [Symbol.dispose](): void {
    this.#account?.[Symbol.dispose]();
  }

  /** Also sweeps, so that the outcomes of an idle zone do not keep memory from anything that asks for it. */
  #countedBytes(): number {
    let outcomes = -seenMax;
    for (const { size } of this.caches) outcomes += size;
    if (outcomes <= 0) return 0;
    if (this.#clock.monotonicMs() - this.#sweptMs < sweepIntervalMs) return outcomes * outcomeBytes;
    for (const cache of this.caches) cache.sweep();
    this.#sweptMs = this.#clock.monotonicMs();
    return this.#countedBytes();
  }
}

function rcodeOf(packed: number): number {
  return packed & (rcodes - 1);
}

export function outcomeOf({ mac, validUntilSeconds }: RequestSignature, rcode: number): UpdateOutcome {
  return [btoa(octetsKey(mac)), validUntilSeconds, rcode];
}
