import {
  Controller,
  type ControllerMeter,
  type EventRecorder,
  type KubeClient,
  type Lister,
} from "@meridian/controller";
import { deepEqual, objectKey } from "@meridian/kube";
import type { Runtime } from "@meridian/runtime";
import { CacheLag } from "../cache/cache-lag.ts";
import type { OperatorConfig } from "../config/operator-config.ts";
import {
  rejectedZoneConditions,
  zoneConditions,
  type DelegationOutcome,
} from "../decide/conditions/zone-conditions.ts";
import { zonePairProblem, type ZonePair } from "../names/zone-names.ts";
import {
  zoneDelegationFinalizer,
  type ZoneDelegation,
  type ZoneDelegationSpec,
} from "../resources/zone-delegation.ts";
import { zoneWarning } from "./configured-zones.ts";
import type { FoundFleet } from "./delegated-zone.ts";
import { delegatedPairs, samePair } from "./delegated-zones-annotation.ts";
import { PeerDiscovery, type PeerDiscoveryOptions, type PeerReports } from "./discovery/peer-discovery.ts";
import { NameServerTracker, type NameServerTrackerOptions } from "./name-server-tracker.ts";
import { ParentWriter, settleMs } from "./parent-writer.ts";
import type { DelegationProvider } from "./providers/delegation-provider.ts";
import type { ServedZones } from "./served-zones.ts";
import type { ZoneBudget } from "./zone-budget.ts";
import { ZoneDelegationWriter } from "./zone-delegation-writer.ts";

export interface ZoneDelegationControllerOptions extends PeerDiscoveryOptions {
  readonly client: Pick<KubeClient, "update" | "updateStatus">;
  readonly cache: {
    readonly zones: { readonly lister: Pick<Lister<ZoneDelegation>, "get" | "list" | "keys"> };
  };
  readonly served: ServedZones;
  /** Default: any number of zones is served. */
  readonly budget?: ZoneBudget | undefined;
  readonly drains: NameServerTrackerOptions["drains"];
  readonly events: Pick<EventRecorder, "record">;
  readonly meter?: ControllerMeter | undefined;
  readonly config: OperatorConfig;
  /** `undefined` if delegations are managed manually. */
  readonly provider: DelegationProvider | undefined;
  /** Whether this replica serves its zones and is not shutting down. Call `enqueueAll` when that becomes true. */
  readonly isAnswering: () => boolean;
  /** Whether the caches may be outdated after a start from the snapshot. The parent zone is then not updated. Call `enqueueAll` when that ends. */
  readonly isSuspended?: () => boolean;
}

/** When to reconcile again. `lagging` means once the informer cache has caught up with a write. */
type Requeue = { readonly requeueAfterMs: number } | "lagging";

/** The longest delay before retrying an incomplete reconcile. A shorter polling or retry interval takes precedence. */
const retryMsMax = 15_000;
/** The negative TTL for a zone that is still delegated but whose object no longer specifies one. */
const negativeTtlSeconds = 30;
/** The delay before looking up a cluster that a peer has just reported. */
const newPeerDelayMs = 50;
/** How often the parent and the peers are checked while a name server is drained, and how soon after a change. */
const drainPollMs = { steady: 5_000, changed: 1_000 };

/**
 * Reconciles ZoneDelegations: serves the zone, discovers every cluster's DNS server, and has the provider write the
 * delegation to the parent zone. The addresses are stored in `status.dnsServers` and reused after a restart. With
 * `doFinalize`, the delegation is withdrawn before the object is deleted.
 */
export class ZoneDelegationController {
  readonly controller: Controller;
  readonly nameServers: NameServerTracker;
  readonly #options: ZoneDelegationControllerOptions;
  readonly #objects: ZoneDelegationWriter;
  readonly #parent: ParentWriter;
  readonly #discovery: PeerDiscovery;
  readonly #lag = new CacheLag();

