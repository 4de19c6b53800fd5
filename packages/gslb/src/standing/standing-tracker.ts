import { EventEmitter } from "node:events";
import { deepEqual, ownField } from "@meridian/kube";
import type { Runtime } from "@meridian/runtime";
import type { ConfigMapWatcher } from "../cache/config-map-watcher.ts";
import type { ServedZones } from "../delegation/served-zones.ts";
import { canonicalName } from "../names/dns-name.ts";
import { maxHoldMs } from "../peers/flap-damping.ts";
import type { PeerSession } from "../peers/peer-session.ts";
import type { Peers } from "../peers/peers.ts";
import type { Leadership } from "../replicas/leadership.ts";
import { localFailbacks, type LocalFailback } from "../reports/failback-object.ts";
import type { PeerClocks } from "../reports/peer-clocks.ts";
import type { PeerReports } from "../reports/peer-reports.ts";
import type { HostStates } from "./host-states.ts";
import {
  alignedOutage,
  nextOutages,
  resumedOutage,
  type FleetObservation,
  type Outages,
  type PeerObservation,
} from "./outages.ts";
import { ParentProbe } from "./parent-probe.ts";
import { ProcessClock, tickMs, type ProcessTime } from "./process-clock.ts";
import { SiblingContacts, type SiblingContactsOptions } from "./sibling-contacts.ts";
import type { StandingStore } from "./standing-store.ts";
import { initialStanding, nextStanding, type ClusterStanding, type Evidence } from "./verdicts.ts";
import { zoneStanding, type ZoneStanding } from "./zone-standing.ts";

export interface StandingTrackerOptions extends SiblingContactsOptions {
  readonly geoTag: string;
  readonly peers: Peers;
  readonly reports: PeerReports;
  readonly clocks: Pick<PeerClocks, "offsetOf">;
  readonly servedZones: ServedZones;
  readonly failbackWatcher: ConfigMapWatcher;
  readonly store: StandingStore;
  readonly hostStates: Pick<HostStates, "longestDelaySeconds">;
  readonly leadership: Pick<Leadership, "isLeading" | "otherLeaderSeenAtMs">;
  /** The polling interval if heartbeats are disabled, and otherwise 0. */
  readonly pollingLagMs: number;
  /** Whether the servers of a zone's parent respond. Absent if no edge DNS server is configured. */
  readonly parentResponds: ((zone: string, signal: AbortSignal) => Promise<boolean>) | undefined;
}

interface TrackedZone {
  outages: Outages;
  readonly probe: ParentProbe;
  readonly siblings: SiblingContacts;
  /** Since when each peer that has a verdict has not been one of the zone's peers. */
  removedSince: ReadonlyMap<string, number>;
  result?: ZoneStanding;
}

/** 30 s, and a margin because the end of a cut can take longer to notice than its start. */
const longOutageMs = 31_000;
/** After a start or a pause, a peer's report on it has arrived once the peer has been reachable for this long. */
const catchUpMs = 4_000;
/**
 * At the longest hold, outages are reported only this often, which limits the writes of a cluster that keeps flapping. It is
 * a minute, less the second by which a published end is rounded up.
 */
const dampedReportIntervalMs = 59_000;
/** Longer than a peer reports an outage, so that one that is missing only briefly does not have it judged twice. */
const removedPeerLifetimeMs = 600_000;

interface StandingTrackerEvents {
  /** A zone's standing has changed. `zone` is undefined if any zone's may have. */
  change: [zone: string | undefined];
}

/** Feeds what this replica observes to the rules in outages.ts and verdicts.ts, and stores their results. */
export class StandingTracker extends EventEmitter<StandingTrackerEvents> {
  readonly #runtime: Pick<Runtime, "clock">;
  readonly #options: StandingTrackerOptions;
  readonly #clock: ProcessClock;
  readonly #zones = new Map<string, TrackedZone>();
  /** For each peer that has been reachable: since when it is without a break, and when that last lasted for `catchUpMs`. */
  readonly #contacts = new WeakMap<PeerSession, { since: number | undefined; caughtUpAt: number }>();
  #failbacks: readonly LocalFailback[] = [];
  #servingSince = Infinity;
  #driftMs = 0;
  #isStopping = false;

