import { EventEmitter } from "node:events";
import { Controller, type ControllerMeter } from "@meridian/controller";
import { deepEqual } from "@meridian/kube";
import type { Runtime } from "@meridian/runtime";
import type { PeerOnlyAdmission } from "../budget/peer-only-admission.ts";
import type { DecisionRecord } from "../decide/decision-record.ts";
import { haveTargets, withSharedParts } from "../decide/host-records.ts";
import { planPeerOnlyHost, type PeerOnlyHostSnapshot } from "../decide/peer-only-host.ts";
import { SharedValues } from "../decide/shared-values.ts";
import type { TrafficState } from "../decide/traffic/traffic-state.ts";
import { canonicalName, zoneOf } from "../names/dns-name.ts";
import type { PeerViews } from "../peers/peer-views.ts";
import type { Peers } from "../peers/peers.ts";
import { hasHostReport } from "../protocol/host-report.ts";
import type { ReportCipher } from "../protocol/sealed-report.ts";
import type { IndexedEndpoint } from "../publish/indexed-endpoint.ts";
import type { DnsEndpointRecord } from "../resources/dns-endpoint.ts";
import type { HostStates } from "../standing/host-states.ts";
import { KeyTimers } from "../tasks/key-timers.ts";
import type { SlicedWork } from "../tasks/sliced-work.ts";
import { unslicedHostsMax, type Steps } from "../tasks/steps.ts";
import type { TaskScope } from "../tasks/task-scope.ts";
import { groupBy } from "../text/group-by.ts";
import { PeerDeclarations, type PeerDeclarationsOptions } from "./peer-declarations.ts";
import { withPolicy, type StoredPeerOnlyHost } from "./peer-only-endpoint.ts";
import {
  firstShardOf,
  PeerOnlyShards,
  type PeerOnlyHost,
  type PeerOnlyShardsOptions,
  type StoredShard,
} from "./peer-only-shards.ts";
import { PeerOnlySync } from "./peer-only-sync.ts";

export interface PeerOnlyHostsOptions extends PeerDeclarationsOptions, PeerOnlyShardsOptions {
  readonly geoTag: string;
  readonly peers: Pick<Peers, "addHost" | "removeHost" | "sessions">;
  readonly views: Pick<PeerViews, "of">;
  readonly fleet?: (zone: string) => TrafficState;
  readonly cipher?: () => ReportCipher | undefined;
  readonly hostStates?: Pick<HostStates, "get" | "set" | "release">;
  /** Default: there is no memory budget. */
  readonly admission?: Pick<PeerOnlyAdmission, "add" | "admit" | "setStored"> | undefined;
  readonly tasks: TaskScope;
  /** Plans many hosts in slices while it runs. Default: they are planned at once. */
  readonly slices?: () => SlicedWork;
  /** Only the leader writes DNSEndpoints. */
  readonly isLeader: () => boolean;
  readonly meter?: ControllerMeter | undefined;
}

/** Planning this many addresses takes about as long as planning another host. */
const addressesPerStep = 50;
const storeAfterMs = 2_000;
/** How long a host is still served from here after a local Gslb has claimed it but has produced no records. */
const handOverMsMax = 30_000;

interface PeerOnlyHostsEvents {
  /** The records that `read` returns for this DNSEndpoint may have changed. */
  records: [key: string];
}

/**
 * Serves hosts that peers declare and this cluster does not. The zone is delegated to this cluster too, so it would
 * otherwise return NXDOMAIN for names that exist. Peer views contain enough to reach the same decision as the peers.
 * The records are stored in separate DNSEndpoints, so that they are available after a restart, before any peer replies.
 *
 * When a local Gslb claims such a host, it is served from here until that Gslb has records for it.
 */