  constructor(runtime: Pick<Runtime, "clock" | "log">, options: ZoneDelegationControllerOptions) {
    const { client, events, provider, fleet, members, served, config } = options;
    this.#options = options;
    this.#objects = new ZoneDelegationWriter(runtime.clock, { client, events });
    const nameServers = (this.nameServers = new NameServerTracker(runtime.clock, options));
    served.on("remove", (zone) => nameServers.forget(zone));
    this.#parent = new ParentWriter(runtime.clock, { provider, fleet, members, served, config, nameServers });
    this.#discovery = new PeerDiscovery({
      ...options,
      // Infoblox stores a server's NS record and its glue as one entry.
      mayLackGlue: (zone, tag) => config.provider.kind === "infoblox" && nameServers.wasDrained(zone, tag),
    });
    this.controller = new Controller(runtime, {
      name: "zone-delegation",
      concurrency: 4,
      retryMsMax: options.config.zoneRetrySeconds * 1000,
      meter: options.meter,
      reconcile: async (zone, signal) => {
        runtime.log.debug("Reconciling ZoneDelegation", { zone });
        const requeue = await this.#reconcile(zone, signal);
        runtime.log.debug("Finished Reconciling zone delegation", { zone });
        if (requeue === "lagging") return this.#lag.behind(zone);
        this.#lag.caughtUp(zone);
        return requeue;
      },
    });
  }

  enqueueAll(): void {
    for (const zone of this.#options.cache.zones.lister.list())
      this.controller.enqueue(objectKey(zone.metadata));
  }

  /** Whether an update needs a reconcile. Most status updates do not, because a reconcile has written them. */
  isRelevantUpdate(old: ZoneDelegation, zone: ZoneDelegation): boolean {
    return (
      !deepEqual(old.spec, zone.spec) ||
      !deepEqual(old.metadata.finalizers, zone.metadata.finalizers) ||
      old.metadata.deletionTimestamp !== zone.metadata.deletionTimestamp ||
      this.#options.budget?.isDecision(old, zone) === true
    );
  }

  /** Calls `observe` for all objects at startup. */
  observeAll(): void {
    const { served, cache } = this.#options;
    served.batch(() => {
      for (const zone of cache.zones.lister.list()) this.observe(zone);
    });
  }

  /**
   * Serves a ZoneDelegation's zone and points the peer sessions at the addresses in its status, without writes or
   * lookups.
   *
   * @returns the reason if the zone cannot be served
   */
  observe(zone: ZoneDelegation): string | undefined {
    const name = zone.metadata.name ?? "";
    const refusal = this.#options.budget?.admit(name);
    if (refusal !== undefined) {
      // This replica may have served it before it saw the objects that come first.
      this.#stopServing(name);
      return refusal;
    }
    const problem = this.#problemOf(zone);
    if (problem !== undefined || zone.spec === undefined) {
      this.#serveDelegated(zone);
      return problem;
    }
    const entries = zone.status?.dnsServers ?? [];
    const leaving = this.#parent.isWithdrawing(zone) ? this.#parent.former(zone) : [];
    const isNew = this.#options.served.set(name, zone.spec, { leaving, entries });
    if (!isNew) return undefined;
    this.#discovery.resume(zone.spec, entries);
    this.#enqueueUnserved();
    return undefined;
  }

  /** Keeps serving an invalid object's earlier zones, even after a restart, since they are still delegated. */
  #serveDelegated(zone: ZoneDelegation): void {
    const { served } = this.#options;
    const { name = "" } = zone.metadata;
    const isFree = (pair: ZonePair): boolean =>
      this.#namesProblem(pair) === undefined && served.holder(pair.loadBalancedZone) === undefined;
    const pairs = served.has(name) ? [] : this.#parent.former(zone).filter(isFree);
    const last = pairs.at(-1);
    if (last === undefined) return;
    const entries = zone.status?.dnsServers ?? [];
    const dnsZoneNegTTL = zone.spec?.dnsZoneNegTTL ?? negativeTtlSeconds;
    served.set(name, { ...last, dnsZoneNegTTL }, { leaving: pairs, entries });
    served.setMembers(last.loadBalancedZone);
    this.#discovery.resume(last, entries);
  }

  async #reconcile(name: string, signal: AbortSignal): Promise<Requeue | undefined> {
    if (this.#options.budget?.takeNewRoom() === true) this.#enqueueUnserved();
    const zone = this.#options.cache.zones.lister.get(name);
    if (zone === undefined) {
      // An object from DNS_ZONES is recreated and may still be delegated, so keep serving its zone.
      if (!this.#isConfigured(name)) this.#stopServing(name);
      if (this.#options.budget?.forget(name) === true) this.#enqueueUnserved();
      this.#objects.forget(name);
      return undefined;
    }
    if (zone.metadata.deletionTimestamp !== undefined) return this.#finalize(zone, signal);
    const problem = this.observe(zone);
    if (problem !== undefined || zone.spec === undefined) {
      const hasFinalizer = this.#options.served.has(name)
        ? this.#needsFinalizer(zone)
        : delegatedPairs(zone).length > 0;
      if (await this.#objects.writeMetadata(zone, { hasFinalizer }, signal)) return "lagging";
      const dnsServers = zone.status?.dnsServers ?? [];
      const reason = this.#options.budget?.isRefused(name) === true ? "OverBudget" : "InvalidZone";
      const status = { dnsServers, conditions: rejectedZoneConditions(problem ?? "", reason) };
      return (await this.#objects.writeStatus(zone, status, signal)) ? undefined : "lagging";
    }
    return this.#reconcileValid(zone, zone.spec, signal);
  }

  async #reconcileValid(
    zone: ZoneDelegation,
    spec: ZoneDelegationSpec,
    signal: AbortSignal,
  ): Promise<Requeue | undefined> {
    const before = delegatedPairs(zone);
    // Record the delegation before writing it, so that it can be withdrawn even if the spec changes during a restart.
    const isRecorded = this.#options.provider !== undefined;
    const pairs = isRecorded ? [...before.filter((pair) => !samePair(pair, spec)), spec] : before;
    const hasFinalizer = this.#needsFinalizer(zone);
    if (await this.#objects.writeMetadata(zone, { hasFinalizer, pairs }, signal)) return "lagging";

    const found = await this.#discovery.find(spec, zone.status?.dnsServers ?? [], signal);
    const { reports, delegation, recheckMs } = await this.#delegate(spec, found, signal);
    if (delegation === undefined) return reports.hasNewPeers ? { requeueAfterMs: newPeerDelayMs } : undefined;
    const left = await this.#withdrawFormer(zone, found, signal);
    const { unknown, unreachable, failedTransfers, oversized, relayed, hasNewPeers, isListedByAll } = reports;
    const peerCount = this.#options.members.of(spec.loadBalancedZone).length;
    const warning = zoneWarning(zone, this.#options.config.zones);
    const conditions = zoneConditions({
      delegation,
      unknown,
      unreachable,
      failedTransfers,
      oversized,
      relayed,
      peerCount,
      warning,
    });
    const status = { dnsServers: found.entries, conditions };
    if (!(await this.#objects.writeStatus(zone, status, signal)) || left === "changed") return "lagging";
    const isIncomplete =
      [...found.lookups.values()].some((lookup) => "failed" in lookup) ||
      unknown.length + unreachable.length + failedTransfers.length > 0 ||
      found.lookups.size > peerCount ||
      delegation.kind === "failed" ||
      delegation.kind === "ownAddressUnknown" ||
      delegation.kind === "tooManyPeers" ||
      !isListedByAll;
    const { zonePeriodSeconds, periodSeconds, zoneRetrySeconds } = this.#options.config;
    const waits = [left, recheckMs].filter((ms) => ms !== undefined);
    if (hasNewPeers) waits.push(newPeerDelayMs);
    if (delegation.kind === "delegated" && delegation.isUnsettled) waits.push(settleMs);
    if (isIncomplete) waits.push(retryMsMax, zoneRetrySeconds * 1000);
    if (isIncomplete && periodSeconds !== 0) waits.push(periodSeconds * 1000);
    if (zonePeriodSeconds !== 0) waits.push(zonePeriodSeconds * 1000);
    return waits.length === 0 ? undefined : { requeueAfterMs: Math.min(...waits) };
  }

  /** Queries the peers and the parent, and updates the NS sets of the zone and of the parent. */
  async #delegate(
    spec: ZoneDelegationSpec,
    found: FoundFleet,
    signal: AbortSignal,
  ): Promise<{
    reports: PeerReports;
    delegation: DelegationOutcome | undefined;
    recheckMs: number | undefined;
  }> {
    const { served, fleet, isAnswering, isSuspended } = this.#options;
    const { nameServers } = this;
    const zone = spec.loadBalancedZone;
    served.setMembers(zone, nameServers.drained(zone));
    const before = nameServers.of(zone);
    const isDraining = nameServers.requested(zone).length > 0;
    const querying = this.#discovery.queryPeers(spec, found.entries, signal);
    // Only a drain waits for unreachable peers. The parent is read after that, so that the decision uses its current NS set.
    if (isDraining) await querying;
    const parent = fleet.delegation(spec, signal);
    const planning = Promise.all([querying, parent]).then(([reports, seen]) => ({
      reports,
      plan: nameServers.update(spec, reports.responses, seen),
    }));
    if (isDraining) await planning;
    served.setMembers(zone, nameServers.drained(zone));
    const [{ reports, plan }, delegation] = await Promise.all([
      planning,
      // A starting replica cannot answer resolvers yet, and a terminating one may have outdated settings.
      isAnswering() && isSuspended?.() !== true
        ? this.#parent.ensure(spec, { found, parent }, signal)
        : undefined,
    ]);
    const isChanged = !deepEqual(
      [before?.requested ?? [], before?.drained ?? []],
      [plan.requested, plan.drained],
    );
    // `meridian drain` relies on the published NS set, so it is read again while a record is expected.
    const steadyMs = isDraining ? drainPollMs.steady : plan.awaitsParent ? retryMsMax : undefined;
    return { reports, delegation, recheckMs: isChanged ? drainPollMs.changed : steadyMs };
  }

  /** Withdraws this cluster from the parent zone, then stops serving the zone and removes the finalizer. */
  async #finalize(zone: ZoneDelegation, signal: AbortSignal): Promise<Requeue | undefined> {
    const { spec } = zone;
    const lacksFinalizer = !(zone.metadata.finalizers ?? []).includes(zoneDelegationFinalizer);
    if (lacksFinalizer) {
      if (this.#parent.isWithdrawing(zone)) this.#stopServing(zone.metadata.name ?? "");
      return undefined;
    }
    if (!this.#parent.isWithdrawing(zone) || spec === undefined) {
      // The delegation stays in the parent, so serve the zone until the object is gone.
      return (await this.#objects.writeMetadata(zone, { hasFinalizer: false }, signal))
        ? "lagging"
        : undefined;
    }
    const problem = this.observe(zone);
    if (this.#options.isSuspended?.() === true) return undefined;
    // The current spec of an invalid object was never delegated.
    const pairs = problem === undefined ? this.#parent.all(zone) : this.#parent.former(zone);
    const pair = pairs.at(-1);
    if (pair === undefined) return this.#removeFinalizer(zone, signal);
    const found = await this.#discovery.find(pair, zone.status?.dnsServers ?? [], signal);
    // Drained peers are listed too, because they may be the only ones that remain.
    this.#options.served.setMembers(pair.loadBalancedZone, [this.#options.config.geoTag]);
    const waiting = await this.#parent.withdraw(zone, pairs, { found, signal });
    if (waiting.length === 0) return this.#removeFinalizer(zone, signal);
    const message = waiting.map((each) => each.message).join("; ");
    const peerCount = this.#options.members.of(pair.loadBalancedZone).length;
    const delegation: DelegationOutcome = { kind: "withdrawing", message };
    const conditions = zoneConditions({ delegation, unknown: [], unreachable: [], peerCount });
    const status = { dnsServers: found.entries, conditions };
    if (!(await this.#objects.writeStatus(zone, status, signal))) return "lagging";
    return { requeueAfterMs: Math.min(...waiting.map(({ afterMs }) => afterMs)) };
  }

  /** Stops serving the zone and removes the finalizer, once nothing is delegated any more. */
  async #removeFinalizer(zone: ZoneDelegation, signal: AbortSignal): Promise<Requeue | undefined> {
    this.#stopServing(zone.metadata.name ?? "");
    const metadata = { hasFinalizer: false, pairs: [] };
    return (await this.#objects.writeMetadata(zone, metadata, signal)) ? "lagging" : undefined;
  }

  /**
   * Withdraws delegations under the object's former names.
   *
   * @returns the milliseconds until the next attempt, or `changed` if the annotation was updated
   */
  async #withdrawFormer(
    zone: ZoneDelegation,
    found: FoundFleet,
    signal: AbortSignal,
  ): Promise<number | "changed" | undefined> {
    const left = this.#parent.former(zone);
    if (left.length === 0 || this.#options.isSuspended?.() === true) return undefined;
    const waiting = await this.#parent.withdraw(zone, left, { found, signal });
    if (waiting.length === left.length) return Math.min(...waiting.map(({ afterMs }) => afterMs));
    const pairs = waiting.map(({ pair }) => pair);
    if (zone.spec !== undefined) pairs.push(zone.spec);
    await this.#objects.writeMetadata(zone, { hasFinalizer: true, pairs }, signal);
    return "changed";
  }

  /**
   * Without a provider there is nothing to withdraw, and a finalizer would only block deletion after an uninstall. An
   * existing one is kept, because k8gb and earlier versions would add it again during a rollout.
   */
  #needsFinalizer({ metadata }: ZoneDelegation): boolean {
    return (
      this.#options.provider !== undefined || (metadata.finalizers ?? []).includes(zoneDelegationFinalizer)
    );
  }

  #problemOf(zone: ZoneDelegation): string | undefined {
    const { served } = this.#options;
    if (zone.spec === undefined) return "spec is missing; set loadBalancedZone, parentZone and dnsZoneNegTTL";
    const problem = this.#namesProblem(zone.spec);
    if (problem !== undefined) return problem;
    const holder = served.holder(zone.spec.loadBalancedZone);
    const isHolderGone = holder !== undefined && this.#options.cache.zones.lister.get(holder) === undefined;
    if (isHolderGone) this.#stopServing(holder);
    const other = isHolderGone ? undefined : holder;
    if (other !== undefined && other !== zone.metadata.name)
      return `zone ${zone.spec.loadBalancedZone} is already served by ZoneDelegation ${other}; delete one of the two`;
    return undefined;
  }

  #namesProblem(pair: ZonePair): string | undefined {
    const { geoTag, peerGeoTags, nameServerPrefix: prefix } = this.#options.config;
    return zonePairProblem(pair, { geoTags: [geoTag, ...peerGeoTags], prefix });
  }

  #isConfigured(name: string): boolean {
    const zones = this.#options.config.zones.map(({ loadBalancedZone }) => loadBalancedZone);
    return zones.some((zone) => this.#options.served.holder(zone) === name);
  }

  #stopServing(name: string): void {
    if (this.#options.served.remove(name)) this.#enqueueUnserved();
  }

  /** Enqueues the objects that are not served, because a conflict with another object may have ended. */
  #enqueueUnserved(): void {
    for (const name of this.#options.cache.zones.lister.keys())
      if (!this.#options.served.has(name)) this.controller.enqueue(name);
  }
}