  constructor(runtime: Pick<Runtime, "clock">, options: StandingTrackerOptions) {
    super();
    this.#runtime = runtime;
    this.#options = options;
    this.#clock = new ProcessClock(runtime.clock);
    const { peers, reports, servedZones, failbackWatcher, store } = options;
    const update = (): void => this.#update();
    peers.on("reachabilityChange", ({ zone }) => this.#update({ only: zone }));
    reports.on("change", (zone) => this.#update({ only: zone }));
    servedZones.on("change", update);
    failbackWatcher.on("change", () => this.#update({ isChanged: true }));
    store.on("adopt", (kind) => kind !== "host" && update());
  }

  /** `undefined` for a zone that is not served. */
  of(zone: string): ZoneStanding | undefined {
    return this.#zones.get(zone)?.result;
  }

  /** The failback ConfigMaps of this cluster. */
  get failbacks(): readonly LocalFailback[] {
    return this.#failbacks;
  }

  /** See `ReplicaState.contacts`. */
  contacts(zone: string): readonly string[] {
    const time = this.#clock.read();
    if (this.#zones.get(zone)?.siblings.update(time.runningSince) !== true) return [];
    const sessions = this.#options.peers.sessions(zone);
    return sessions.filter((session) => this.#hasCaughtUp(session, time)).map(({ geoTag }) => geoTag);
  }

  /** Called when this replica starts to answer. Peers may count it as down until then. */
  startServing(): void {
    this.#servingSince = this.#clock.read().now;
  }

  /**
   * Reads the peers' reports before a planned shutdown. The next process would take an outage that is still unjudged for a
   * crash, and without NOTIFY, a short cut that only the peer noticed stays unjudged until the next poll.
   */
  prepareRestart(): void {
    this.#isStopping = true;
    for (const zone of this.#zones.keys())
      for (const session of this.#options.peers.sessions(zone)) session.handleNotify();
  }

  async run(signal: AbortSignal): Promise<void> {
    for (;;) {
      this.#options.store.followLeader();
      this.#update();
      await this.#runtime.clock.sleep(tickMs, signal);
    }
  }

  /** @param only limits the update to this zone if possible, because losing a peer emits one event per zone */
  #update({ isChanged = false, only }: { isChanged?: boolean; only?: string } = {}): void {
    const { failbackWatcher } = this.#options;
    const time = this.#clock.read();
    // Drains expire by the wall clock, so a jump of it is a change.
    isChanged ||= time.driftMs !== this.#driftMs;
    this.#driftMs = time.driftMs;
    if (isChanged || this.#failbacks.length > 0)
      this.#failbacks = localFailbacks(failbackWatcher.objects, time.now + time.driftMs);
    const scope = !isChanged && only !== undefined && this.#zones.has(only) ? only : undefined;
    for (const zone of scope === undefined ? this.#retainServedZones() : [scope]) {
      const tracked = this.#zones.get(zone) ?? this.#track(zone, time);
      const before = tracked.result;
      tracked.result = this.#step(zone, tracked, time);
      isChanged ||= !deepEqual(tracked.result, before);
    }
    if (isChanged) this.emit("change", scope);
  }

  /** Forgets the zones that are no longer served. @returns the served ones */
  #retainServedZones(): ReadonlySet<string> {
    const zones = new Set(this.#options.servedZones.zones.map(canonicalName));
    for (const [zone, { probe }] of this.#zones) {
      if (zones.has(zone)) continue;
      probe.setNeeded(false);
      this.#zones.delete(zone);
    }
    return zones;
  }

  #track(zone: string, { now }: ProcessTime): TrackedZone {
    const { store, tasks, parentResponds } = this.#options;
    const stored = Object.entries(store.get("outages", zone) ?? {});
    const tracked = {
      outages: Object.fromEntries(stored.map(([geoTag, outage]) => [geoTag, resumedOutage(outage, now)])),
      removedSince: new Map(),
      probe: new ParentProbe(this.#runtime.clock, tasks, (signal) => parentResponds!(zone, signal)),
      siblings: new SiblingContacts(zone, this.#options, () => this.#update()),
    };
    this.#zones.set(zone, tracked);
    return tracked;
  }

  #step(zone: string, tracked: TrackedZone, time: ProcessTime): ZoneStanding {
    const { geoTag: self, store, hostStates, leadership, pollingLagMs, parentResponds } = this.#options;
    const sessions = this.#options.peers.sessions(zone);
    const peers = sessions.map((session) => this.#observe(session, time));
    const seen = { self, peers, parent: tracked.probe.result, longMs: longOutageMs + pollingLagMs, ...time };
    tracked.outages = this.#shared(zone, nextOutages(tracked.outages, seen));
    const isAnyLost = Object.values(tracked.outages).some(({ end }) => end === undefined);
    tracked.probe.setNeeded(isAnyLost && hostStates.longestDelaySeconds > 0 && parentResponds !== undefined);

    const evidence: Evidence = {
      ...seen,
      outages: tracked.outages,
      requests: this.#failbacks.flatMap((each) => (each.state === "active" ? [each.request] : [])),
      isCatchingUp: (geoTag) =>
        !this.#hasCaughtUp(
          sessions.find((session) => session.geoTag === geoTag)!,
          time,
        ),
    };
    const before = store.get("cluster", zone) ?? initialStanding;
    const canJudge = tracked.siblings.update(time.runningSince);
    const standing = withoutRemovedPeers(canJudge ? nextStanding(before, evidence) : before, tracked, seen);
    const wasDown = Object.entries(standing.verdicts).some(
      ([geoTag, verdict]) => verdict.fault === "down" && verdict !== before.verdicts[geoTag],
    );
    // A stopping leader releases its Lease at once, and may have no successor.
    const isLastWriter = this.#isStopping && leadership.otherLeaderSeenAtMs === undefined;
    if (wasDown || (isLastWriter && standing !== before)) store.saveWithoutLeader("cluster", zone);
    if (standing !== before) store.set("cluster", zone, standing);
    return zoneStanding(standing, evidence, {
      dampsPeers: pollingLagMs === 0,
      longestDelayMs: hostStates.longestDelaySeconds * 1000,
    });
  }

  #hasCaughtUp(session: PeerSession, { runningSince }: ProcessTime): boolean {
    const { caughtUpAt = -Infinity } = this.#contacts.get(session) ?? {};
    return caughtUpAt >= runningSince || this.#zones.get(session.zone)?.siblings.has(session.geoTag) === true;
  }

  #observe(session: PeerSession, { now, runningSince }: ProcessTime): PeerObservation {
    const { reachability } = session.link;
    let contact = this.#contacts.get(session);
    if (reachability === "reachable") {
      contact ??= { since: now, caughtUpAt: -Infinity };
      contact.since ??= now;
      if (now >= Math.max(contact.since, runningSince, this.#servingSince) + catchUpMs)
        contact.caughtUpAt = now;
      this.#contacts.set(session, contact);
    } else if (contact !== undefined && reachability === "unreachable") contact.since = undefined;
    const report = this.#options.reports.of(session);
    const silenceMs = this.#runtime.clock.monotonicMs() - (session.contact.lastResponseAtMs ?? -Infinity);
    return {
      geoTag: session.geoTag,
      reachability,
      respondedAt: session.heartbeat?.status === "alive" ? now : now - silenceMs,
      isOutageReportable: contact !== undefined && !this.#isFullyDamped(session),
      report: report === "none" ? undefined : report,
      publishesStanding: this.#options.reports.publishesStanding(session),
    };
  }

  /** Whether another outage would extend the damping of either end of a link by under a minute, and start no delay. */
  #isFullyDamped(session: PeerSession): boolean {
    const { geoTag, clocks, hostStates } = this.#options;
    const ends = this.of(session.zone)?.flappingUntil;
    const [own = 0, peers = 0] = [ownField(ends, geoTag), ownField(ends, session.geoTag)];
    const remainingMs = Math.max(own, peers - clocks.offsetOf(session)) - this.#runtime.clock.now();
    return hostStates.longestDelaySeconds === 0 && remainingMs > maxHoldMs - dampedReportIntervalMs;
  }

  /**
   * Each replica reports the outages that it sees. The leader stores its own for a restart, and the others take over its
   * IDs, so that all publish the same view.
   */
  #shared(zone: string, outages: Outages): Outages {
    const { store, leadership, hostStates } = this.#options;
    const entries = Object.entries(outages);
    if (leadership.isLeading) {
      // Without a failback delay, a short outage is not worth a write.
      const kept = entries.flatMap(([geoTag, outage]) =>
        outage.isLong || (outage.isReportable && hostStates.longestDelaySeconds > 0)
          ? [[geoTag, { ...outage, isolatedSince: undefined, heldUntil: undefined }] as const]
          : [],
      );
      store.set("outages", zone, kept.length === 0 ? undefined : Object.fromEntries(kept));
      return outages;
    }
    const stored = store.get("outages", zone);
    return Object.fromEntries(
      entries.map(([geoTag, outage]) => {
        const storedOutage = ownField(stored, geoTag);
        return [geoTag, storedOutage === undefined ? outage : alignedOutage(outage, storedOutage)];
      }),
    );
  }
}

/** Drops the verdicts on the reports of peers that have left the fleet. Returns `standing` itself if there are none. */
function withoutRemovedPeers(
  standing: ClusterStanding,
  tracked: TrackedZone,
  { peers, now }: FleetObservation,
): ClusterStanding {
  const verdicts = Object.entries(standing.verdicts);
  const removed = verdicts.filter(([geoTag]) => !peers.some((peer) => peer.geoTag === geoTag));
  tracked.removedSince = new Map(
    removed.map(([geoTag]) => [geoTag, tracked.removedSince.get(geoTag) ?? now]),
  );
  const kept = verdicts.filter(
    ([geoTag]) => (tracked.removedSince.get(geoTag) ?? now) > now - removedPeerLifetimeMs,
  );
  return kept.length === verdicts.length ? standing : { ...standing, verdicts: Object.fromEntries(kept) };
}
