import type { SharedAuthority, SharedZone } from "../server/shared-authority.ts";

/** What a worker needs to follow the authority. Sending all zones for each new one would take quadratic time and memory. */
export interface ShareChange {
  /** The shared state, with only new or replaced zones. */
  readonly shared: SharedAuthority;
  readonly removedOrigins: readonly string[];
}

export function shareChange(before: readonly SharedZone[], shared: SharedAuthority): ShareChange {
  const generations = new Map(before.map(({ origin, generation }) => [origin, generation]));
  const zones = shared.zones.filter(({ origin, generation }) => {
    const isKnown = generations.get(origin) === generation;
    generations.delete(origin);
    return !isKnown;
  });
  return { shared: { ...shared, zones }, removedOrigins: [...generations.keys()] };
}

/** A worker's version of the authority's shared state. */
export class FollowedShare {
  readonly #zones: Map<string, SharedZone>;
  #latest: SharedAuthority | undefined;

  constructor({ zones }: SharedAuthority) {
    this.#zones = new Map(zones.map((zone) => [zone.origin, zone]));
  }

  apply({ shared, removedOrigins }: ShareChange): void {
    for (const origin of removedOrigins) this.#zones.delete(origin);
    for (const zone of shared.zones) this.#zones.set(zone.origin, zone);
    this.#latest = shared;
  }

  /** The whole state, if it has changed since the last call. */
  take(): SharedAuthority | undefined {
    const latest = this.#latest;
    this.#latest = undefined;
    return latest && { ...latest, zones: [...this.#zones.values()] };
  }
}