export class PeerOnlyHosts extends EventEmitter<PeerOnlyHostsEvents> {
  readonly controller: Controller;
  readonly #runtime: Pick<Runtime, "clock" | "log">;
  readonly #options: PeerOnlyHostsOptions;
  readonly #declarations: PeerDeclarations;
  readonly #shards: PeerOnlyShards;
  readonly #sync: PeerOnlySync;
  /** Hosts that local Gslbs own. */
  readonly #localHosts = new Set<string>();
  /** Local hosts that are still served from here, with the deadline in monotonic milliseconds. */
  readonly #handingOver = new Map<string, number>();
  /** Local hosts that peers declare, and for which `removeHost` is about to be called. */
  readonly #leaving = new Set<string>();
  /** Former local hosts that are kept until a peer's first poll. A withdrawn host is not polled, so it would not return. */
  readonly #provisional = new Set<string>();
  readonly #hosts = new Map<string, PeerOnlyHost>();
  /** The hosts that wait to be planned, each with the key of the sliced job that will do so, if there is one. */
  readonly #dirtyHosts = new Map<string, string | undefined>();
  /** Those that have changed since the last microtask. */
  readonly #touchedHosts = new Set<string>();
  readonly #shared = new SharedValues();
  readonly #timers: KeyTimers;
  #batches = 0;
  #revision = 0;

