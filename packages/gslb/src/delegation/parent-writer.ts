import { messageOf, type Clock } from "@meridian/runtime";
import type { OperatorConfig } from "../config/operator-config.ts";
import type { DelegationOutcome } from "../decide/conditions/zone-conditions.ts";
import type { ZonePair } from "../names/zone-names.ts";
import type { ZoneDelegation } from "../resources/zone-delegation.ts";
import { delegatedZone, type FoundFleet } from "./delegated-zone.ts";
import { delegatedPairs, samePair } from "./delegated-zones-annotation.ts";
import { dnsServerEntries } from "./discovery/dns-server-entries.ts";
import type { FleetLookup } from "./discovery/fleet-lookup.ts";
import type { ZoneMembers } from "./discovery/zone-members.ts";
import type { ParentDelegation } from "./discovery/parent-delegation.ts";
import type { NameServerTracker } from "./name-server-tracker.ts";
import type { DelegatedZone, DelegationProvider } from "./providers/delegation-provider.ts";
import type { ServedZones } from "./served-zones.ts";
import { ZoneWithdrawal, type WithdrawalStep } from "./zone-withdrawal.ts";

export interface ParentWriterOptions {
  /** `undefined` if delegations are managed manually. */
  readonly provider: DelegationProvider | undefined;
  readonly fleet: Pick<FleetLookup, "delegation" | "peers">;
  readonly members: ZoneMembers;
  readonly nameServers: Pick<NameServerTracker, "of" | "drained" | "requested">;
  readonly served: Pick<ServedZones, "holder" | "isNameServerShared">;
  readonly config: Pick<OperatorConfig, "geoTag" | "nameServerPrefix" | "nameServerTtlSeconds">;
}

export interface WaitingWithdrawal {
  readonly pair: ZonePair;
  readonly afterMs: number;
  readonly message: string;
}

/** The delay before retrying a withdrawal that failed or is waiting for the provider. */
const retryMs = 15_000;
/** For this long after an unsettled write, another cluster may overwrite it based on an earlier read. */
export const settleMs = 5000;

/** Writes and withdraws delegations through the provider. Failures are returned as outcomes; only an abort rejects. */
export class ParentWriter {
  readonly #options: ParentWriterOptions;
  readonly #withdrawal: ZoneWithdrawal | undefined;
  readonly #clock: Pick<Clock, "monotonicMs">;
  /** A read that starts before this time cannot confirm a write. Shared by all zones, which costs at most one read. */
  #settledAtMs = -Infinity;

  constructor(clock: Pick<Clock, "monotonicMs">, options: ParentWriterOptions) {
    this.#options = options;
    this.#clock = clock;
    const { provider, fleet } = options;
    if (provider !== undefined) this.#withdrawal = new ZoneWithdrawal(clock, { provider, fleet });
  }

  /** Whether the object's delegation is withdrawn before it is deleted (`doFinalize`). */
  isWithdrawing({ spec }: ZoneDelegation): boolean {
    return this.#withdrawal !== undefined && spec?.doFinalize === true;
  }

  /** The delegations that were written for an object under a previous zone or parent name. */
  former(zone: ZoneDelegation): readonly ZonePair[] {
    return delegatedPairs(zone).filter((pair) => zone.spec === undefined || !samePair(pair, zone.spec));
  }

  /** The object's former delegations, followed by the one in its spec. */
  all(zone: ZoneDelegation): readonly ZonePair[] {
    return [...this.former(zone), ...(zone.spec === undefined ? [] : [zone.spec])];
  }

  /** Writes a delegation or, without a provider, checks whether the parent has it. */
  async ensure(
    pair: ZonePair,
    { found, parent }: { readonly found: FoundFleet; readonly parent: Promise<ParentDelegation> },
    signal: AbortSignal,
  ): Promise<DelegationOutcome> {
    const { config, provider, nameServers } = this.#options;
    const zone = this.#delegated(pair, found);
    const outcome = await this.#write(zone, { found, parent }, signal);
    const { refusal, delegated } = nameServers.of(pair.loadBalancedZone) ?? {};
    if (outcome.kind !== "delegated" && outcome.kind !== "noProvider") return outcome;
    const isDelegated = delegated?.includes(config.geoTag) === true;
    if (zone.isDrained === true) return { kind: "drained", isDelegated, provider: provider?.name, zone };
    // Without a provider, a missing record is the more urgent problem.
    const isRefused = refusal !== undefined && (provider !== undefined || isDelegated);
    const isRequested = nameServers.requested(pair.loadBalancedZone).includes(config.geoTag);
    return isRefused && isRequested ? { kind: "drainRefused", refusal, zone } : outcome;
  }

