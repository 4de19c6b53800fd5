import type { BudgetConfig } from "../../config/budget-config.ts";

export type CacheLimits = Pick<BudgetConfig, "cacheBytes" | "totalBytes" | "peerCount">;

/** This part of `cacheBytes` is always available. The rest comes out of the total budget. */
const guaranteedShare = 1 / 8;
/** Lists and updates leave garbage, so the peak memory of cached objects is this many times their size. */
const peakFactor = 2;
/** Amounts are rounded down to this part of `cacheBytes`, so that they rarely change. */
const stepShare = 1 / 16;
/**
 * Gslbs without hosts may take this share of a namespace's free room, and the rest of them are deferred: they rank last.
 * If they took it all, the newer objects that they refer to would never be cached, and none of them would ever be served.
 */
const idleGslbShare = 1 / 2;
/** Later than any creation time, in milliseconds. */
const deferredRank = 2 ** 50;

/** An object that an informer has received, whether or not it is cached. */
export interface CacheDemand {
  readonly kind: string;
  readonly key: string;
  /** The creation time, in milliseconds. */
  readonly since: number;
  readonly bytes: number;
  /**
   * The key by which a Gslb refers to it: its own, or its Service's for an EndpointSlice. A key does not include the kind,
   * so a Gslb's key also matches its DNSEndpoint.
   */
  readonly usedAs: string;
  /** Only for a Gslb that has hosts in its stored or planned status. */
  readonly served: ServedGslb | undefined;
  /** The demand of the stored object, if `served` comes from a plan. */
  readonly stored?: CacheDemand;
  /** Whether it is a Gslb in its deletion grace period. */
  readonly isDeleted?: boolean;
}

export interface ServedGslb {
  /** The keys of the Gslb, of the object that it refers to and of its backend and proxy Services. */
  readonly uses: readonly string[];
  /** The ordinary size of these objects, which the record budget has already counted. */
  readonly creditBytes: number;
  /** What its hosts take of the total budget, without the views of peers, whose number can change. */
  readonly heldBytes: number;
  readonly heldHosts: number;
}

export interface NamespaceDemand {
  readonly demands: Iterable<CacheDemand>;
  readonly bytes: number;
  readonly creditBytes: number;
}

/** What the order of a namespace's objects depends on. */
interface Ranking {
  /** The keys that served Gslbs use. */
  readonly used: ReadonlySet<string>;
  /** The oldest Gslb that does not fit `idleGslbShare`. */
  readonly firstDeferred?: CacheDemand | undefined;
}

/** Where the cached objects of a namespace end. */
export interface Cutoff extends Ranking {
  readonly firstOmitted: CacheDemand;
}

/**
 * Divides the cache budget. Each namespace gets its credit, and an equal part of `limitBytes`. What one does not need goes
 * to the others. The result does not depend on the order of the demands, so all replicas cache the same objects.
 *
 * @param used the keys that served Gslbs use
 * @returns the cutoff of each namespace that does not fit
 */
export function allocateCache(
  namespaces: ReadonlyMap<string, NamespaceDemand>,
  { limitBytes, used }: { readonly limitBytes: number; readonly used: ReadonlySet<string> },
): ReadonlyMap<string, Cutoff> {
  const shareBytes = fairShare([...namespaces.values()].map(excessBytes), limitBytes);
  const cutoffs = new Map<string, Cutoff>();
  for (const [namespace, demand] of namespaces) {
    if (excessBytes(demand) <= shareBytes) continue;
    const allowedBytes = demand.creditBytes + shareBytes;
    const demands = [...demand.demands];
    const ranking = { used, firstDeferred: firstDeferredGslb(demands, allowedBytes, used) };
    cutoffs.set(namespace, { ...ranking, firstOmitted: firstBeyond(demands, allowedBytes, ranking)! });
  }
  return cutoffs;
}

function firstDeferredGslb(
  demands: readonly CacheDemand[],
  allowedBytes: number,
  used: ReadonlySet<string>,
): CacheDemand | undefined {
  let freeBytes = allowedBytes;
  const idle: CacheDemand[] = [];
  for (const demand of demands)
    if (isUsed(demand, used)) freeBytes -= demand.bytes;
    else if (demand.kind === "Gslb" && demand.isDeleted !== true) idle.push(demand);
  return firstBeyond(idle, idleGslbShare * freeBytes, { used });
}

