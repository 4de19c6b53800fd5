import { findCondition, type Condition } from "@meridian/kube";
import type { Logger } from "@meridian/runtime";
import { usableBytesOf, type BudgetConfig } from "../config/budget-config.ts";
import type { OperatorConfig } from "../config/operator-config.ts";
import type { BudgetReading } from "../resources/budget-reading.ts";
import type { ZoneDelegation } from "../resources/zone-delegation.ts";
import { isDelegationOf } from "./configured-zones.ts";
import { delegatedPairs } from "./delegated-zones-annotation.ts";

/** The peak memory of a zone without hosts. Publishing it to peers doubles that, and each peer adds its session. */
const zoneBytes = { alone: 384 * 1024, withPeers: 768 * 1024, perPeer: 32 * 1024 };

/** A ZoneDelegation. An invalid one takes room too, because its earlier zone may still be served. */
interface Candidate {
  readonly name: string;
  readonly since: string;
  readonly isKept: boolean;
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
  readonly #bytesPerZone: number;
  readonly #limitBytes: number;
  readonly #candidates: Candidates;
  readonly #refused = new Set<string>();

  constructor(log: Logger, { limits, configured, zones }: ZoneBudgetOptions) {
    const { memoryBytes = Infinity, peerCount } = limits;
    this.#log = log;
    this.#bytesPerZone =
      peerCount === 0 ? zoneBytes.alone : zoneBytes.withPeers + zoneBytes.perPeer * peerCount;
    this.#limitBytes = usableBytesOf(memoryBytes);
    this.#candidates = zones.addSummaries("zone budget", (zone) => ({
      name: zone.metadata.name ?? "",
      since: zone.metadata.creationTimestamp ?? "",
      isKept: wasServed(zone) || configured.some((each) => isDelegationOf(zone, each)),
    }));
  }

  get reading(): BudgetReading {
    const refused = Array.from(this.#refused, (name) => ({
      kind: "ZoneDelegation",
      namespace: "",
      name,
      limit: "zones",
      message: this.#describe(name),
    }));
    const usedBytes = Math.max(0, this.#candidates.size - refused.length) * this.#bytesPerZone;
    return { limitBytes: this.#limitBytes, usedBytes, refused };
  }

  /** Decides whether a ZoneDelegation fits, and records and logs a refusal. @returns the reason if it does not fit */
  admit(name: string): string | undefined {
    if (this.#fits(this.#candidates.get(name)!)) {
      this.#refused.delete(name);
      return undefined;
    }
    const problem = this.#describe(name);
    if (!this.#refused.has(name)) this.#log.warn("a ZoneDelegation exceeds the memory budget", { problem });
    this.#refused.add(name);
    return problem;
  }

  isRefused(name: string): boolean {
    return this.#refused.has(name);
  }

  /** Forgets a deleted ZoneDelegation. @returns whether others are waiting for room */
  forget(name: string): boolean {
    this.#refused.delete(name);
    return this.#refused.size > 0;
  }

  /** Whether an update stores a decision. This replica may have made another one, before it had seen the same objects. */
  isDecision(old: ZoneDelegation, zone: ZoneDelegation): boolean {
    if (this.#candidates.size <= this.#zonesMax) return false;
    return wasServed(old) !== wasServed(zone) || acceptance(old)?.reason !== acceptance(zone)?.reason;
  }

  get #zonesMax(): number {
    return Math.floor(this.#limitBytes / this.#bytesPerZone);
  }

  #fits(zone: Candidate): boolean {
    if (zone.isKept || this.#candidates.size <= this.#zonesMax) return true;
    let ahead = 0;
    for (const { isKept, since, name } of this.#candidates.values())
      if (isKept || since < zone.since || (since === zone.since && name < zone.name)) ahead += 1;
    return ahead < this.#zonesMax;
  }

  #describe(name: string): string {
    return `ZoneDelegation ${name} is not served, because the operator's memory limit has room for ${this.#zonesMax} zones; delete ZoneDelegations, or raise that limit by ${this.#bytesPerZone / 1024} KiB for each further one`;
  }
}

function acceptance({ status }: ZoneDelegation): Condition | undefined {
  return findCondition(status?.conditions, "Accepted");
}

/** k8gb writes no conditions, and an object that has become invalid keeps its DNS servers. */
function wasServed(zone: ZoneDelegation): boolean {
  const hasServers = (zone.status?.dnsServers?.length ?? 0) > 0;
  return acceptance(zone)?.status === "True" || hasServers || delegatedPairs(zone).length > 0;
}
