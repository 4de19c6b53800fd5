import type { BudgetConfig } from "../../config/budget-config.ts";
import { fairShare } from "../../resources/fair-share.ts";
import type { SliceCounts } from "./backend-summaries.ts";

export type CacheLimits = Pick<
  BudgetConfig,
  "cacheBytes" | "totalBytes" | "peerCount" | "memoryBytes" | "explicitLimits"
> &
  Partial<Pick<BudgetConfig, "namespaceBytes" | "objectBytes">>;

/** This part of `cacheBytes` is always available. The rest comes out of the total budget. */
const guaranteedShare = 1 / 8;
/** Lists and updates leave garbage, so the peak memory of cached objects is this many times their size. */
export const peakFactor = 2;
/** Amounts are rounded down to this part of `cacheBytes`, so that they rarely change. */
const stepShare = 1 / 16;
/**
 * The share of a namespace's remaining room that `borrowed` and `newGslb` may each take. If borrowed objects took it all, the
 * namespace could add no Gslb. If new Gslbs did, the objects that they refer to would never be cached.
 */
const partialShare = 1 / 2;
/** A larger Gateway has no priority, so that an inflated one displaces no older objects. */
const gatewayBytesMax = 64 * 1024;
/** The order in which a namespace's objects are cached. New Gslbs follow all that served hosts may need, so they cost no answer. */
const tiers = {
  /** Served Gslbs, and the objects that they name. */
  used: 0,
  /**
   * Gateways of up to `gatewayBytesMax`, and ACME challenges. Without a Gateway, the hosts of many namespaces would miss its
   * outage. A challenge is always among the newest objects, and so would be the first one that the next tier omits.
   */
  urgent: 1,
  /** Objects that a served Gslb may select, and kinds that need no reference, such as DNSEndpoints. */
  maybeUsed: 2,
  /** Objects that only the served Gslbs of other namespaces name or may select. They get up to `partialShare`. */
  borrowed: 3,
  /** Gslbs without hosts, up to `partialShare`. */
  newGslb: 4,
  /** The objects that those Gslbs name. */
  wanted: 5,
  /** The objects that they may select. */
  maybeWanted: 6,
  /** The largest objects of `borrowed`, beyond `partialShare`. */
  lateBorrowed: 7,
  unused: 8,
  /** Gslbs without hosts, beyond `partialShare`. */
  deferred: 9,
  /** Deleted Gslbs that serve nothing. */
  deleted: 10,
  /** The largest objects of `used`, if that tier does not fit. They come last, so that others can use the room that they leave. */
  oversized: 11,
};
const tiersBySize = new Set([tiers.used, tiers.borrowed, tiers.wanted, tiers.lateBorrowed, tiers.oversized]);
/** More than any size, and than any creation time in milliseconds. */
const ranksPerTier = 2 ** 48;

/** An object key, or one of `selectorKeys`. */
export type ReferenceKey = string | number;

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
  /** Its `labelKeys`. Absent if it can affect answers although no Gslb names or selects it, as a Gateway or a DNSEndpoint can. */
  readonly selectedAs?: readonly number[] | undefined;
  /** Only for a Gslb without hosts: the keys of the object that it refers to. */
  readonly wants?: readonly ReferenceKey[];
  /** Only for a Gslb that has hosts in its stored or planned status. */
  readonly served: ServedGslb | undefined;
  /** Only for an EndpointSlice that names its Service. */
  readonly counts?: SliceCounts | undefined;
  /** Only for a Service: see `servicePortsJson`. */
  readonly portsJson?: string | undefined;
  /** Only for a DNSEndpoint: what its static records need of the total budget. */
  readonly staticBytes?: number;
  /** Whether it is a small DNSEndpoint with only ACME challenges. */
  readonly isChallenge?: boolean;
  /** The demand of the stored object, if `served` comes from a plan. */
  readonly stored?: CacheDemand;
  /** Whether it is a Gslb in its deletion grace period. */
  readonly isDeleted?: boolean;
}

export interface ServedGslb {
  /** The keys of the Gslb, of the object that it refers to and of its backend and proxy Services. */
  readonly uses: readonly ReferenceKey[];
  /** The referenced object and backends that are in other namespaces. They are not in `uses`. */
  readonly borrows?: readonly ReferenceKey[];
  /** The ordinary size of these objects, which the record budget has already counted. */
  readonly creditBytes: number;
  /** What its hosts take of the total budget, without the views of peers, whose number can change. */
  readonly heldBytes: number;
  readonly heldHosts: number;
}

export interface NamespaceDemand {
  readonly demands: Iterable<CacheDemand>;
  /** The Gslbs among `demands`. The other objects are read only if the namespace overflows. */
  readonly gslbs: Iterable<CacheDemand>;
  readonly bytes: number;
  readonly creditBytes: number;
}

