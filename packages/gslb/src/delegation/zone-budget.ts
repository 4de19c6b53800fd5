import { findCondition, type Condition } from "@meridian/kube";
import type { Logger } from "@meridian/runtime";
import { usableBytesOf, type BudgetConfig } from "../config/budget-config.ts";
import type { OperatorConfig } from "../config/operator-config.ts";
import type { BudgetReading } from "../resources/budget-reading.ts";
import type { ZoneDelegation } from "../resources/zone-delegation.ts";
import { isDelegationOf } from "./configured-zones.ts";

/** The peak memory of a zone without hosts. Publishing it to peers doubles that, and each peer adds its session. */
const zoneBytes = { alone: 384 * 1024, withPeers: 672 * 1024, perPeer: 128 * 1024 };
/** With less memory per peer and zone, a start while the peers are down can exhaust the heap. */
const sessionBytesMin = 96 * 1024;

/** A ZoneDelegation. An invalid one takes room too, because its earlier zone may still be served. */
interface Candidate {
  readonly name: string;
  readonly since: string;
  readonly isKept: boolean;
  /** The peers in its status. */
  readonly peerCount: number;
}

/** What each zone is charged, and how many fit. */
interface Room {
  readonly bytesPerZone: number;
  readonly zonesMax: number;
}

type Candidates = Pick<ReadonlyMap<string, Candidate>, "size" | "get" | "values">;

export interface ZoneBudgetOptions {
  readonly limits: Pick<BudgetConfig, "memoryBytes" | "peerCount">;
  readonly configured: OperatorConfig["zones"];
  /** The informer for ZoneDelegations. */
  readonly zones: { addSummaries(name: string, summaryOf: (zone: ZoneDelegation) => Candidate): Candidates };
}

/**
 * Limits the number of ZoneDelegations to what fits the memory limit. Those in `DNS_ZONES` and those that have been served
 * are always kept, and the oldest others get the remaining room. That depends only on the settings and the stored objects,
 * so all replicas refuse the same ones.
 */
export class ZoneBudget {
  readonly #log: Logger;
  readonly #peerCountMin: number;
  readonly #limitBytes: number;
  readonly #candidates: Candidates;
  readonly #refused = new Set<string>();
  #zonesMaxAtRefusal = Infinity;

  constructor(log: Logger, { limits, configured, zones }: ZoneBudgetOptions) {
    const { memoryBytes = Infinity, peerCount } = limits;
    this.#log = log;
    this.#peerCountMin = peerCount;
    this.#limitBytes = usableBytesOf(memoryBytes);
    this.#candidates = zones.addSummaries("zone budget", (zone) => ({
      name: zone.metadata.name ?? "",
      since: zone.metadata.creationTimestamp ?? "",
      isKept: wasServed(zone) || configured.some((each) => isDelegationOf(zone, each)),
      peerCount: storedPeerCount(zone),
    }));
  }

  get reading(): BudgetReading {
    const room = this.#room();
    const refused = Array.from(this.#refused, (name) => ({
      kind: "ZoneDelegation",
      namespace: "",
      name,
      limit: "zones",
      message: describe(name, room),
    }));
    const usedBytes = Math.max(0, this.#candidates.size - refused.length) * room.bytesPerZone;
    return { limitBytes: this.#limitBytes, usedBytes, refused };
  }

  /** Decides whether a ZoneDelegation fits, and records and logs a refusal. @returns the reason if it does not fit */
  admit(name: string): string | undefined {
    const room = this.#room();
    if (this.#fits(this.#candidates.get(name)!, room)) {
      this.#refused.delete(name);
      return undefined;
    }
    this.#zonesMaxAtRefusal = room.zonesMax;
    const problem = describe(name, room);
    if (!this.#refused.has(name)) this.#log.warn("a ZoneDelegation exceeds the memory budget", { problem });
    this.#refused.add(name);
    return problem;
  }

  isRefused(name: string): boolean {
    return this.#refused.has(name);
  }

  /**
   * How many peers a zone may have, because a served zone is not refused when it gains some. Zones that were never served
   * do not count: they are refused instead, once a status shows how many peers there are.
   */
  get peersPerZoneMax(): number {
    let keptCount = 0;
    for (const { isKept } of this.#candidates.values()) keptCount += Number(isKept);
    return Math.floor(this.#limitBytes / sessionBytesMin / Math.max(1, keptCount));
  }

  /** Returns true once each time that refused zones may fit because peers have left. */
  takeNewRoom(): boolean {
    if (!this.#hasNewRoom) return false;
    this.#zonesMaxAtRefusal = this.#room().zonesMax;
    return true;
  }

  get #hasNewRoom(): boolean {
    return this.#refused.size > 0 && this.#room().zonesMax > this.#zonesMaxAtRefusal;
  }

  /** Forgets a deleted ZoneDelegation. @returns whether others are waiting for room */
  forget(name: string): boolean {
    this.#refused.delete(name);
    return this.#refused.size > 0;
  }

  /**
   * Whether an update stores a decision, or makes room. This replica may have made another decision, before it had seen the
   * same objects.
   */
  isDecision(old: ZoneDelegation, zone: ZoneDelegation): boolean {
    if (this.#hasNewRoom) return true;
    if (this.#refused.size === 0 && this.#candidates.size <= this.#room().zonesMax) return false;
    return wasServed(old) !== wasServed(zone) || acceptance(old)?.reason !== acceptance(zone)?.reason;
  }

  /** Every zone counts with the peers of the one that has the most, because a new zone's own are not known yet. */
  #room(): Room {
    let peerCount = this.#peerCountMin;
    for (const each of this.#candidates.values()) peerCount = Math.max(peerCount, each.peerCount);
    const bytesPerZone =
      peerCount === 0 ? zoneBytes.alone : zoneBytes.withPeers + zoneBytes.perPeer * peerCount;
    return { bytesPerZone, zonesMax: Math.floor(this.#limitBytes / bytesPerZone) };
  }

  #fits(zone: Candidate, { zonesMax }: Room): boolean {
    if (zone.isKept || this.#candidates.size <= zonesMax) return true;
    let ahead = 0;
    for (const { isKept, since, name } of this.#candidates.values())
      if (isKept || since < zone.since || (since === zone.since && name < zone.name)) ahead += 1;
    return ahead < zonesMax;
  }
}

function describe(name: string, { bytesPerZone, zonesMax }: Room): string {
  return `ZoneDelegation ${name} is not served, because the operator's memory limit has room for ${zonesMax} zones; delete ZoneDelegations, or raise that limit by ${bytesPerZone / 1024} KiB for each further one`;
}

/** One of the names is normally this cluster's own. */
function storedPeerCount({ status }: ZoneDelegation): number {
  return Math.max(0, new Set(status?.dnsServers?.map(({ name }) => name)).size - 1);
}

function acceptance({ status }: ZoneDelegation): Condition | undefined {
  return findCondition(status?.conditions, "Accepted");
}

/**
 * k8gb writes no conditions, and an object that has become invalid keeps its DNS servers. The annotation of delegated zones
 * does not count, because it is written before the peers are known.
 */
function wasServed(zone: ZoneDelegation): boolean {
  const hasServers = (zone.status?.dnsServers?.length ?? 0) > 0;
  return acceptance(zone)?.status === "True" || hasServers;
}
