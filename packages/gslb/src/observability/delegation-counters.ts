import type { Logger } from "@meridian/runtime";
import type { DelegationProvider } from "../delegation/providers/delegation-provider.ts";
import { canonicalName } from "../names/dns-name.ts";

export interface DelegationCounts {
  readonly zone: string;
  readonly provider: string;
  /** Reconciles that confirmed or updated the delegation, that failed, and that withdrew it. */
  ensured: number;
  failed: number;
  withdrawn: number;
}

/** Counts and logs what a provider does, by zone. */
export class DelegationCounters {
  readonly #log: Logger;
  readonly #counts = new Map<string, DelegationCounts>();

  constructor(log: Logger) {
    this.#log = log;
  }

  /** Returns the counters of these zones, compared by canonical name, and deletes those of all other zones. */
  of(zones: readonly string[]): Iterable<DelegationCounts> {
    const kept = new Set(zones.map(canonicalName));
    for (const zone of this.#counts.keys()) if (!kept.has(canonicalName(zone))) this.#counts.delete(zone);
    return this.#counts.values();
  }

  /** Wraps a provider so that its calls are counted and logged. */
  over(provider: DelegationProvider): DelegationProvider {
    const { name } = provider;
    const counted = async <T>(zone: string, signal: AbortSignal, call: () => Promise<T>): Promise<T> => {
      try {
        return await call();
      } catch (error) {
        // An aborted call, as at shutdown, is not a failure.
        if (!signal.aborted) this.#of(zone, name).failed += 1;
        throw error;
      }
    };
    return {
      name,
      ensure: (zone, signal) =>
        counted(zone.loadBalancedZone, signal, async () => {
          this.#log.debug("Calling DNS provider", { provider: name, zone: zone.loadBalancedZone });
          const outcome = await provider.ensure(zone, signal);
          this.#of(zone.loadBalancedZone, name).ensured += 1;
          return outcome;
        }),
      withdraw: (zone, signal) =>
        counted(zone.loadBalancedZone, signal, async () => {
          const outcome = await provider.withdraw(zone, signal);
          const done = zone.isLast ? "Removing delegated zone from edge DNS" : "Removing Glue A";
          this.#log.info(done, { zone: zone.loadBalancedZone, outcome });
          if (outcome === "withdrawn") this.#of(zone.loadBalancedZone, name).withdrawn += 1;
          return outcome;
        }),
      ...(provider.members && { members: provider.members.bind(provider) }),
    };
  }

  #of(zone: string, provider: string): DelegationCounts {
    const found = this.#counts.get(zone);
    if (found !== undefined) return found;
    const counts = { zone, provider, ensured: 0, failed: 0, withdrawn: 0 };
    this.#counts.set(zone, counts);
    return counts;
  }
}
