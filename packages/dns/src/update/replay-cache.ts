import type { Clock } from "@meridian/runtime";
import { octetsKey } from "../message/octets.ts";
import type { RequestSignature } from "../server/dns-request.ts";

/** The outcome of a signed update: its MAC in base64, the expiry of its signature, and the response code. */
export type UpdateOutcome = readonly [mac: string, validUntilSeconds: number, rcode: number];

interface Seen {
  readonly validUntilSeconds: number;
  readonly outcome: Promise<number>;
  /** Set when `outcome` resolves. */
  rcode: number | undefined;
}

export const seenMax = 16_384;
const servFail = 2;

/**
 * A replay cache for one zone. It remembers the response code of each signed update until the signature expires. A
 * duplicate gets the original response and changes nothing, whether it is a replay attack or a retransmission.
 */
export class ReplayCache {
  readonly #clock: Clock;
  /** Keyed by MAC, oldest first. */
  readonly #seen = new Map<string, Seen>();

  /** @param known outcomes restored from the journal, oldest first */
  constructor(clock: Clock, known: readonly UpdateOutcome[] = []) {
    this.#clock = clock;
    for (const [mac, validUntilSeconds, rcode] of known) {
      this.#makeRoom();
      this.#seen.set(mac, { validUntilSeconds, outcome: Promise.resolve(rcode), rcode });
    }
  }

  /** Returns the cached response code for this signature, or calls `make`. SERVFAIL and exceptions are not cached. */
  once(signature: RequestSignature, apply: () => Promise<number>): Promise<number> {
    const key = macText(signature);
    const known = this.#seen.get(key);
    if (known !== undefined) return known.outcome;
    this.#makeRoom();
    const outcome = apply();
    const seen: Seen = { validUntilSeconds: signature.validUntilSeconds, outcome, rcode: undefined };
    this.#seen.set(key, seen);
    const forget = (): void => void this.#seen.delete(key);
    outcome.then((rcode) => (rcode === servFail ? forget() : (seen.rcode = rcode)), forget);
    return outcome;
  }

  /** Yields the unexpired outcomes, to be persisted across restarts. */
  *known(): Generator<UpdateOutcome> {
    const nowSeconds = this.#clock.now() / 1000;
    for (const [mac, { validUntilSeconds, rcode }] of this.#seen)
      if (rcode !== undefined && validUntilSeconds >= nowSeconds) yield [mac, validUntilSeconds, rcode];
  }

  /** Evicts expired entries, then the oldest if the cache is full. */
  #makeRoom(): void {
    const nowSeconds = this.#clock.now() / 1000;
    for (const [key, { validUntilSeconds }] of this.#seen) {
      if (validUntilSeconds >= nowSeconds && this.#seen.size < seenMax) return;
      this.#seen.delete(key);
    }
  }
}

export function outcomeOf(signature: RequestSignature, rcode: number): UpdateOutcome {
  return [macText(signature), signature.validUntilSeconds, rcode];
}

function macText({ mac }: RequestSignature): string {
  return btoa(octetsKey(mac));
}