  constructor(runtime: Pick<Runtime, "clock" | "log">, options: PeerOnlyHostsOptions) {
    super();
    this.#runtime = runtime;
    this.#options = options;
    this.#timers = new KeyTimers(runtime.clock, (host) => this.touchHost(host));
    options.tasks.signal.addEventListener("abort", () => this.#timers.stop());
    this.#declarations = new PeerDeclarations(runtime.log, options);
    this.#shards = new PeerOnlyShards(runtime, options, this.#hosts);
    this.#sync = new PeerOnlySync({
      zones: options.zones,
      tasks: options.tasks,
      slices: options.slices,
      declarations: this.#declarations,
      hosts: {
        get: (host) => this.#hosts.get(host),
        ofZone: (zone) => this.#peerOnlyHostsOf(zone),
        isPeerOnly: (host) => !this.#localHosts.has(host),
        isLeaving: (host) => this.#leaving.has(host),
        isProvisional: (host) => this.#provisional.has(host),
        admit: (zone, hosts) => this.#admit(zone, hosts),
        extraSteps: (host) => this.#extraSteps(host),
        byShard: (hosts) => this.byShard(hosts),
        adopt: (host, declared) => this.#adopt(host, declared),
        withdraw: (host) => this.#withdraw(host),
      },
    });
    this.controller = new Controller(runtime, {
      name: "fleet-hosts",
      retryMsMax: 30_000,
      meter: options.meter,
      reconcile: (key, signal) => this.#reconcile(key, signal),
    });
  }

  enqueueAll(): void {
    for (const key of this.#shards.keys()) this.controller.enqueue(key);
  }

  /** Counts the stored hosts in the memory budget. Startup does so before it registers any Gslb. */
  reserve(): void {
    // Until `load`, a sync would find no served hosts, and give their memory to new Gslbs.
    this.#sync.pause();
    if (this.#options.admission !== undefined) this.#admitStored(this.#shards.stored());
  }

  /** Loads the hosts that an earlier run stored. Call it after the local Gslbs have been registered. */
  load(): void {
    this.#adoptStored(this.#shards.stored());
    this.#sync.resume();
  }

  get hosts(): Iterable<string> {
    return this.#hosts.keys();
  }

  /** The keys of the DNSEndpoints that hold the hosts. */
  get keys(): Iterable<string> {
    return this.#shards.keys();
  }

  /** The hosts of one of those DNSEndpoints, apart from those that a local Gslb is taking over. */
  hostsOf(key: string): readonly string[] {
    return [...this.#shards.hostsOf(key)].filter((host) => !this.#localHosts.has(host));
  }

  /** Increases whenever `hosts` changes. */
  get revision(): number {
    return this.#revision;
  }

  /** Whether a host is served from peer data alone. */
  has(host: string): boolean {
    return this.#hosts.has(canonicalName(host));
  }

  /** The latest decision about a peer-only host. */
  decision(host: string): DecisionRecord | undefined {
    return this.#hosts.get(canonicalName(host))?.decision;
  }

  /** Called when a local Gslb owns a host. Tracks it with the peers, and starts the handover if it was peer-only. */
  addHost(host: string, thresholdSeconds: number, hasReport?: boolean): void {
    const name = canonicalName(host);
    const known = this.#localHosts.has(name) ? undefined : this.#hosts.get(name);
    this.#localHosts.add(name);
    const zone = this.#leaving.delete(name) ? zoneOf(name, this.#options.zones()) : undefined;
    // The host stays local after all, so it no longer counts in the zone's share of the budget.
    if (zone !== undefined) this.touchZone(zone);
    if (known !== undefined) {
      this.#handingOver.set(name, this.#runtime.clock.monotonicMs() + handOverMsMax);
      this.controller.enqueueAfter(known.key, handOverMsMax);
    }
    this.#options.peers.addHost(name, thresholdSeconds, hasReport);
  }

  /**
   * Called before `removeHost` is called for these canonical hosts, which may take many slices. Those that peers declare count in
   * the budget from now on, so that a waiting Gslb does not get the memory that their Gslb has freed.
   */
  expectRemoval(hosts: readonly string[]): void {
    const { admission, zones } = this.#options;
    if (admission === undefined) return;
    for (const zone of zones().map(canonicalName)) {
      const declared = this.#declarations.declaredAmong(zone, hosts);
      for (const host of declared) this.#leaving.add(host);
      admission.add(zone, declared);
    }
  }

  /** Orders hosts so that a slice changes few DNSEndpoints, each of which is indexed again as a whole. */
  byShard(hosts: Iterable<string>): readonly string[] {
    return groupBy(hosts, (host) => this.#hosts.get(host)?.key ?? String(firstShardOf(host))).flat();
  }

  /** Called when no local Gslb owns a host any more. It becomes peer-only if a peer declares it. */
  removeHost(host: string): void {
    const name = canonicalName(host);
    this.#localHosts.delete(name);
    this.#leaving.delete(name);
    this.#handingOver.delete(name);
    const zone = zoneOf(name, this.#options.zones());
    if (zone === undefined) return this.#withdraw(name);
    if (!this.#declarations.declares(zone, name)) {
      if (!this.#declarations.mayDeclare(zone, name)) return this.#withdraw(name);
      this.#provisional.add(name);
    }
    this.#options.hostStates?.release(name);
    const policy = this.#declarations.policies(zone)(name);
    this.#adopt(name, { zone: canonicalName(zone), policy });
    this.touchZone(zone);
  }

  /** Called when a peer's declared hosts or their policies change. The work is batched in a microtask. */
  touchZone(zone: string): void {
    this.#sync.touch(zone);
  }

  /** Called when zones are added or removed. */
  touchAll(): void {
    const zones = [...this.#hosts.values()].map(({ zone }) => zone);
    for (const zone of new Set([...zones, ...this.#options.zones()])) this.touchZone(zone);
  }

  /** Plans every host of a zone again. */
  touchHostsOf(zone: string): void {
    for (const [host, known] of this.#hosts) if (known.zone === zone) this.touchHost(host);
  }

  /** Called when a peer's view of a host changes. Changes are planned together in a microtask. */
  touchHost(host: string): void {
    if (!this.#hosts.has(host)) return;
    if (!this.#dirtyHosts.has(host)) this.#dirtyHosts.set(host, undefined);
    const isScheduled = this.#touchedHosts.size > 0;
    this.#touchedHosts.add(host);
    if (isScheduled) return;
    this.#options.tasks.start("plan hosts declared by peers", async () => {
      await Promise.resolve();
      this.#planTouched();
    });
  }

  /** Called for every DNSEndpoint event. Enqueues a peer-only DNSEndpoint that differs from the plan. */
  touchEndpoint(key: string): void {
    if (!this.#shards.mayBeShard(key)) return;
    const stored = this.#shards.storedHostsOf(key);
    this.#options.admission?.setStored(key, stored);
    if (stored.some((host) => !this.#hosts.has(host))) this.#adoptUnconfirmed(key);
    if (!this.#shards.isUpToDate(key)) this.controller.enqueue(key);
  }

  get isHandingOver(): boolean {
    return this.#handingOver.size > 0;
  }

  /** Called once the zone publisher has a local Gslb's records. Completes the handover of their hosts. */
  handOver(records: readonly DnsEndpointRecord[]): void {
    const deadlines = new Map<string, number>();
    for (const { dnsName = "" } of records) {
      const host = canonicalName(dnsName);
      const deadlineMs = this.#handingOver.get(host);
      if (deadlineMs !== undefined) deadlines.set(host, deadlineMs);
    }
    this.#forEach([...deadlines.keys()], (host) => {
      // Another deadline means that a later handover began between two slices.
      if (this.#handingOver.get(host) === deadlines.get(host)) this.#handOver(host);
    });
  }

  /** See `PeerOnlyShards.read`. */
  read(key: string): IndexedEndpoint | undefined {
    return this.#shards.read(key);
  }

  #adoptStored(shards: readonly StoredShard[]): void {
    const admitted = this.#admitStored(shards);
    for (const { key: storedKey, zone = "", hosts } of shards) {
      for (const [host, stored] of hosts)
        if (admitted.get(zone)?.has(host) === true && !this.#hosts.has(host))
          this.#adopt(host, { zone, storedKey, ...stored });
      this.controller.enqueue(storedKey);
    }
  }

  /**
   * Adopts the hosts that the leader has stored since `load`, if this replica cannot learn of them from a transfer.
   * Those without targets are left out, because the leader may be about to withdraw them.
   */
  #adoptUnconfirmed(key: string): void {
    const shard = this.#options.isLeader() ? undefined : this.#shards.storedShard(key);
    if (shard?.zone === undefined) return;
    const unconfirmed = new Set(this.#declarations.unconfirmedAmong(shard.zone, new Set(shard.hosts.keys())));
    const hosts = new Map(
      shard.hosts
        .entries()
        .filter(
          ([host, { records }]) => unconfirmed.has(host) && !this.#hosts.has(host) && haveTargets(records),
        ),
    );
    if (hosts.size > 0) this.#adoptStored([{ ...shard, hosts }]);
  }

  /** @returns the stored hosts that may be served, by zone */
  #admitStored(shards: readonly StoredShard[]): ReadonlyMap<string, ReadonlySet<string>> {
    const zones = this.#options.zones();
    const byZone = new Map<string, Set<string>>();
    for (const { key, zone = "", hosts } of shards) {
      this.#options.admission?.setStored(key, this.#shards.storedHostsOf(key));
      const wanted = byZone.get(zone) ?? new Set(this.#peerOnlyHostsOf(zone));
      byZone.set(zone, wanted);
      for (const host of hosts.keys())
        if (zone !== "" && canonicalName(zoneOf(host, zones) ?? "") === zone && !this.#localHosts.has(host))
          wanted.add(host);
    }
    return new Map(Array.from(byZone, ([zone, hosts]) => [zone, this.#admit(zone, hosts)]));
  }

  #admit(zone: string, hosts: ReadonlySet<string>): ReadonlySet<string> {
    const namespaceOf = this.#declarations.namespaces(zone);
    const { admitted = hosts, problem } = this.#options.admission?.admit(zone, hosts, namespaceOf) ?? {};
    this.#declarations.reportOverBudget(zone, problem);
    return admitted;
  }

  /** The served hosts of a zone, apart from those that are being handed over. */
  #peerOnlyHostsOf(zone: string): string[] {
    return [...this.#hosts.keys()].filter(
      (host) => this.#hosts.get(host)!.zone === zone && !this.#localHosts.has(host),
    );
  }

  #planTouched(): void {
    const touched = [...this.#touchedHosts].filter((host) => this.#dirtyHosts.has(host));
    this.#touchedHosts.clear();
    const slices = this.#options.slices?.();
    const isQueued = (host: string): boolean => slices?.has(this.#dirtyHosts.get(host) ?? "") === true;
    // Without this filter, hosts that keep changing would queue more and more jobs ahead of all others.
    const hosts = this.#isSmall(touched) ? touched : touched.filter((host) => !isQueued(host));
    const job = this.#forEach(hosts, (host) => {
      if (this.#dirtyHosts.delete(host) && this.#hosts.has(host)) this.#planAndStore(host);
    });
    if (job !== undefined) for (const host of hosts) this.#dirtyHosts.set(host, job);
  }

  #extraSteps(host: string): number {
    const views = this.#hosts.get(host)?.decision?.views ?? [];
    const addresses = views.reduce((sum, { targets }) => sum + targets.length, 0);
    return Math.floor(addresses / addressesPerStep);
  }

  #isSmall(hosts: Iterable<string>): boolean {
    let steps = 0;
    for (const host of hosts) if ((steps += 1 + this.#extraSteps(host)) > unslicedHostsMax) return false;
    return true;
  }

  /** Visits many hosts in slices, and a few at once. @returns the key of the sliced job, if any */
  #forEach(hosts: readonly string[], visit: (host: string) => void): string | undefined {
    const slices = this.#options.slices?.();
    if (slices?.isRunning !== true || this.#isSmall(hosts)) {
      hosts.forEach(visit);
      return undefined;
    }
    const job = `peer-only batch ${++this.#batches}`;
    slices.start(job, this.#visitByShard(hosts, visit));
    return job;
  }

  *#visitByShard(hosts: readonly string[], visit: (host: string) => void): Steps {
    for (const host of this.byShard(hosts)) yield visit(host);
  }

  #withdraw(host: string): void {
    this.#drop(host);
    this.#options.hostStates?.release(host);
    this.#options.peers.removeHost(host);
  }

  #adopt(
    host: string,
    {
      zone,
      storedKey,
      ...declared
    }: { readonly zone: string; readonly storedKey?: string } & Partial<StoredPeerOnlyHost>,
  ): void {
    const known = this.#hosts.get(host);
    const isMoved = known !== undefined && known.zone !== zone;
    if (isMoved) this.#drop(host);
    const key = known?.zone === zone ? known.key : this.#shards.choose(zone, host, storedKey);
    const policy = declared.policy ?? known?.policy;
    this.#hosts.set(host, { zone, key, policy, records: known?.records ?? declared.records ?? [] });
    if (known === undefined) this.#revision += 1;
    this.#shards.add(key, host);
    this.#options.peers.addHost(host, policy?.splitBrainThresholdSeconds ?? 0, hasHostReport(policy));
    this.#planAndStore(host);
    if (isMoved || (storedKey !== undefined && storedKey !== key)) this.#changed(key);
  }

  #handOver(host: string): void {
    if (this.#handingOver.delete(host)) this.#drop(host);
  }

  #drop(host: string): void {
    const known = this.#hosts.get(host);
    if (known === undefined) return;
    this.#hosts.delete(host);
    this.#provisional.delete(host);
    this.#timers.set(host, undefined);
    this.#revision += 1;
    this.#shards.remove(known.key, host);
    this.#changed(known.key);
  }

  /** Plans a host and enqueues its DNSEndpoint, because the decision may change even if the records do not. */
  #planAndStore(host: string): void {
    this.#dirtyHosts.delete(host);
    this.#plan(host);
    this.controller.enqueueAfter(this.#hosts.get(host)!.key, storeAfterMs);
  }

  #plan(host: string): void {
    const known = this.#hosts.get(host)!;
    const snapshot: PeerOnlyHostSnapshot = {
      host,
      policy: known.policy,
      geoTag: this.#options.geoTag,
      zone: known.zone,
      cipher: this.#options.cipher?.(),
      fleet: this.#options.fleet?.(known.zone),
      state: this.#options.hostStates?.get(host),
      stored: known.records,
      views: this.#options.views.of(host),
      now: this.#runtime.clock.now(),
    };
    const { records: planned, decision, standing, afterMs } = planPeerOnlyHost(snapshot, this.#shared);
    // During a handover, the standing is the Gslb's.
    if (!this.#localHosts.has(host)) this.#options.hostStates?.set(host, standing, known.policy);
    known.decision = { zone: known.zone, ...decision };
    const records = withPolicy(planned, known.policy);
    const { key } = known;
    this.#timers.set(host, afterMs);
    if (deepEqual(records, known.records)) return;
    known.records = withSharedParts(records, this.#shared);
    this.#changed(key);
  }

  #changed(key: string): void {
    this.emit("records", key);
    // Served immediately but stored after a delay, because a host usually gets its Gslb in all clusters at about the
    // same time.
    this.controller.enqueueAfter(key, storeAfterMs);
  }

  async #reconcile(key: string, signal: AbortSignal): Promise<void> {
    // Otherwise the DNSEndpoints that need no write would all be planned in one turn of the event loop.
    if (!this.#isSmall(this.#hosts.keys())) await this.#runtime.clock.sleep(0, signal);
    const nowMs = this.#runtime.clock.monotonicMs();
    for (const host of this.#shards.hostsOf(key)) {
      const remainingMs = (this.#handingOver.get(host) ?? Infinity) - nowMs;
      if (remainingMs <= 0) this.#handOver(host);
      else this.#plan(host);
      if (remainingMs > 0 && remainingMs < Infinity) this.controller.enqueueAfter(key, remainingMs);
    }
    if (this.#shards.isUpToDate(key) || !this.#options.isLeader()) return;
    await this.#shards.write(key, signal);
  }
}
