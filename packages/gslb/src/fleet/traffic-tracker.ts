import { EventEmitter } from "node:events";
import { deepEqual, ownField } from "@meridian/kube";
import type { Clock } from "@meridian/runtime";
import type { ConfigMapWatcher } from "../cache/config-map-watcher.ts";
import { steadyTraffic, type Drain, type TrafficState } from "../decide/traffic/traffic-state.ts";
import type { ZoneMembers } from "../delegation/discovery/zone-members.ts";
import type { ServedZones } from "../delegation/served-zones.ts";
import { canonicalName } from "../names/dns-name.ts";
import { isSameTag } from "../names/geo-tag.ts";
import type { Peers } from "../peers/peers.ts";
import type { LocalFailback } from "../reports/failback-object.ts";
import type { PeerClocks } from "../reports/peer-clocks.ts";
import type { PeerReports } from "../reports/peer-reports.ts";
import type { StandingTracker } from "../standing/standing-tracker.ts";
import type { ZoneStanding } from "../standing/zone-standing.ts";
import type { TaskScope } from "../tasks/task-scope.ts";
import { textHash } from "../text/text-hash.ts";
import { localDrains, type LocalDrain } from "./local-drains.ts";
import { WallClockTimer } from "./wall-clock-timer.ts";
import { zoneDrains, type PeerFacts, type ZoneDrains } from "./zone-drains.ts";

export interface TrafficTrackerOptions {
  readonly geoTag: string;
  readonly watcher: ConfigMapWatcher;
  readonly standings: StandingTracker;
  readonly clocks: PeerClocks;
  readonly reports: PeerReports;
  readonly peers: Peers;
  readonly members: ZoneMembers;
  readonly servedZones: ServedZones;
  readonly tasks: TaskScope;
}

/** What is known about one zone's clusters. */
export interface ZoneStatus extends ZoneDrains {
  readonly peers: readonly PeerFacts[];
  readonly standing: ZoneStanding | undefined;
  /** When each flapping cluster is expected to be trusted again, in wall-clock milliseconds. */
  readonly dampedUntil: ReadonlyMap<string, number>;
  readonly state: TrafficState;
}

interface TrafficTrackerEvents {
  /** The result of `of` has changed in a way that affects these hosts of a zone. */
  change: [zone: string, hosts: ReadonlySet<string> | "all"];
  /** The result of `of` has changed in a way that affects the hosts with a failback delay. */
  failbackChange: [];
  /** `local` and the entries of `zones` in the argument have been recomputed, and may be unchanged. */
  refresh: [zones: ReadonlyMap<string, ZoneStatus>];
}

/** Combines local drains, peer reports and the standings into each zone's `TrafficState`. */
export class TrafficTracker extends EventEmitter<TrafficTrackerEvents> {
  readonly #clock: Clock;
  readonly #options: TrafficTrackerOptions;
  readonly #expiry: WallClockTimer;
  #zones: ReadonlyMap<string, ZoneStatus> = new Map();
  #local: readonly LocalDrain[] = [];
  #requestsDigest: number | undefined;
  /** When the next drain or damping of any zone ends or moves on, in wall-clock milliseconds. */
  #nextChangeAt = Infinity;

  constructor(clock: Clock, options: TrafficTrackerOptions) {
    super();
    this.#clock = clock;
    this.#options = options;
    const { watcher, standings, reports, peers, members, servedZones, tasks } = options;
    const refresh = (): void => this.refresh();
    this.#expiry = new WallClockTimer(clock, tasks.signal, refresh);
    watcher.on("change", refresh);
    reports.on("change", (zone) => this.refresh(zone));
    members.on("change", (zone) => this.refresh(zone));
    servedZones.on("change", refresh);
    standings.on("change", (zone) => this.refresh(zone));
    peers.on("reachabilityChange", ({ zone }) => this.refresh(zone));
    peers.on("authenticated", ({ zone }) => this.refresh(zone));
    peers.on("declaredHostsChange", (zone) => this.refresh(zone));
  }

  of(zone: string): TrafficState {
    return this.#zones.get(canonicalName(zone))?.state ?? steadyTraffic;
  }

  /** By canonical zone name. */
  get zones(): ReadonlyMap<string, ZoneStatus> {
    return this.#zones;
  }

  get local(): readonly LocalDrain[] {
    return this.#local;
  }

  get failbacks(): readonly LocalFailback[] {
    return this.#options.standings.failbacks;
  }

  /** A digest of the ConfigMaps of the active drains and failback requests that this cluster stores. */
  get requestsDigest(): number {
    return (this.#requestsDigest ??= textHash(
      [...this.#local, ...this.failbacks]
        .filter(({ state }) => state === "active")
        .map(({ object: { metadata, data } }) => JSON.stringify([metadata.uid, metadata.annotations, data]))
        .sort()
        .join(),
    ));
  }

