import { EventEmitter } from "node:events";
import { deepEqual } from "@meridian/kube";
import type { Clock } from "@meridian/runtime";
import { canonicalName } from "../decide/dns-name.ts";
import { steadyFleet, type Drain, type FleetState } from "../decide/traffic/fleet-state.ts";
import { isSameTag } from "../decide/geo-tag.ts";
import type { ZoneMembers } from "../delegation/discovery/zone-members.ts";
import type { ServedZones } from "../delegation/served-zones.ts";
import type { Peers } from "../peers/peers.ts";
import type { TaskScope } from "../tasks/task-scope.ts";
import type { DrainWatcher } from "./drain-watcher.ts";
import { localDrains, type LocalDrain } from "./local-drains.ts";
import type { PeerReports } from "./peer-reports.ts";
import { WallClockTimer } from "./wall-clock-timer.ts";
import { zoneDrains, type PeerFacts, type ZoneDrains } from "./zone-drains.ts";

export interface FleetStatusOptions {
  readonly geoTag: string;
  readonly watcher: DrainWatcher;
  readonly reports: PeerReports;
  readonly peers: Peers;
  readonly members: ZoneMembers;
  readonly servedZones: ServedZones;
  readonly tasks: TaskScope;
}

/** What is known about one zone's clusters. */
export interface ZoneStatus extends ZoneDrains {
  readonly peers: readonly PeerFacts[];
  readonly state: FleetState;
}

const clockSkewMsMax = 60_000;

interface FleetStatusEvents {
  /** The result of `of` has changed in a way that affects these hosts of a zone. */
  change: [zone: string, hosts: ReadonlySet<string> | "all"];
  /** `ownOutageEnd` has changed for some zone. */
  ownOutageChange: [];
  /** `zones` and `local` have been recomputed, and may be unchanged. */
  refresh: [];
}

/** Combines local drains, peer reports and flap damping into each zone's `FleetState`. */
export class FleetStatus extends EventEmitter<FleetStatusEvents> {
  readonly #clock: Clock;
  readonly #options: FleetStatusOptions;
  readonly #expiry: WallClockTimer;
  #zones: ReadonlyMap<string, ZoneStatus> = new Map();
  #local: readonly LocalDrain[] = [];
  /** The latest recovery of this cluster that a peer has reported, by zone. A peer that restarts forgets it. */
  readonly #recoveries = new Map<string, number>();

  constructor(clock: Clock, options: FleetStatusOptions) {
    super();
    this.#clock = clock;
    this.#options = options;
    const { watcher, reports, peers, members, servedZones, tasks } = options;
    const refresh = (): void => this.refresh();
    this.#expiry = new WallClockTimer(clock, tasks.signal, refresh);
    watcher.on("change", refresh);
    reports.on("change", refresh);
    members.on("change", refresh);
    servedZones.on("change", refresh);
    peers.on("flappingChange", refresh);
    peers.on("reachabilityChange", refresh);
    peers.on("authenticated", refresh);
    peers.on("declaredHostsChange", refresh);
  }

  of(zone: string): FleetState {
    return this.#zones.get(canonicalName(zone))?.state ?? steadyFleet;
  }

  /** By canonical zone name. */
  get zones(): ReadonlyMap<string, ZoneStatus> {
    return this.#zones;
  }

  get local(): readonly LocalDrain[] {
    return this.#local;
  }

  /** The geo tags of the peers that cannot learn of drains: k8gb and older versions. */
  get peersWithoutDrains(): readonly string[] {
    const peers = [...this.#zones.values()].flatMap((zone) => zone.peers);
    return [...new Set(peers.flatMap(({ geoTag, report }) => (report === "none" ? [geoTag] : [])))].sort();
  }

  refresh(): void {
    const { geoTag, watcher, peers, members, servedZones } = this.#options;
    const now = this.#clock.now();
    const hasPeerKey = peers.key !== undefined;
    this.#local = localDrains(watcher.objects, { geoTag, geoTags: members.geoTags, hasPeerKey, now });
    const local = this.#local.flatMap((each) => (each.state === "active" ? [each.drain] : []));
    const before = this.#zones;
    const zones = servedZones.zones.map(canonicalName);
    this.#zones = new Map(zones.map((zone) => [zone, this.#statusOf(zone, local, now)]));

    const drains = [...local, ...[...this.#zones.values()].flatMap(({ active }) => active)];
    this.#expiry.set(drains.map(({ until = Infinity }) => until));
    for (const [zone, { state }] of this.#zones)
      this.#emitChanges(zone, before.get(zone)?.state ?? steadyFleet, state);
    this.emit("refresh");
  }

  #statusOf(zone: string, local: readonly Drain[], now: number): ZoneStatus {
    const { geoTag: self, reports } = this.#options;
    const sessions = this.#options.peers.sessions(zone);
    const peers = sessions.map((session) => ({
      geoTag: session.geoTag,
      report: reports.of(session),
      isUp: session.contact.isUp,
      sharesKey: session.sharedKey !== undefined,
      isPolled: session.contact.mode === "questions",
    }));
    const { active, reported } = zoneDrains({ zone, self, local, peers, now });
    const state = {
      drains: active,
      flapping: sessions.flatMap(({ geoTag, isFlapping }) => (isFlapping ? [geoTag] : [])),
      ownOutageEnd: this.#ownOutageEnd(zone, peers, now),
    };
    return { active, reported, peers, state };
  }

  #ownOutageEnd(zone: string, peers: readonly PeerFacts[], now: number): number | undefined {
    let isOngoing = false;
    for (const { report, isUp } of peers) {
      for (const { geoTag, end } of typeof report === "object" ? report.outages : []) {
        if (!isSameTag(geoTag, this.#options.geoTag)) continue;
        // An unreachable peer cannot report the end of the outage.
        if (end === undefined) isOngoing ||= isUp;
        // A peer whose clock is far ahead must not extend the delay without limit.
        else if (end < now + clockSkewMsMax)
          this.#recoveries.set(zone, Math.max(end, this.#recoveries.get(zone) ?? 0));
      }
    }
    return isOngoing ? Infinity : this.#recoveries.get(zone);
  }

  #emitChanges(zone: string, before: FleetState, after: FleetState): void {
    const changed = [
      ...missingFrom(before.drains, after.drains),
      ...missingFrom(after.drains, before.drains),
    ];
    if (!deepEqual(before.flapping, after.flapping) || changed.some(({ hosts }) => hosts === undefined))
      this.emit("change", zone, "all");
    else if (changed.length > 0)
      this.emit("change", zone, new Set(changed.flatMap(({ hosts = [] }) => hosts)));
    if (before.ownOutageEnd !== after.ownOutageEnd) this.emit("ownOutageChange");
  }
}

function missingFrom(known: readonly Drain[], drains: readonly Drain[]): readonly Drain[] {
  const texts = new Set(known.map((drain) => JSON.stringify(drain)));
  return drains.filter((drain) => !texts.has(JSON.stringify(drain)));
}
