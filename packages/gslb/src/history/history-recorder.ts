import { EventEmitter } from "node:events";
import { WorkSlices } from "@meridian/dns";
import { deepEqual } from "@meridian/kube";
import { Wakeup, type Clock } from "@meridian/runtime";
import { backgroundClock } from "@meridian/runtime/internal";
import type { GslbsWithGrace } from "../cache/gslbs-with-grace.ts";
import type { GslbPlan } from "../decide/plan-gslb.ts";
import type { TrafficTracker } from "../fleet/traffic-tracker.ts";
import type { Peers } from "../peers/peers.ts";
import type { ZonePublisher } from "../publish/zone-publisher.ts";
import type { GslbController } from "../reconcile/gslb-controller.ts";
import type { PeerOnlyHosts } from "../reconcile/peer-only-hosts.ts";
import { omitUndefined } from "../resources/omit-undefined.ts";
import {
  packHosts,
  removalAlertMs,
  removalsSince,
  unpackHosts,
  type StoredHistory,
} from "../state/stored-history.ts";
import { BackgroundBatches } from "../tasks/background-batches.ts";
import { finish, type Steps } from "../tasks/steps.ts";
import { AddressOwners } from "./address-owners.ts";
import { fleetFacts, factChanges, type FleetFact } from "./fleet-facts.ts";
import { HistoryLog, type Change } from "./history-log.ts";
import { hostsOfPlan, peerOnlyHostsOf } from "./planned-hosts.ts";
import { ServedHosts } from "./served-hosts.ts";

export interface HistoryRecorderOptions {
  readonly geoTag: string;
  readonly cache: { readonly gslbs: Pick<GslbsWithGrace, "records"> };
  readonly gslbs: GslbController;
  readonly peerOnlyHosts: PeerOnlyHosts;
  readonly fleet: TrafficTracker;
  readonly peers: Peers;
  readonly publisher: Pick<ZonePublisher, "zoneOf">;
}

/** Limits the metric's series, and the entries that each scrape decompresses. */
const removedHostsMax = 100;

/** A Gslb's plan at some time. Without one, the key is that of a deleted Gslb or of a peer-only DNSEndpoint. */
interface Noted {
  readonly at: number;
  readonly plan: GslbPlan | undefined;
  readonly isDeleted: boolean;
}

/** The pause between rounds. */
const pauseMs = 250;
/** Hosts that are read in one event loop iteration. A failover takes several iterations, and waits for each batch. */
const batchSize = 10;
/** How many plans of one Gslb wait to be read. */
const notedMax = 4;
/** The limit for the hosts in unread plans that newer ones have replaced. The memory budget does not count those. */
const supersededHostsMax = 5_000;
/** Limits on the unread plans of deleted Gslbs, which can arrive faster than they are read. */
const deletedLimits = { plans: 16, hosts: 1_000 };
/** How long a zone may lag behind the plans. */
const lagMsMax = 30_000;

/** Compares each plan with the last one, and logs the differences. Plans are queued and compared later, so recording never delays an answer. */
export class HistoryRecorder extends EventEmitter<{ change: []; removed: [hosts: readonly string[]] }> {
  /** Resolves when the first plans have been read, or reading them has failed. */
  readonly started: Promise<void>;
  readonly owners: AddressOwners = new AddressOwners();
  readonly #clock: Clock;
  readonly #options: HistoryRecorderOptions;
  readonly #log = new HistoryLog();
  readonly #hosts: ServedHosts;
  readonly #noted = new Map<string, Noted[]>();
  readonly #read = new WeakSet<GslbPlan>();
  readonly #hostsByKey = new Map<string, readonly string[]>();
  /** When each host was dropped from a plan. It may be moving to another. */
  readonly #missing = new Map<string, number>();
  readonly #wakeup = new Wakeup();
  #facts: ReadonlyMap<string, FleetFact> = new Map();
  /** What held at startup, until it has been compared with the stored record. */
  #initial:
    | {
        readonly at: number;
        readonly hosts: readonly string[];
        readonly facts: ReadonlyMap<string, FleetFact>;
      }
    | undefined;
  #deletedRoom = { ...deletedLimits };
  #supersededHosts = 0;
  #isSubscribed = false;
  #packedHosts: Pick<StoredHistory, "hosts"> | undefined;
  readonly #started = Promise.withResolvers<void>();

