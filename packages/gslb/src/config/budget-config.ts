import type { EnvironmentReader } from "./environment-reader.ts";

/** How much memory the served records and the informer caches may take, in bytes. `Infinity` means no limit. */
export interface BudgetConfig {
  /** `MERIDIAN_BUDGET_MIB`: for all Gslbs and DNSEndpoints of this cluster. */
  readonly totalBytes: number;
  /** `MERIDIAN_BUDGET_NAMESPACE_MIB` */
  readonly namespaceBytes: number;
  /** `MERIDIAN_BUDGET_OBJECT_MIB` */
  readonly objectBytes: number;
  /** `MERIDIAN_BUDGET_CACHE_MIB`: for cached objects, beyond the ordinary size of those that served Gslbs use. */
  readonly cacheBytes: number;
  /** `MERIDIAN_BUDGET_PEER_MIB`: for the zones that are transferred from one peer. */
  readonly peerBytes: number;
}

/** The state of a memory budget, for metrics. */
export interface BudgetReading {
  readonly limitBytes: number;
  readonly usedBytes: number;
  readonly refused: readonly Readonly<Record<"kind" | "namespace" | "name" | "limit", string>>[];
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

/** @param memoryBytes the process's memory limit, from which the defaults follow */
export function parseBudgetConfig(reader: EnvironmentReader, memoryBytes: number): BudgetConfig {
  const setting = (variable: string, fallbackBytes: number): number =>
    reader.isSet(variable)
      ? reader.integer(variable, { fallback: 100, min: 1 }) * mebibyte
      : Math.floor(fallbackBytes);
  const usableBytes = Math.max(memoryBytes - baseBytes, usableBytesMin);
  const totalBytes = setting("MERIDIAN_BUDGET_MIB", totalShare * usableBytes);
  const namespaceBytes = setting("MERIDIAN_BUDGET_NAMESPACE_MIB", namespaceShare * totalBytes);
  return {
    totalBytes,
    namespaceBytes,
    objectBytes: setting("MERIDIAN_BUDGET_OBJECT_MIB", namespaceBytes),
    cacheBytes: setting("MERIDIAN_BUDGET_CACHE_MIB", cacheShare * usableBytes),
    peerBytes: setting("MERIDIAN_BUDGET_PEER_MIB", peerShare * usableBytes),
  };
}
