import type { EnvironmentReader } from "./environment-reader.ts";

/** How much memory the served records and the informer caches may take, in bytes. `Infinity` means no limit. */
export interface BudgetConfig {
  /** `MERIDIAN_BUDGET_MIB`: for Gslbs, DNSEndpoints, hosts that only peers declare, and large informer caches. */
  readonly totalBytes: number;
  /** `MERIDIAN_BUDGET_NAMESPACE_MIB` */
  readonly namespaceBytes: number;
  /** `MERIDIAN_BUDGET_OBJECT_MIB` */
  readonly objectBytes: number;
  /** `MERIDIAN_BUDGET_CACHE_MIB`: for cached objects, beyond the ordinary size of those that served Gslbs use. */
  readonly cacheBytes: number;
  /** `MERIDIAN_BUDGET_PEER_MIB`: for the zones that are transferred from one peer. */
  readonly peerBytes: number;
  /** How many peers the estimate of a host includes, unless more are discovered. */
  readonly peerCount: number;
  /** The process's memory limit. */
  readonly memoryBytes?: number;
  /** The limits that a setting overrides. The others follow the memory limit. */
  readonly explicitLimits?: readonly LimitName[];
}

export type LimitName = "objectBytes" | "namespaceBytes" | "totalBytes" | "cacheBytes";

export const mebibyte: number = 2 ** 20;
/** What an operator without Gslbs needs. */
const baseBytes = 64 * mebibyte;
const usableBytesMin = 16 * mebibyte;
const totalShare = 0.85;
/** Many clusters have all Gslbs in one namespace, so the default only keeps a reserve for the others. */
const namespaceShare = 0.9;
const cacheShare = 0.2;
const peerShare = 0.4;

/** Each limit's default is a share of a later one, or of the memory above `baseBytes`. */
const derivations = [
  { limit: "objectBytes", variable: "MERIDIAN_BUDGET_OBJECT_MIB", share: 1, of: "namespaceBytes" },
  {
    limit: "namespaceBytes",
    variable: "MERIDIAN_BUDGET_NAMESPACE_MIB",
    share: namespaceShare,
    of: "totalBytes",
  },
  { limit: "cacheBytes", variable: "MERIDIAN_BUDGET_CACHE_MIB", share: cacheShare, of: "usableBytes" },
  { limit: "totalBytes", variable: "MERIDIAN_BUDGET_MIB", share: totalShare, of: "usableBytes" },
] as const;

/** The default of `BudgetConfig.peerBytes` under this memory limit. */
export function defaultPeerBytes(memoryBytes: number): number {
  return peerShare * usableBytesOf(memoryBytes);
}

export function usableBytesOf(memoryBytes: number): number {
  return Math.max(memoryBytes - baseBytes, usableBytesMin);
}

export function mebibytesText(bytes: number): string {
  return `${Number((bytes / mebibyte).toFixed(1))} MiB`;
}

/**
 * What to change so that each limit reaches its needed size, such as `raise MERIDIAN_BUDGET_MIB to 12`. A limit that is not set is
 * raised through the one that it follows. Values are rounded up coarsely, because a new one rewrites each refused Gslb's status.
 */
export function raiseLimitsText(
  config: Partial<BudgetConfig>,
  needed: Partial<Record<LimitName, number>>,
): string {
  const needs = {
    objectBytes: 0,
    namespaceBytes: 0,
    cacheBytes: 0,
    totalBytes: 0,
    usableBytes: 0,
    ...needed,
  };
  const changes: string[] = [];
  for (const { limit, variable, share, of } of derivations) {
    let bytes = needs[limit];
    if (bytes <= (config[limit] ?? 0)) continue;
    if (config.explicitLimits?.includes(limit) === true) {
      bytes = roundedUp(bytes, Math.max(mebibyte, 2 ** Math.floor(Math.log2(bytes / 4))));
      changes.push(`${variable} to ${bytes / mebibyte}`);
      // A total that the memory limit does not cover would get the process killed.
      if (limit !== "totalBytes") continue;
    }
    needs[of] = Math.max(needs[of], bytes / share);
  }
  const memoryBytes = baseBytes + needs.usableBytes;
  if (needs.usableBytes > 0 && memoryBytes > (config.memoryBytes ?? 0))
    changes.push(`the operator's memory limit to ${roundedUp(memoryBytes, 64 * mebibyte) / mebibyte} MiB`);
  return `raise ${changes.join(" and ")}`;
}

function roundedUp(bytes: number, stepBytes: number): number {
  return Math.ceil(bytes / stepBytes) * stepBytes;
}

/**
 * @param memoryBytes the process's memory limit, from which the defaults follow
 * @returns `undefined` if nothing is limited
 */
export function parseBudgetConfig(
  reader: EnvironmentReader,
  memoryBytes: number,
  peerCount: number,
): BudgetConfig | undefined {
  const setting = (variable: string, fallbackBytes: number): number =>
    reader.isSet(variable)
      ? reader.integer(variable, { fallback: 100, min: 1 }) * mebibyte
      : Math.floor(fallbackBytes);
  const usableBytes = usableBytesOf(memoryBytes);
  const totalBytes = setting("MERIDIAN_BUDGET_MIB", totalShare * usableBytes);
  const namespaceBytes = setting("MERIDIAN_BUDGET_NAMESPACE_MIB", namespaceShare * totalBytes);
  const limits = {
    totalBytes,
    namespaceBytes,
    objectBytes: setting("MERIDIAN_BUDGET_OBJECT_MIB", namespaceBytes),
    cacheBytes: setting("MERIDIAN_BUDGET_CACHE_MIB", cacheShare * usableBytes),
    peerBytes: setting("MERIDIAN_BUDGET_PEER_MIB", defaultPeerBytes(memoryBytes)),
  };
  const explicitLimits = derivations
    .filter(({ variable }) => reader.isSet(variable))
    .map(({ limit }) => limit);
  return Object.values(limits).some(Number.isFinite)
    ? { ...limits, peerCount, memoryBytes, explicitLimits }
    : undefined;
}