  constructor(clock: Clock, options: HistoryRecorderOptions) {
    super();
    this.#clock = backgroundClock(clock);
    this.#options = options;
    this.#hosts = new ServedHosts(options.geoTag);
    this.started = this.#started.promise;
  }

  /** The latest hosts that were removed and have not returned, newest first, with the time in wall-clock milliseconds. */
  get removed(): readonly (readonly [host: string, at: number])[] {
    const since = this.#clock.now() - removalAlertMs;
    const removed = new Map<string, number>();
    for (const [host, at] of removalsSince(this.#log.entriesWith("HostRemoved"), since)) {
      if (!this.#hosts.has(host) && !removed.has(host)) removed.set(host, at);
      if (removed.size === removedHostsMax) break;
    }
    return [...removed];
  }

  /** The record to store. */
  get history(): StoredHistory {
    this.#packedHosts ??= omitUndefined({
      hosts: packHosts(this.#hosts.names.toSorted()),
    });
    return {
      writtenAt: this.#clock.now(),
      entries: this.#log.entries,
      ...this.#packedHosts,
      facts: [...this.#facts.keys()].sort(),
    };
  }

  /** Compresses the changed entries in time slices, so that `history` does not do it in one step. */
  async compress(): Promise<void> {
    const slices = new WorkSlices(this.#clock);
    for (const _ of this.#log.compress()) await slices.pause();
  }

  /** Adds what is stored. The first call also records what has changed while this replica was not running. */
  continueFrom(stored: StoredHistory | undefined): void {
    if (stored !== undefined) this.#log.continueFrom(stored);
    const initial = this.#initial;
    if (initial === undefined) return;
    this.#initial = undefined;
    const { at } = initial;
    // Another replica has kept running, and has recorded it all.
    if (stored !== undefined && stored.writtenAt > at) return;
    for (const fact of factChanges(stored?.facts ?? [], initial.facts)) this.#add(fact, at);
    const before = new Set(unpackHosts(stored?.hosts) ?? initial.hosts);
    for (const host of initial.hosts) if (!before.delete(host)) this.#add(this.#hosts.added(host), at);
    for (const host of before) if (!this.#hosts.has(host)) this.#missing.set(host, at);
    finish(this.#checkMissing());
    const isFirstRecord = stored === undefined && initial.hosts.length > 0;
    const hasOtherShares = !deepEqual(this.#log.entries.at(-1)?.shares ?? {}, this.#hosts.shares);
    if (isFirstRecord || hasOtherShares)
      this.#add({ cause: "Started", cluster: this.#options.geoTag }, this.#clock.now());
    this.#wakeup.wake();
  }

  /** Runs until the signal aborts. Call it once the zones are served, and again if it fails. */
  async run(signal: AbortSignal): Promise<void> {
    if (!this.#isSubscribed) await this.#subscribe(signal).finally(this.#started.resolve);
    for (;;) {
      if (this.#noted.size + this.#missing.size === 0) await this.#wakeup.wait(signal);
      await this.#clock.sleep(pauseMs, signal);
      await this.catchUp(signal);
    }
  }

  async #subscribe(signal: AbortSignal): Promise<void> {
    const { gslbs, peerOnlyHosts, fleet, peers } = this.#options;
    const [at, facts] = [this.#clock.now(), fleetFacts(fleet, peers)];
    const note = (key: string): void => this.#note(key);
    this.#facts = facts;
    fleet.on("refresh", () => this.#updateFacts());
    for (const key of [...gslbs.plans.keys(), ...peerOnlyHosts.keys]) note(key);
    gslbs.on("records", note);
    peerOnlyHosts.on("records", note);
    this.#isSubscribed = true;
    await this.#readNoted({ signal, isLogged: false });
    this.#initial = { at, facts, hosts: this.#hosts.names };
  }

  /** Reads the plans that are waiting. */
  async catchUp(signal: AbortSignal): Promise<void> {
    this.#updateFacts();
    await this.#readNoted({ signal, isLogged: true });
    await new WorkSlices(this.#clock).finish(this.#checkMissing());
  }

  #note(key: string): void {
    const { gslbs, cache } = this.#options;
    const plan = gslbs.plans.get(key)?.plan;
    const noted = this.#noted.get(key) ?? [];
    if (plan === undefined ? noted.length > 0 && noted.at(-1)!.plan === undefined : this.#read.has(plan))
      return;
    if (plan !== undefined) this.#read.add(plan);
    const isDeleted = cache.gslbs.records.get(key)?.deletedAt !== undefined;
    if (noted.length === notedMax || !this.#reserveSuperseded(noted.at(-1)?.plan)) noted.pop();
    const earlier = noted.filter((each) => plan !== undefined || this.#reserveDeleted(each));
    this.#noted.set(key, [...earlier, { at: this.#clock.now(), plan, isDeleted }]);
    this.#wakeup.wake();
  }

  /** Without room, only the net change to the next plan is logged. */
  #reserveSuperseded(plan: GslbPlan | undefined): boolean {
    const hostCount = this.#supersededHosts + (plan?.hosts.length ?? 0);
    if (hostCount > supersededHostsMax) return false;
    this.#supersededHosts = hostCount;
    return true;
  }

  /** Without room, the plan's changes are not logged. The removal of hosts from plans that were read still is. */
  #reserveDeleted({ plan }: Noted): boolean {
    if (plan === undefined) return true;
    const room = this.#deletedRoom;
    if (room.plans === 0 || room.hosts < plan.hosts.length) return false;
    room.plans -= 1;
    room.hosts -= plan.hosts.length;
    return true;
  }

  /** Newest first, so that each plan can be popped and freed when it is read. */
  #takeNoted(): (Noted & { readonly key: string })[] {
    const all = [...this.#noted].flatMap(([key, noted]) => noted.map((each) => ({ key, ...each })));
    this.#noted.clear();
    this.#deletedRoom = { ...deletedLimits };
    this.#supersededHosts = 0;
    return all.sort((a, b) => a.at - b.at).reverse();
  }

  async #readNoted({
    signal,
    isLogged,
  }: {
    readonly signal: AbortSignal;
    readonly isLogged: boolean;
  }): Promise<void> {
    const { geoTag, gslbs, peerOnlyHosts } = this.#options;
    const batches = new BackgroundBatches(this.#clock, { size: batchSize, gslbs });
    const unread = this.#takeNoted();
    while (unread.length > 0) {
      const { key, at, plan, isDeleted } = unread.pop()!;
      const hosts = new Set<string>();
      for (const seen of plan === undefined
        ? peerOnlyHostsOf(key, peerOnlyHosts)
        : hostsOfPlan(plan, { geoTag, isDeleted })) {
        hosts.add(seen.host);
        this.#missing.delete(seen.host);
        if (seen.decision !== undefined) this.owners.add(seen.decision);
        for (const change of this.#hosts.set(seen)) if (isLogged) this.#add(change, at);
        if (batches.add()) await batches.pause(signal);
      }
      for (const host of this.#hostsByKey.get(key) ?? []) if (!hosts.has(host)) this.#missing.set(host, at);
      if (hosts.size === 0) this.#hostsByKey.delete(key);
      else this.#hostsByKey.set(key, [...hosts]);
    }
  }

  /** A host is removed once the zone lacks it. One that a plain DNSEndpoint has taken over is only forgotten. */
  *#checkMissing(): Steps {
    const { publisher, gslbs, peerOnlyHosts } = this.#options;
    const now = this.#clock.now();
    const removed: string[] = [];
    for (const host of [...this.#missing.keys()]) {
      yield;
      const at = this.#missing.get(host);
      if (at === undefined) continue;
      const isRecent = Math.abs(now - at) < lagMsMax;
      // Thousands of hosts may be waiting for their next owner, and reading the zone costs much more.
      if (isRecent && gslbs.claims.holder(host) !== undefined) continue;
      const isServed = (publisher.zoneOf(host)?.recordSetsOf(host).length ?? 0) > 0;
      if (isServed && isRecent) continue;
      this.#missing.delete(host);
      if (isServed && (gslbs.claims.holder(host) !== undefined || peerOnlyHosts.has(host))) continue;
      const change = this.#hosts.remove(host);
      this.#packedHosts = undefined;
      if (isServed) continue;
      this.#add(change, at);
      removed.push(host);
    }
    if (removed.length > 0) this.emit("removed", removed.sort());
  }

  #updateFacts(): void {
    const before = this.#facts.keys();
    this.#facts = fleetFacts(this.#options.fleet, this.#options.peers);
    for (const fact of factChanges(before, this.#facts)) this.#add(fact, this.#clock.now());
  }

  #add(change: Omit<Change, "at" | "shares">, at: number): void {
    if (change.cause === "HostAdded") this.#packedHosts = undefined;
    this.#log.add({ at: Math.round(at), ...change, shares: this.#hosts.shares });
    this.emit("change");
  }
}