  async #write(
    zone: DelegatedZone,
    { found, parent }: { readonly found: FoundFleet; readonly parent: Promise<ParentDelegation> },
    signal: AbortSignal,
  ): Promise<DelegationOutcome> {
    const { provider, members } = this.#options;
    this.#withdrawal?.forget(zone);
    const refusal = members.refusal(zone.loadBalancedZone);
    if (refusal !== undefined) return { kind: "tooManyPeers", message: refusal };
    if (provider === undefined) {
      const seen = await parent;
      const isDelegated = seen.state === "known" && seen.nameServers.includes(zone.ownNameServer);
      return { kind: "noProvider", isDelegated, zone };
    }
    // Leave the parent zone unchanged while this cluster's address is unknown.
    const { problem } = found.own;
    if (problem !== undefined) return { kind: "ownAddressUnknown", message: problem };
    const startMs = this.#clock.monotonicMs();
    try {
      if ((await provider.ensure(zone, signal)) === "unsettled")
        this.#settledAtMs = this.#clock.monotonicMs() + settleMs;
      const isUnsettled = startMs < this.#settledAtMs;
      return {
        kind: "delegated",
        message: `the delegation is up to date (provider: ${provider.name})`,
        isUnsettled,
      };
    } catch (error) {
      signal.throwIfAborted();
      return { kind: "failed", message: `${provider.name}: ${messageOf(error)}` };
    }
  }

  /**
   * Advances the withdrawal of the given delegations, except for zones that another object now serves.
   *
   * @returns the withdrawals that are still in progress
   */
  async withdraw(
    zone: ZoneDelegation,
    pairs: readonly ZonePair[],
    { found, signal }: { readonly found: FoundFleet; readonly signal: AbortSignal },
  ): Promise<readonly WaitingWithdrawal[]> {
    const own = pairs.filter(({ loadBalancedZone }) =>
      [undefined, zone.metadata.name].includes(this.#options.served.holder(loadBalancedZone)),
    );
    const steps = await Promise.all(
      own.map(async (pair) => {
        const delegated = await this.#toWithdraw(zone, pair, { found, signal });
        return { pair, ...(await this.#step(zone, delegated, signal)) };
      }),
    );
    return steps.flatMap((step) => (step.state === "waiting" ? [step] : []));
  }

  async #step(zone: ZoneDelegation, delegated: DelegatedZone, signal: AbortSignal): Promise<WithdrawalStep> {
    const { provider, members } = this.#options;
    const { spec } = zone;
    const isStaying = zone.metadata.deletionTimestamp === undefined;
    const isFormer = spec !== undefined && isStaying && !samePair(delegated, spec);
    const hasOtherParent = isFormer && samePair({ ...delegated, parentZone: spec.parentZone }, spec);
    if (this.#withdrawal === undefined || (!this.isWithdrawing(zone) && !hasOtherParent))
      return { state: "done" };
    const refusal = members.refusal(delegated.loadBalancedZone);
    if (refusal !== undefined) return waiting(refusal);
    try {
      if (!hasOtherParent) return await this.#withdrawal.step(delegated, signal);
      // If only the parent changed, the zone is still served, so there is no need to wait for caches to expire.
      const outcome = await provider?.withdraw({ ...delegated, isLast: false }, signal);
      return outcome === "waiting"
        ? waiting("waiting for the previous parent zone to remove the delegation")
        : { state: "done" };
    } catch (error) {
      signal.throwIfAborted();
      return waiting(`${provider?.name}: ${messageOf(error)}`);
    }
  }

  /** Builds the delegation to withdraw. A former name needs its own peer lookups, because its name servers differ. */
  async #toWithdraw(
    { spec }: ZoneDelegation,
    pair: ZonePair,
    { found, signal }: { readonly found: FoundFleet; readonly signal: AbortSignal },
  ): Promise<DelegatedZone> {
    if (spec !== undefined && samePair(pair, spec)) return this.#delegated(pair, found);
    const { fleet, members } = this.#options;
    const peers = await fleet.peers(pair, signal);
    const lookups = new Map([...peers].filter(([tag]) => members.isConfirmed(pair.loadBalancedZone, tag)));
    const entries = dnsServerEntries([...lookups.values()], found.entries);
    return this.#delegated(pair, { ...found, lookups, entries });
  }

  #delegated(pair: ZonePair, found: FoundFleet): DelegatedZone {
    const { config, members, served, nameServers } = this.#options;
    const peerGeoTags = members.of(pair.loadBalancedZone);
    const isNameServerShared = served.isNameServerShared(pair);
    const drained = nameServers.drained(pair.loadBalancedZone);
    return delegatedZone(pair, { ...found, config, peerGeoTags, isNameServerShared, drained });
  }
}

function waiting(message: string): WithdrawalStep {
  return { state: "waiting", afterMs: retryMs, message };
}