/** The `uses` and `borrows` of all served Gslbs. */
export interface UsedKeys {
  readonly used: ReadonlySet<ReferenceKey>;
  readonly borrowed?: ReadonlySet<ReferenceKey> | undefined;
}

/** What the order of a namespace's objects depends on. */
interface Ranking extends UsedKeys {
  /** The keys that Gslbs without hosts refer to, unless those are deferred. */
  readonly wanted?: ReadonlySet<ReferenceKey>;
  /** The smallest object of the tier `used` that does not fit. */
  readonly firstOversized?: CacheDemand | undefined;
  /** The smallest object of the tier `borrowed` that does not fit `partialShare`. */
  readonly firstLate?: CacheDemand | undefined;
  /** The oldest Gslb that does not fit `partialShare`. */
  readonly firstDeferred?: CacheDemand | undefined;
}

/** Where the cached objects of a namespace end. */
export interface Cutoff extends Ranking {
  readonly firstOmitted: CacheDemand;
  readonly firstOmittedRank: number;
}

/**
 * Divides the cache budget. Each namespace gets its credit, and an equal part of `limitBytes`. What one does not need goes
 * to the others. The result does not depend on the order of the demands, so all replicas cache the same objects.
 *
 * @returns the cutoff of each namespace that does not fit
 */
export function allocateCache(
  namespaces: ReadonlyMap<string, NamespaceDemand>,
  { limitBytes, used, borrowed }: UsedKeys & { readonly limitBytes: number },
): ReadonlyMap<string, Cutoff> {
  const shareBytes = fairShare([...namespaces.values()].map(excessBytes), limitBytes);
  const wanted = new Set<ReferenceKey>();
  const overflowing = new Map<string, Ranking>();
  for (const [namespace, demand] of namespaces) {
    const fits = excessBytes(demand) <= shareBytes;
    const firstOversized = fits ? undefined : firstOversizedObject(demand, shareBytes, used);
    const beyondShare = (tier: number, ranking: Ranking): CacheDemand | undefined =>
      fits ? undefined : firstBeyondShare(demand, { tier, shareBytes }, ranking);
    const firstLate = beyondShare(tiers.borrowed, { used, borrowed, firstOversized });
    const firstDeferred = beyondShare(tiers.newGslb, { used, borrowed, firstOversized, firstLate });
    const ranking = { used, borrowed, wanted, firstOversized, firstLate, firstDeferred };
    for (const gslb of demand.gslbs)
      if (gslb.wants !== undefined && tierOf(gslb, ranking) <= tiers.newGslb)
        for (const key of gslb.wants) wanted.add(key);
    if (!fits) overflowing.set(namespace, ranking);
  }
  // A Gslb can refer to another namespace, so `wanted` is complete only now.
  return new Map(
    Array.from(overflowing, ([namespace, ranking]) => {
      const { demands, creditBytes } = namespaces.get(namespace)!;
      const firstOmitted = firstBeyond([...demands], creditBytes + shareBytes, ranking)!;
      return [namespace, { ...ranking, firstOmitted, firstOmittedRank: rankOf(firstOmitted, ranking) }];
    }),
  );
}

function firstOversizedObject(
  { demands, creditBytes }: NamespaceDemand,
  shareBytes: number,
  used: ReadonlySet<ReferenceKey>,
): CacheDemand | undefined {
  const ranking = { used };
  const needed = [...demands].filter((demand) => tierOf(demand, ranking) === tiers.used);
  return firstBeyond(needed, creditBytes + shareBytes, ranking);
}

