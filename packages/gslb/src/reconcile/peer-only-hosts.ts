import { EventEmitter } from "node:events";
import {
  absentIfNotFound,
  Controller,
  withDesired,
  type ControllerMeter,
  type EventRecorder,
  type KubeClient,
  type Lister,
} from "@meridian/controller";
import { deepEqual, objectKey, parseObjectKey } from "@meridian/kube";
import type { Runtime } from "@meridian/runtime";
import type { DecisionRecord } from "../decide/decision-record.ts";
import { canonicalName, zoneOf } from "../decide/dns-name.ts";
import { peerOnlyText } from "../decide/explanation.ts";
import type { FleetState } from "../decide/traffic/fleet-state.ts";
import { planPeerOnlyHost } from "../decide/peer-only-host.ts";
import { balancedHostProblem } from "../decide/local-targets-name.ts";
import type { PublishedPolicy } from "../decide/policy/published-policy.ts";
import { textHash } from "../decide/text-hash.ts";
import type { PeerViews } from "../peers/peer-views.ts";
import type { Peers } from "../peers/peers.ts";
import type { DnsEndpoint, DnsEndpointRecord } from "../resources/dns-endpoint.ts";
import { dnsEndpointType } from "../resources/resource-types.ts";
import type { ZoneDelegation } from "../resources/zone-delegation.ts";
import { hasHostReport } from "../decide/traffic/host-report.ts";
import type { HostStates } from "../standing/host-states.ts";
import { withDecisions } from "../status/decision-annotation.ts";
import { EndpointClient } from "../status/endpoint-client.ts";
import type { TaskScope } from "../tasks/task-scope.ts";
import type { IndexedEndpoint } from "../publish/indexed-endpoint.ts";
import {
  peerOnlyEndpoint,
  isPeerOnlyEndpoint,
  storedPeerOnlyHosts,
  withPolicy,
  type StoredPeerOnlyHost,
} from "./peer-only-endpoint.ts";

export interface PeerOnlyHostsOptions {
  readonly client: Pick<KubeClient, "get" | "create" | "update" | "delete">;
  readonly namespace: string;
  readonly geoTag: string;
  readonly peers: Pick<Peers, "addHost" | "removeHost" | "sessions">;
  readonly views: Pick<PeerViews, "of">;
  readonly fleet?: (zone: string) => FleetState;
  readonly hostStates?: Pick<HostStates, "get" | "set" | "release">;
  readonly endpoints: Pick<Lister<DnsEndpoint>, "get" | "list">;
  /** The load-balanced zones that are currently served. */
  readonly zones: () => readonly string[];
  /** Finds a zone's ZoneDelegation, on which events are recorded. */
  readonly zoneObject: (zone: string) => ZoneDelegation | undefined;
  readonly events: Pick<EventRecorder, "record">;
  readonly tasks: TaskScope;
  /** Only the leader writes DNSEndpoints. */
  readonly isLeader: () => boolean;
  readonly meter?: ControllerMeter | undefined;
}

interface PeerOnlyHost {
  readonly zone: string;
  /** The DNSEndpoint that stores it. */
  readonly key: string;
  readonly policy: PublishedPolicy | undefined;
  records: readonly DnsEndpointRecord[];
  decision?: DecisionRecord;
}

