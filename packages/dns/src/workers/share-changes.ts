import type { SharedAuthority, SharedZone } from "../server/shared-authority.ts";

/** What a worker needs to follow the authority. Sending all zones for each new one would take quadratic time and memory. */
export interface ShareChange {
  /** The shared state, with only new or replaced zones. */
  readonly shared: SharedAuthority;
  readonly removedOrigins: readonly string[];
  /** The memory of the zones and the geo data that it replaces or removes. */
  readonly releasedBytes: number;
}

/** The zones that the workers have been sent. */
export class SentZones {
  readonly #zones: Map<string, SharedZone>;
  #geo: SharedAuthority["geo"];

  constructor({ zones, geo }: SharedAuthority) {
    this.#zones = new Map(zones.map((zone) => [zone.origin, zone]));
    this.#geo = geo;
  }

  /** @param only the one origin that `shared` covers, if it does not cover all */
  update(shared: SharedAuthority, only?: string): ShareChange {
    const removed = new Set(only === undefined ? this.#zones.keys() : [only]);
    for (const { origin } of shared.zones) removed.delete(origin);
    const zones = shared.zones.filter(
      ({ origin, generation }) => this.#zones.get(origin)?.generation !== generation,
    );
    let releasedBytes = shared.geo === this.#geo ? 0 : (this.#geo?.trie.byteLength ?? 0);
    this.#geo = shared.geo;
    for (const origin of [...removed, ...zones.map((zone) => zone.origin)])
      releasedBytes += this.#zones.get(origin)?.memory.byteLength ?? 0;
    for (const origin of removed) this.#zones.delete(origin);
    for (const zone of zones) this.#zones.set(zone.origin, zone);
    return { shared: { ...shared, zones }, removedOrigins: [...removed], releasedBytes };
  }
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