/** The first demand of a tier that does not fit `partialShare` of the room that the earlier tiers leave. */
function firstBeyondShare(
  { demands, gslbs, creditBytes }: NamespaceDemand,
  { tier, shareBytes }: { readonly tier: number; readonly shareBytes: number },
  ranking: Ranking,
): CacheDemand | undefined {
  if (tier === tiers.borrowed && (ranking.borrowed?.size ?? 0) === 0) return undefined;
  const ofTier = [...(tier === tiers.newGslb ? gslbs : demands)].filter(
    (each) => tierOf(each, ranking) === tier,
  );
  if (ofTier.length === 0) return undefined;
  let freeBytes = creditBytes + shareBytes;
  for (const demand of demands) if (tierOf(demand, ranking) < tier) freeBytes -= demand.bytes;
  return firstBeyond(ofTier, partialShare * freeBytes, ranking);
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

/** What served hosts take of the total budget, and what static records need. */
export interface RecordDemand {
  readonly heldBytes: number;
  readonly staticBytes: number;
}

/** How large the caches may be. Static records get up to half of what served hosts leave, so that neither displaces the other. */
export function cacheLimitBytes(
  { cacheBytes, totalBytes }: CacheLimits,
  { heldBytes, staticBytes }: RecordDemand,
): number {
  const unheldBytes = Math.max(0, totalBytes - heldBytes);
  const freeBytes = unheldBytes - Math.min(staticBytes, unheldBytes / 2);
  const limitBytes = guaranteedShare * cacheBytes + freeBytes / peakFactor;
  return limitBytes >= cacheBytes ? cacheBytes : roundedDown(limitBytes, cacheBytes);
}

/** Limits under which `cacheLimitBytes` is at least `usedBytes`. */
export function neededLimits(
  usedBytes: number,
  { heldBytes, staticBytes }: RecordDemand,
): Pick<CacheLimits, "cacheBytes" | "totalBytes"> {
  const peakBytes = peakFactor * usedBytes;
  return { cacheBytes: usedBytes, totalBytes: heldBytes + peakBytes + Math.min(staticBytes, peakBytes) };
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

export function excessBytes({ bytes, creditBytes }: Pick<NamespaceDemand, "bytes" | "creditBytes">): number {
  return Math.max(0, bytes - creditBytes);
}

/** The omitted object that a report names. It prefers a Gslb, and then an object that one uses, because users miss those. */
export function reportedDemand(cutoff: Cutoff): CacheDemand {
  const { firstOversized, firstOmitted, firstDeferred } = cutoff;
  const omitted = [firstOversized, firstOmitted, firstDeferred].filter(
    (demand): demand is CacheDemand => demand !== undefined && !isBeforeCutoff(demand, cutoff),
  );
  return omitted.find(({ kind }) => kind === "Gslb") ?? firstOversized ?? firstOmitted;
}

/** Whether a served Gslb uses the object, or may use it. */
export function mayBeUsed(demand: CacheDemand, { used, borrowed }: Cutoff): boolean {
  return tierOf(demand, { used, borrowed }) <= tiers.borrowed;
}

export function isBeforeCutoff(demand: CacheDemand, cutoff: Cutoff): boolean {
  const { firstOmitted, firstOmittedRank } = cutoff;
  return (rankOf(demand, cutoff) - firstOmittedRank || byKey(demand, firstOmitted)) < 0;
}

/**
 * Of the objects that Gslbs name, the smallest come first, so that one that is inflated does not displace the others. The other
 * tiers are ordered by age, so that a new object displaces none of its own tier. A served Gslb counts only with what exceeds its
 * credit, because its hosts are kept if its route is omitted, and lost if the Gslb is.
 */
function rankOf(demand: CacheDemand, ranking: Ranking): number {
  const tier = tierOf(demand, ranking);
  return tier * ranksPerTier + (tiersBySize.has(tier) ? uncreditedBytes(demand) : demand.since);
}

/**
 * A Gslb's size is rounded down to a power of two, so that writing its status rarely changes the order. If that makes it the
 * largest of several equal ones, they take turns at being served until each has its new status.
 */
function uncreditedBytes({ bytes, served }: CacheDemand): number {
  if (served === undefined) return bytes;
  const excess = bytes - served.creditBytes;
  return excess < 1 ? 0 : 2 ** Math.floor(Math.log2(excess));
}

function tierOf(
  demand: CacheDemand,
  { used, borrowed, wanted, firstOversized, firstLate, firstDeferred }: Ranking,
): number {
  const { kind, since, usedAs, selectedAs, served } = demand;
  // A deleted Gslb that serves nothing must not displace an existing object.
  if (served === undefined && demand.isDeleted === true) return tiers.deleted;
  if (served !== undefined || used.has(usedAs))
    return isSmaller(demand, firstOversized) ? tiers.used : tiers.oversized;
  if (kind === "Gslb") {
    const fits =
      firstDeferred === undefined || (since - firstDeferred.since || byKey(demand, firstDeferred)) < 0;
    return fits ? tiers.newGslb : tiers.deferred;
  }
  if (demand.isChallenge === true || (kind === "Gateway" && demand.bytes <= gatewayBytesMax))
    return tiers.urgent;
  if (selectedAs === undefined || selectedAs.some((key) => used.has(key))) return tiers.maybeUsed;
  if (borrowed?.has(usedAs) === true || selectedAs.some((key) => borrowed?.has(key))) {
    if (isSmaller(demand, firstLate)) return tiers.borrowed;
    if (wanted?.has(usedAs) !== true) return tiers.lateBorrowed;
  }
  if (wanted?.has(usedAs) === true) return tiers.wanted;
  return selectedAs.some((key) => wanted?.has(key)) ? tiers.maybeWanted : tiers.unused;
}

function isSmaller(demand: CacheDemand, limit: CacheDemand | undefined): boolean {
  return (
    limit === undefined || (uncreditedBytes(demand) - uncreditedBytes(limit) || byKey(demand, limit)) < 0
  );
}

function byKey(a: CacheDemand, b: CacheDemand): number {
  return byText(a.key, b.key) || byText(a.kind, b.kind);
}

function byText(a: string, b: string): number {
  return Number(a > b) - Number(a < b);
}