/** Later than any real creation time, so that every other object wins a conflict over a name. */
const youngest = "9999-12-31T23:59:59Z";
const listedHostsMax = 5;
/** DNSEndpoints per zone, until one is full. Sharding keeps each write small. */
const shards = 16;
/** A DNSEndpoint must fit in etcd's 1.5 MiB, and a weighted host with 57 addresses takes 4 KiB. */
const hostsPerShardMax = 200;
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
  readonly #client: EndpointClient;
  /** Hosts that local Gslbs own. */
  readonly #localHosts = new Set<string>();
  /** Local hosts that are still served from here, with the deadline in monotonic milliseconds. */
  readonly #handingOver = new Map<string, number>();
  readonly #hosts = new Map<string, PeerOnlyHost>();
  readonly #shards = new Map<string, Set<string>>();
  readonly #dirtyZones = new Set<string>();
  readonly #dirtyHosts = new Set<string>();
  readonly #reportedHosts = new Map<string, string>();
  #revision = 0;

  constructor(runtime: Pick<Runtime, "clock" | "log">, options: PeerOnlyHostsOptions) {
    super();
    this.#runtime = runtime;
    this.#options = options;
    this.#client = new EndpointClient(options.client, runtime.log);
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

  /** Loads the hosts that an earlier run stored. Call it after the local Gslbs have been registered. */
  load(): void {
    for (const object of this.#options.endpoints.list(this.#options.namespace)) {
      if (!isPeerOnlyEndpoint(object)) continue;
      const { zone, hosts } = storedPeerOnlyHosts(object);
      const storedKey = objectKey(object.metadata);
      for (const [host, stored] of hosts) {
        const isOfZone = canonicalName(zoneOf(host, this.#options.zones()) ?? "") === zone;
        if (isOfZone && !this.#localHosts.has(host) && !this.#hosts.has(host))
          this.#adopt(host, { zone, storedKey, ...stored });
      }
      this.controller.enqueue(storedKey);
    }
  }

  get hosts(): Iterable<string> {
    return this.#hosts.keys();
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
    if (known !== undefined) {
      this.#handingOver.set(name, this.#runtime.clock.monotonicMs() + handOverMsMax);
      this.controller.enqueueAfter(known.key, handOverMsMax);
    }
    this.#options.peers.addHost(name, thresholdSeconds, hasReport);
  }

  /** Called when no local Gslb owns a host any more. It becomes peer-only if a peer declares it. */
  removeHost(host: string): void {
    const name = canonicalName(host);
    this.#localHosts.delete(name);
    this.#handingOver.delete(name);
    this.#options.hostStates?.release(name);
    const zone = zoneOf(name, this.#options.zones());
    const declaring = this.#sessions(zone ?? "").filter(({ transferredView }) =>
      transferredView.declares(name),
    );
    if (zone === undefined || declaring.length === 0) {
      this.#drop(name);
      return this.#options.peers.removeHost(name);
    }
    const policy = declaring
      .map(({ transferredView }) => transferredView.policy(name))
      .find((each) => each !== undefined);
    this.#adopt(name, { zone: canonicalName(zone), policy });
    this.touchZone(zone);
  }

  /** Called when a peer's declared hosts or their policies change. The work is batched in a microtask. */
  touchZone(zone: string): void {
    this.#dirtyZones.add(canonicalName(zone));
    if (this.#dirtyZones.size > 1) return;
    this.#options.tasks.start("sync hosts declared by peers", async () => {
      await Promise.resolve();
      const zones = [...this.#dirtyZones];
      this.#dirtyZones.clear();
      for (const each of zones) this.#syncZone(each);
    });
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
    this.#dirtyHosts.add(host);
    if (this.#dirtyHosts.size > 1) return;
    this.#options.tasks.start("plan hosts declared by peers", async () => {
      await Promise.resolve();
      const hosts = [...this.#dirtyHosts];
      this.#dirtyHosts.clear();
      for (const each of hosts) if (this.#hosts.has(each)) this.#planAndStore(each);
    });
  }

  /** Called for every DNSEndpoint event. Enqueues a peer-only DNSEndpoint that differs from the plan. */
  touchEndpoint(object: DnsEndpoint): void {
    const key = objectKey(object.metadata);
    const isOurs = isPeerOnlyEndpoint(object) || this.#shards.has(key);
    if (isOurs && !this.#isUpToDate(key)) this.controller.enqueue(key);
  }

  /** Called with a local Gslb's planned records. Completes the handover of their hosts. */
  handOver(records: readonly DnsEndpointRecord[]): void {
    if (this.#handingOver.size > 0)
      for (const { dnsName = "" } of records) this.#handOver(canonicalName(dnsName));
  }

  /** The planned records of a peer-only DNSEndpoint, stored or not: `none` if empty, `undefined` for other objects. */
  read(key: string): IndexedEndpoint | "none" | undefined {
    const stored = this.#options.endpoints.get(key);
    if (!isPeerOnlyEndpoint(stored) && !this.#shards.has(key)) return undefined;
    const records = this.#recordsOf(key);
    if (records.length === 0) return "none";
    return {
      source: { key, since: youngest, isOwn: false, records },
      object: stored ?? this.#desired(key, records),
    };
  }

  #syncZone(zone: string): void {
    const isServed = this.#options.zones().some((each) => canonicalName(each) === zone);
    const declared = isServed ? this.#declaredHosts(zone) : new Map<string, PublishedPolicy | undefined>();
    for (const [host, known] of [...this.#hosts]) {
      if (known.zone !== zone || declared.has(host) || this.#localHosts.has(host)) continue;
      // A peer that has not replied since startup may still declare it.
      if (isServed && !this.#isSettled(zone)) continue;
      this.#drop(host);
      this.#options.hostStates?.release(host);
      this.#options.peers.removeHost(host);
    }
    for (const [host, policy] of declared) {
      const known = this.#hosts.get(host);
      // Skip unchanged hosts: there may be thousands.
      const isSame = known?.zone === zone && deepEqual(policy ?? known.policy, known.policy);
      if (!isSame && !this.#localHosts.has(host)) this.#adopt(host, { zone, policy });
    }
    this.#reportHosts(zone);
  }

  /** The hosts of a zone that peers declare, each with the policy of the first peer, by geo tag, that publishes one. */
  #declaredHosts(zone: string): ReadonlyMap<string, PublishedPolicy | undefined> {
    const declared = new Map<string, PublishedPolicy | undefined>();
    const zones = this.#options.zones();
    for (const { transferredView } of this.#sessions(zone)) {
      for (const host of transferredView.hosts()) {
        if (declared.get(host) !== undefined || this.#localHosts.has(host)) continue;
        const isOfZone = canonicalName(zoneOf(host, zones) ?? "") === canonicalName(zone);
        if (!isOfZone || balancedHostProblem(host, zone) !== undefined) continue;
        declared.set(host, transferredView.policy(host));
      }
    }
    return declared;
  }

  /** Sorted by geo tag, so that every cluster picks the same policy. */
  #sessions(zone: string): ReturnType<Peers["sessions"]> {
    return [...this.#options.peers.sessions(zone)].sort((a, b) => (a.geoTag < b.geoTag ? -1 : 1));
  }

  /** Whether every peer has reported its declared hosts, or is unable to. */
  #isSettled(zone: string): boolean {
    return this.#options.peers.sessions(zone).every((session) => session.areDeclaredHostsKnown);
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
    const key = known?.zone === zone ? known.key : this.#chooseShard(zone, host, storedKey);
    const policy = declared.policy ?? known?.policy;
    this.#hosts.set(host, { zone, key, policy, records: known?.records ?? declared.records ?? [] });
    if (known === undefined) this.#revision += 1;
    const shard = this.#shards.get(key) ?? new Set<string>();
    this.#shards.set(key, shard.add(host));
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
    this.#revision += 1;
    this.#shards.get(known.key)?.delete(host);
    this.#changed(known.key);
  }

  /** Plans a host and enqueues its DNSEndpoint, because the decision may change even if the records do not. */
  #planAndStore(host: string): void {
    this.#plan(host);
    this.controller.enqueueAfter(this.#hosts.get(host)!.key, storeAfterMs);
  }

  #plan(host: string): void {
    const known = this.#hosts.get(host)!;
    const {
      records: planned,
      decision,
      standing,
      afterMs,
    } = planPeerOnlyHost({
      host,
      policy: known.policy,
      geoTag: this.#options.geoTag,
      fleet: this.#options.fleet?.(known.zone),
      state: this.#options.hostStates?.get(host),
      stored: known.records,
      views: this.#options.views.of(host),
      now: this.#runtime.clock.now(),
    });
    // During a handover, the standing is the Gslb's.
    if (!this.#localHosts.has(host)) this.#options.hostStates?.set(host, standing, known.policy);
    known.decision = { ...decision, zone: known.zone };
    const records = withPolicy(planned, known.policy);
    const { key } = known;
    if (afterMs !== undefined) this.controller.enqueueAfter(key, afterMs);
    if (deepEqual(records, known.records)) return;
    known.records = records;
    this.#changed(key);
  }

  #changed(key: string): void {
    this.emit("records", key);
    // Served immediately but stored after a delay, because a host usually gets its Gslb in all clusters at about the
    // same time.
    this.controller.enqueueAfter(key, storeAfterMs);
  }

  async #reconcile(key: string, signal: AbortSignal): Promise<void> {
    const nowMs = this.#runtime.clock.monotonicMs();
    for (const host of this.#shards.get(key) ?? []) {
      const remainingMs = (this.#handingOver.get(host) ?? Infinity) - nowMs;
      if (remainingMs <= 0) this.#handOver(host);
      else this.#plan(host);
      if (remainingMs > 0 && remainingMs < Infinity) this.controller.enqueueAfter(key, remainingMs);
    }
    if (this.#isUpToDate(key) || !this.#options.isLeader()) return;
    const records = this.#recordsOf(key);
    if (records.length === 0) {
      this.#shards.delete(key);
      this.#client.forget(key);
      await absentIfNotFound(this.#options.client.delete(dnsEndpointType, parseObjectKey(key), { signal }));
      return;
    }
    const desired = this.#desired(key, records);
    await this.#client.write({
      desired,
      mutate: (current) => withDesired(current, desired),
      current: this.#options.endpoints.get(key),
      decisions: this.#decisionsOf(key),
      signal,
    });
  }

  #isUpToDate(key: string): boolean {
    const stored = this.#options.endpoints.get(key);
    const records = this.#recordsOf(key);
    if (stored === undefined) return records.length === 0;
    return (
      deepEqual(stored.spec?.endpoints ?? [], records) &&
      withDecisions(stored, this.#decisionsOf(key)) === stored
    );
  }

  #decisionsOf(key: string): readonly DecisionRecord[] {
    return [...(this.#shards.get(key) ?? [])].sort().flatMap((host) => this.decision(host) ?? []);
  }

  #recordsOf(key: string): readonly DnsEndpointRecord[] {
    return [...(this.#shards.get(key) ?? [])].sort().flatMap((host) => this.#hosts.get(host)?.records ?? []);
  }

  #desired(key: string, records: readonly DnsEndpointRecord[]): DnsEndpoint {
    const [host = ""] = this.#shards.get(key) ?? [];
    return peerOnlyEndpoint(parseObjectKey(key), this.#hosts.get(host)?.zone ?? "", records);
  }

  /** A host stays where it is stored, so that a restart rewrites nothing. A full shard overflows into further ones. */
  #chooseShard(zone: string, host: string, storedKey: string | undefined): string {
    const prefix = `${this.#options.namespace}/meridian-fleet-${textHash(zone).toString(16)}-`;
    const hasRoom = (key: string): boolean => (this.#shards.get(key)?.size ?? 0) < hostsPerShardMax;
    if (storedKey?.startsWith(prefix) === true && hasRoom(storedKey)) return storedKey;
    let index = textHash(host) % shards;
    while (!hasRoom(`${prefix}${index}`)) index += shards;
    return `${prefix}${index}`;
  }

  /** Records an event on the ZoneDelegation whenever the set of hosts without a local Gslb changes. */
  #reportHosts(zone: string): void {
    const hosts = [...this.#hosts]
      .flatMap(([host, known]) => (known.zone === zone && !this.#localHosts.has(host) ? [host] : []))
      .sort();
    const text = hosts.join();
    if (text === (this.#reportedHosts.get(zone) ?? "")) return;
    this.#reportedHosts.set(zone, text);
    const object = this.#options.zoneObject(zone);
    if (hosts.length === 0 || object === undefined) return;
    const shown = hosts.slice(0, listedHostsMax).join(", ");
    const more = hosts.length > listedHostsMax ? ` and ${hosts.length - listedHostsMax} more` : "";
    const message = peerOnlyText(shown + more);
    this.#options.events.record(object, { type: "Normal", reason: "HostsWithoutGslb", message });
  }
}
