import type { Clock } from "@meridian/runtime";
import type { ZonePair } from "../names/zone-names.ts";
import { pairKey } from "./delegated-zones-annotation.ts";
import type { FleetLookup } from "./discovery/fleet-lookup.ts";
import type { ParentDelegation } from "./discovery/parent-delegation.ts";
import type { DelegatedZone, DelegationProvider } from "./providers/delegation-provider.ts";

export type WithdrawalStep =
  | { readonly state: "done" }
  /** Retry after `afterMs`, and keep serving the zone until then. */
  | { readonly state: "waiting"; readonly afterMs: number; readonly message: string };

/** How often to poll the provider or the parent zone. */
const pollMs = 2000;
/** Limit on each of the two waits, for the parent zone and for resolver caches, so that a deletion always completes. */
const maxWaitMs = 600_000;
/** How long to assume that an unreachable parent still delegates. external-dns syncs once a minute by default. */
const maxUnreachableMs = 120_000;
/** Limit on the wait for a drained peer to restore its NS record, because that peer may be down. */
const maxHandoverMs = 120_000;

interface Progress {
  readonly startedMs: number;
  /** When the parent last answered; initially `startedMs`. */
  readonly lastAnswerMs: number;
  readonly seenTtlMs: number;
  /** When resolver caches will have expired. Absent while the parent may still delegate. */
  readonly expiresMs?: number;
}

/**
 * Removes this cluster from a delegation so that no resolver is sent to a server that has stopped answering. The
 * provider removes the records, the parent is polled until they are gone, and their TTL is waited out. Only then may
 * the zone stop being served.
 *
 * Progress is kept in memory. After a restart the withdrawal starts over, which repeats only the TTL wait.
 */
export class ZoneWithdrawal {
  readonly #clock: Pick<Clock, "monotonicMs">;
  readonly #provider: DelegationProvider;
  readonly #fleet: Pick<FleetLookup, "delegation">;
  readonly #progress = new Map<string, Progress>();
  /** When each wait for a drained peer started. */
  readonly #handovers = new Map<string, number>();

  constructor(
    clock: Pick<Clock, "monotonicMs">,
    options: { readonly provider: DelegationProvider; readonly fleet: Pick<FleetLookup, "delegation"> },
  ) {
    this.#clock = clock;
    this.#provider = options.provider;
    this.#fleet = options.fleet;
  }

  /** Advances the withdrawal as far as is possible now. */
  async step(zone: DelegatedZone, signal: AbortSignal): Promise<WithdrawalStep> {
    const key = pairKey(zone);
    this.#expireOld();
    if (await this.#awaitsDrainedPeer(zone, signal))
      return {
        state: "waiting",
        afterMs: pollMs,
        message: `waiting for a drained cluster to restore its NS record, because ${zone.ownNameServer} is the only name server in ${zone.parentZone}`,
      };
    if ((await this.#provider.withdraw(zone, signal)) === "waiting")
      return {
        state: "waiting",
        afterMs: pollMs,
        message: `waiting for ${this.#provider.name} to remove ${zone.ownNameServer} from ${zone.parentZone}`,
      };
    const now = this.#clock.monotonicMs();
    const before = this.#progress.get(key) ?? { startedMs: now, lastAnswerMs: now, seenTtlMs: 0 };
    let untilMs = before.expiresMs;
    if (untilMs === undefined) {
      const seen = await this.#fleet.delegation(zone, signal);
      const progress =
        seen.state === "failed"
          ? before
          : { ...before, lastAnswerMs: now, seenTtlMs: Math.max(before.seenTtlMs, seen.ttlSeconds * 1000) };
      const message = stillDelegatesMessage(zone, seen, now - progress.lastAnswerMs);
      if (message !== undefined && now - progress.startedMs < maxWaitMs) {
        this.#progress.set(key, progress);
        return { state: "waiting", afterMs: pollMs, message };
      }
      untilMs = now + Math.min(maxWaitMs, Math.max(zone.ttlSeconds * 1000, progress.seenTtlMs));
      this.#progress.set(key, { ...progress, expiresMs: untilMs });
    }
    if (untilMs > now)
      return {
        state: "waiting",
        afterMs: untilMs - now,
        message: `serving ${zone.loadBalancedZone} until the delegation expires from resolver caches`,
      };
    return { state: "done" };
  }

  /**
   * Resets a zone that is delegated again. Finished withdrawals are otherwise kept, as finalizer removal may be
   * retried.
   */
  forget(zone: ZonePair): void {
    this.#progress.delete(pairKey(zone));
    this.#handovers.delete(pairKey(zone));
  }

  /** Whether withdrawing now would empty the delegation, although a drained peer can take over. */
  async #awaitsDrainedPeer(zone: DelegatedZone, signal: AbortSignal): Promise<boolean> {
    const { drainedPeers, ownNameServer, ownAddresses } = zone;
    const key = pairKey(zone);
    if (drainedPeers === undefined || this.#progress.has(key)) return false;
    const now = this.#clock.monotonicMs();
    const startedMs = this.#handovers.get(key) ?? now;
    this.#handovers.set(key, startedMs);
    if (now - startedMs >= maxHandoverMs) return false;
    const seen = await this.#fleet.delegation(zone, signal);
    if (seen.state !== "known" || seen.nameServers.join() !== ownNameServer) return false;
    // With external-dns, this cluster may own the NS set, and then only it can add the peers.
    const nameServers = [...new Set([ownNameServer, ...zone.nameServers, ...drainedPeers])].sort();
    if (ownAddresses.A.length + ownAddresses.AAAA.length > 0)
      await this.#provider.ensure({ ...zone, nameServers, isDrained: false }, signal);
    return true;
  }

  /** Expires old entries, because nothing reports when a zone's object is gone. */
  #expireOld(): void {
    const now = this.#clock.monotonicMs();
    for (const [key, { startedMs, expiresMs = startedMs + maxWaitMs }] of this.#progress)
      if (now - expiresMs > maxWaitMs) {
        this.#progress.delete(key);
        this.#handovers.delete(key);
      }
  }
}

/** A status message if the parent may still delegate here; `undefined` if not, or if it was unreachable too long. */
function stillDelegatesMessage(
  { parentZone, loadBalancedZone, ownNameServer }: DelegatedZone,
  seen: ParentDelegation,
  unreachableMs: number,
): string | undefined {
  const description = `${parentZone} still delegates ${loadBalancedZone} to ${ownNameServer}`;
  if (seen.state === "known") return seen.nameServers.includes(ownNameServer) ? description : undefined;
  return unreachableMs < maxUnreachableMs
    ? `failed to check whether ${description}: ${seen.verdict}`
    : undefined;
}