  /** The geo tags of the peers that cannot learn of drains: k8gb and older versions. */
  get peersWithoutDrains(): readonly string[] {
    const peers = [...this.#zones.values()].flatMap((zone) => zone.peers);
    return [...new Set(peers.flatMap(({ geoTag, report }) => (report === "none" ? [geoTag] : [])))].sort();
  }

  /** The geo tags of the peers that publish no standing, and so ignore failback requests. */
  get peersWithoutFailbacks(): readonly string[] {
    const { peers, reports } = this.#options;
    const sessions = [...this.#zones.keys()].flatMap((zone) => peers.sessions(zone));
    const older = sessions.filter((session) => reports.publishesStanding(session) === false);
    return [...new Set(older.map(({ geoTag }) => geoTag))].sort();
  }

  /** @param only limits the refresh to this zone if possible, because losing a peer emits one event per zone */
  refresh(only?: string): void {
    const { geoTag, watcher, peers, members, servedZones } = this.#options;
    const now = this.#clock.now();
    const hasPeerKey = peers.key !== undefined;
    const localBefore = activeOf(this.#local);
    this.#local = localDrains(watcher.objects, { geoTag, geoTags: members.geoTags, hasPeerKey, now });
    this.#requestsDigest = undefined;
    const local = activeOf(this.#local);
    const before = this.#zones;
    const isPartial =
      only !== undefined &&
      servedZones.holder(only) !== undefined &&
      now < this.#nextChangeAt &&
      deepEqual(local, localBefore);
    const zones = isPartial ? [canonicalName(only)] : servedZones.zones.map(canonicalName);
    const refreshed = new Map(zones.map((zone) => [zone, this.#statusOf(zone, local, now)]));
    this.#zones = isPartial ? new Map([...before, ...refreshed]) : refreshed;

    const drains = [...local, ...[...this.#zones.values()].flatMap(({ active }) => active)];
    const dampings = [...this.#zones.values()].flatMap(({ dampedUntil }) => [...dampedUntil.values()]);
    const times = [
      ...drains.map(({ until = Infinity }) => until),
      ...this.#local.flatMap((each) => (each.state === "active" ? (each.nextAt ?? []) : [])),
      ...dampings.filter((until) => until > now),
    ];
    this.#nextChangeAt = times.reduce((first, time) => Math.min(first, time), Infinity);
    this.#expiry.set(this.#nextChangeAt);
    for (const [zone, { state }] of refreshed)
      this.#emitChanges(zone, before.get(zone)?.state ?? steadyTraffic, state);
    this.emit("refresh", refreshed);
  }

  #statusOf(zone: string, local: readonly Drain[], now: number): ZoneStatus {
    const { geoTag: self, reports, standings, clocks } = this.#options;
    const sessions = this.#options.peers.sessions(zone);
    const peers = sessions.map((session) => ({
      geoTag: session.geoTag,
      report: reports.of(session),
      isUp: session.contact.isUp,
      sharesKey: session.sharedKey !== undefined,
      isPolled: session.contact.mode === "questions",
    }));
    const { active, reported } = zoneDrains({ zone, self, local, peers, now });
    const standing = standings.of(zone);
    const clockOffsets = Object.fromEntries(
      sessions.map((session) => [session.geoTag, clocks.offsetOf(session)]),
    );
    // A lost peer cannot publish the end of its damping.
    const isLost = (geoTag: string): boolean => peers.some((peer) => peer.geoTag === geoTag && !peer.isUp);
    const ends = Object.entries(standing?.flappingUntil ?? {})
      .map(([geoTag, until]) => [geoTag, until - (ownField(clockOffsets, geoTag) ?? 0)] as const)
      .filter(([geoTag, until]) => until > now || !isLost(geoTag));
    const state = {
      ...standing?.state,
      drains: active,
      flapping: ends.map(([geoTag]) => geoTag),
      standingPeers: sessions.flatMap((session) =>
        reports.publishesStanding(session) === true ? [session.geoTag] : [],
      ),
      clockOffsets,
      ownOutageEnd: legacyOutageEnd(self, peers, now),
    };
    return { active, reported, peers, standing, dampedUntil: new Map(ends), state };
  }

  #emitChanges(zone: string, before: TrafficState, after: TrafficState): void {
    const changed = [
      ...missingFrom(before.drains, after.drains),
      ...missingFrom(after.drains, before.drains),
    ];
    if (!deepEqual(before.flapping, after.flapping) || changed.some(({ hosts }) => hosts === undefined))
      this.emit("change", zone, "all");
    else if (changed.length > 0)
      this.emit("change", zone, new Set(changed.flatMap(({ hosts = [] }) => hosts)));
    const hasNewEvent = (after.events?.at(-1)?.number ?? 0) > (before.events?.at(-1)?.number ?? 0);
    const fields = ["returning", "isolatedSince", "clockOffsets"] as const;
    if (hasNewEvent || fields.some((field) => !deepEqual(before[field], after[field])))
      this.emit("failbackChange");
  }
}

/** The latest recovery of this cluster in the peers' records for 0.2.0. A clock that is ahead must not extend a delay. */
function legacyOutageEnd(self: string, peers: readonly PeerFacts[], now: number): number | undefined {
  const outages = peers.flatMap(({ report }) => (typeof report === "object" ? report.legacyOutages : []));
  const ends = outages.flatMap(({ geoTag, end }) => (isSameTag(geoTag, self) ? (end ?? []) : []));
  return ends.length === 0 ? undefined : Math.min(now, Math.max(...ends));
}

function missingFrom(known: readonly Drain[], drains: readonly Drain[]): readonly Drain[] {
  const texts = new Set(known.map((drain) => JSON.stringify(drain)));
  return drains.filter((drain) => !texts.has(JSON.stringify(drain)));
}

function activeOf(local: readonly LocalDrain[]): readonly Drain[] {
  return local.flatMap((each) => (each.state === "active" ? [each.drain] : []));
}
