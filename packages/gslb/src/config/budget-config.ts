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
  /** Whether the limits for the total, a namespace and an object all follow the memory limit. */
  readonly hasDefaultLimits?: boolean;
}

export const mebibyte: number = 2 ** 20;
/** What an operator without Gslbs needs. */
const baseBytes = 64 * mebibyte;
const usableBytesMin = 16 * mebibyte;
const totalShare = 0.85;
/** Many clusters have all Gslbs in one namespace, so the default only keeps a reserve for the others. */
const namespaceShare = 0.9;
const cacheShare = 0.2;
const peerShare = 0.4;

/** The default of `BudgetConfig.peerBytes` under this memory limit. */
export function defaultPeerBytes(memoryBytes: number): number {
  return peerShare * Math.max(memoryBytes - baseBytes, usableBytesMin);
}

export function mebibytesText(bytes: number): string {
  return `${Number((bytes / mebibyte).toFixed(1))} MiB`;
}

/** The memory limit whose default budget covers this demand. It is rounded up to 64 MiB, so that it rarely changes. */
export function memoryLimitFor(totalBytes: number, namespaceBytes: number): number {
  const stepBytes = 64 * mebibyte;
  const usableBytes = Math.max(totalBytes, namespaceBytes / namespaceShare) / totalShare;
  return Math.ceil((baseBytes + usableBytes) / stepBytes) * stepBytes;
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
  const usableBytes = Math.max(memoryBytes - baseBytes, usableBytesMin);
  const totalBytes = setting("MERIDIAN_BUDGET_MIB", totalShare * usableBytes);
  const namespaceBytes = setting("MERIDIAN_BUDGET_NAMESPACE_MIB", namespaceShare * totalBytes);
  const limits = {
    totalBytes,
    namespaceBytes,
    objectBytes: setting("MERIDIAN_BUDGET_OBJECT_MIB", namespaceBytes),
    cacheBytes: setting("MERIDIAN_BUDGET_CACHE_MIB", cacheShare * usableBytes),
    peerBytes: setting("MERIDIAN_BUDGET_PEER_MIB", defaultPeerBytes(memoryBytes)),
  };
  const hasDefaultLimits = !["MIB", "NAMESPACE_MIB", "OBJECT_MIB"].some((name) =>
    reader.isSet(`MERIDIAN_BUDGET_${name}`),
  );
  return Object.values(limits).some(Number.isFinite) ? { ...limits, peerCount, hasDefaultLimits } : undefined;
}