/** The first demand that does not fit. It sorts the distinct ranks and then one rank's demands, which is faster than sorting all. */
function firstBeyond(
  demands: readonly CacheDemand[],
  allowedBytes: number,
  ranking: Ranking,
): CacheDemand | undefined {
  const ranks = demands.map((demand) => rankOf(demand, ranking));
  const bytesByRank = new Map<number, number>();
  ranks.forEach((rank, at) => bytesByRank.set(rank, (bytesByRank.get(rank) ?? 0) + demands[at]!.bytes));
  let freeBytes = allowedBytes;
  const lastRank = Float64Array.from(bytesByRank.keys())
    .sort()
    .find((rank) => (freeBytes -= bytesByRank.get(rank)!) < 0);
  if (lastRank === undefined) return undefined;
  freeBytes += bytesByRank.get(lastRank)!;
  const tied = demands.filter((_, at) => ranks[at] === lastRank).sort(byKey);
  return tied.find(({ bytes }) => (freeBytes -= bytes) < 0);
}

/** How large the caches may be while the served hosts take `heldBytes` of the total budget. */
export function cacheLimitBytes({ cacheBytes, totalBytes }: CacheLimits, heldBytes: number): number {
  const limitBytes = guaranteedShare * cacheBytes + Math.max(0, totalBytes - heldBytes) / peakFactor;
  return limitBytes >= cacheBytes ? cacheBytes : roundedDown(limitBytes, cacheBytes);
}

/** What caches of this size take of the total budget. */
export function chargedBytes({ cacheBytes }: CacheLimits, usedBytes: number): number {
  const beyondBytes = usedBytes - guaranteedShare * cacheBytes;
  return beyondBytes > 0 ? peakFactor * roundedDown(beyondBytes, cacheBytes) : 0;
}

function roundedDown(bytes: number, cacheBytes: number): number {
  const stepBytes = Math.floor(stepShare * cacheBytes);
  return Math.floor(bytes / stepBytes) * stepBytes;
}

export function excessBytes({ bytes, creditBytes }: Omit<NamespaceDemand, "demands">): number {
  return Math.max(0, bytes - creditBytes);
}

export function isBeforeCutoff(demand: CacheDemand, cutoff: Cutoff): boolean {
  const { firstOmitted } = cutoff;
  return (rankOf(demand, cutoff) - rankOf(firstOmitted, cutoff) || byKey(demand, firstOmitted)) < 0;
}

/**
 * Objects that served Gslbs use come first, and the smallest of them first, so that one that is inflated does not displace
 * the EndpointSlices. The others are ordered by age, so that new ones displace nothing but deferred Gslbs.
 */
function rankOf(demand: CacheDemand, { used, firstDeferred }: Ranking): number {
  const { kind, bytes, since, isDeleted } = demand;
  if (isUsed(demand, used)) return bytes - Number.MAX_SAFE_INTEGER;
  // A deleted Gslb that serves nothing must not displace an existing object.
  if (isDeleted === true) return Number.MAX_SAFE_INTEGER;
  if (kind !== "Gslb" || firstDeferred === undefined) return since;
  return (since - firstDeferred.since || byKey(demand, firstDeferred)) < 0 ? since : deferredRank + since;
}

function isUsed({ served, usedAs, isDeleted }: CacheDemand, used: ReadonlySet<string>): boolean {
  return served !== undefined || (isDeleted !== true && used.has(usedAs));
}

function byKey(a: CacheDemand, b: CacheDemand): number {
  return byText(a.key, b.key) || byText(a.kind, b.kind);
}

/** The max-min fair share of `limit`: the cap on each amount, given that smaller amounts are granted in full. */
function fairShare(wanted: readonly number[], limit: number): number {
  let free = limit;
  for (const [index, amount] of wanted.toSorted((a, b) => a - b).entries()) {
    const share = Math.floor(free / (wanted.length - index));
    if (amount > share) return share;
    free -= amount;
  }
  return Infinity;
}

function byText(a: string, b: string): number {
  return Number(a > b) - Number(a < b);
}
