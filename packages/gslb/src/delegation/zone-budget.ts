import { findCondition } from "@meridian/kube";
import type { Logger } from "@meridian/runtime";
import { usableBytesOf, type BudgetConfig } from "../config/budget-config.ts";
import type { OperatorConfig } from "../config/operator-config.ts";
import type { BudgetReading } from "../resources/budget-reading.ts";
import type { ZoneDelegation } from "../resources/zone-delegation.ts";
import { isDelegationOf } from "./configured-zones.ts";
import { delegatedPairs } from "./delegated-zones-annotation.ts";

/** The peak memory of a zone without hosts. Publishing it to peers doubles that, and each peer adds its session. */
const zoneBytes = { alone: 384 * 1024, withPeers: 768 * 1024, perPeer: 32 * 1024 };

interface Candidate {
  readonly name: string;
  readonly since: string;
  readonly isKept: boolean;
}

/**
 * Limits the number of ZoneDelegations to what fits the memory limit. Those in `DNS_ZONES` and those that have been
 * served are always kept, and the oldest others get the remaining room. That depends only on the settings and the stored objects,
 * so all replicas refuse the same ones.
 */
export class ZoneBudget {
  readonly #log: Logger;
  readonly #configured: OperatorConfig["zones"];
  readonly #bytesPerZone: number;
  readonly #limitBytes: number;
  readonly #candidates = new Map<string, Candidate>();
  readonly #refused = new Set<string>();

  constructor(
    log: Logger,
    { memoryBytes = Infinity, peerCount }: Pick<BudgetConfig, "memoryBytes" | "peerCount">,
    configured: OperatorConfig["zones"],
  ) {
    this.#log = log;
    this.#configured = configured;
    this.#bytesPerZone =
      peerCount === 0 ? zoneBytes.alone : zoneBytes.withPeers + zoneBytes.perPeer * peerCount;
    this.#limitBytes = usableBytesOf(memoryBytes);
  }

  get reading(): BudgetReading {
    const refused = Array.from(this.#refused, (name) => ({
      kind: "ZoneDelegation",
      namespace: "",
      name,
      limit: "zones",
      message: this.#describe(name),
    }));
    const usedBytes = (this.#candidates.size - refused.length) * this.#bytesPerZone;
    return { limitBytes: this.#limitBytes, usedBytes, refused };
  }

  /** Adds or updates a ZoneDelegation. An invalid one takes room too, because its earlier zone may still be served. */
  add(zone: ZoneDelegation): void {
    const { name = "", creationTimestamp = "" } = zone.metadata;
    const isKept = wasServed(zone) || this.#configured.some((each) => isDelegationOf(zone, each));
    this.#candidates.set(name, { name, since: creationTimestamp, isKept });
  }

  /** @returns whether it had room that another one is waiting for */
  delete(name: string): boolean {
    return this.#candidates.delete(name) && !this.#refused.delete(name) && this.#refused.size > 0;
  }

  /** Why a ZoneDelegation that was added must not be served, if so. */
  refusal(name: string): string | undefined {
    if (this.#fits(this.#candidates.get(name)!)) return void this.#refused.delete(name);
    const problem = this.#describe(name);
    if (!this.#refused.has(name)) this.#log.warn("a ZoneDelegation exceeds the memory budget", { problem });
    this.#refused.add(name);
    return problem;
  }

  isRefused(name: string): boolean {
    return this.#refused.has(name);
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

/** k8gb writes no conditions, and an object that has become invalid keeps its DNS servers. */
function wasServed(zone: ZoneDelegation): boolean {
  const { conditions, dnsServers = [] } = zone.status ?? {};
  const isAccepted = findCondition(conditions, "Accepted")?.status === "True";
  return isAccepted || dnsServers.length > 0 || delegatedPairs(zone).length > 0;
}
