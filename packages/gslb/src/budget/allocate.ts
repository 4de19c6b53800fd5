import type { BudgetConfig, LimitName } from "../config/budget-config.ts";
import { ByteTotals } from "./byte-totals.ts";
import type { ServedStatic } from "./served-static.ts";

export type BudgetLimits = Pick<
  BudgetConfig,
  "totalBytes" | "namespaceBytes" | "objectBytes" | "memoryBytes" | "explicitLimits"
>;

/** The memory that an object needs to be served in full. */
export interface Demand {
  /** A `Zone` stands for its hosts that only peers declare. Its namespace is empty. */
  readonly kind: "Gslb" | "DNSEndpoint" | "Zone";
  readonly namespace: string;
  readonly name: string;
  /** The creation time: RFC 3339 in UTC, so it sorts chronologically as text. */
  readonly since: string;
  readonly bytes: number;
  /** The part of `bytes` for the hosts that are already served: those in a Gslb's status, or a zone's stored ones. */
  readonly heldBytes: number;
  /** Set if Services or a health check were added to the served hosts: `heldBytes` with only those in the Gslb's status. */
  readonly previousBytes?: number;
  /** Set if the status lists no Services for a host, as during an outage of its Gateway. They may not be new, so only the total limits them. */
  readonly isRecovering?: boolean;
  /**
   * Set if Services or settings take the served hosts to over `heldCeiling` times what they need alone. It is their size without
   * health checks, or 0 if that is still too much.
   */
  readonly deflatedBytes?: number;
  /** The served hosts' size without health checks. Set if those add to it, and `deflatedBytes` is not set. */
  readonly uncheckedBytes?: number;
  /** Set for a small DNSEndpoint that has only ACME challenges. */
  readonly isChallenge?: boolean;
  /** Only for a zone: smaller grants that it can use, in ascending order. Each adds the hosts of one namespace of its peers. */
  readonly partialBytes?: readonly number[];
  /** The memory that is freed if this Gslb is admitted, because it takes over stored hosts that only peers declared. */
  readonly replacedBytes?: number;
}

/** What an object gets instead of its demand, and the limit that is the reason. */
export interface Refusal {
  readonly limit: Exclude<LimitName, "cacheBytes">;
  readonly grantedBytes: number;
}

export interface Allocation {
  readonly refusals: ReadonlyMap<Demand, Refusal>;
  /** The demands that rank before the first one that exceeds the total. */
  readonly beforeOverflow: ReadonlySet<Demand>;
}

/** Served hosts may exceed the budget by this factor, as after it was lowered. Beyond it, the process would be killed. */
export const heldCeiling = 1.2;

/** Served static records may exceed what the caches leave of the total by this share, so that a little growth of served hosts displaces none. */
const staticOverflowShare = 0.03;
/** ACME challenges get this share of the total in addition, so that a full budget blocks no certificate renewal. */
const challengeShare = 0.01;

/** DNSEndpoints that take a namespace past this size come last, or they would block all new hosts. */
export function dominantBytesOf({ totalBytes }: BudgetLimits, cacheBytes: number): number {
  return 0.9 * (totalBytes - cacheBytes);
}

const kindOrder: readonly Demand["kind"][] = ["Zone", "DNSEndpoint", "Gslb"];

interface Request {
  readonly demand: Demand;
  readonly heldBytes: number;
  readonly refusal: Refusal | undefined;
  /** What the namespace uses if this request and its earlier ones are granted. */
  readonly level: number;
}

/**
 * Divides the budget. The result does not depend on the order of the demands, so all replicas refuse the same objects.
 *
 * Served hosts come first, and then served static records. The new hosts of peers follow, because refusing them splits the
 * answers. Then come other static records, which an older version may have served, and new local hosts. Within a namespace,
 * older objects come first. Between namespaces, the one that uses least does. Challenges that fit their
 * reserve are granted outside this order.
 *
 * @param cacheBytes the part of the total that the informer caches take
 */
export function allocate(
  demands: readonly Demand[],
  limits: BudgetLimits,
  {
    cacheBytes = 0,
    servedStatic = new Map(),
  }: { readonly cacheBytes?: number; readonly servedStatic?: ServedStatic } = {},
): Allocation {
  const reduced = reducedHolders(demands, limits);
  const heldBytesOf = (demand: Demand): number => reduced.get(demand) ?? demand.heldBytes;
  const used = sumByNamespace(demands, heldBytesOf);
  let freeBytes = limits.totalBytes - cacheBytes - [...used.values()].reduce((sum, bytes) => sum + bytes, 0);

  const reserved = reservedChallenges(demands, challengeShare * limits.totalBytes);
  const open = demands.filter((demand) => demand.bytes > heldBytesOf(demand) && !reserved.has(demand));
  const requests = open
    .sort((a, b) => byKind(a, b) || byAge(a, b))
    .map((demand): Request => {
      const heldBytes = heldBytesOf(demand);
      const before = used.get(demand.namespace)!;
      const shares = sharesOf(demand, limits);
      const refusal = refusalFor(demand, heldBytes, [
        ["objectBytes", shares.objectBytes - heldBytes],
        ["namespaceBytes", shares.namespaceBytes - before],
      ]);
      const level = before + (refusal?.grantedBytes ?? demand.bytes) - heldBytes;
      used.set(demand.namespace, level);
      return { demand, heldBytes, refusal, level };
    });

  const refusals = new Map<Demand, Refusal>();
  const beforeOverflow = new Set<Demand>();
  let hasAllFitted = true;
  const dominantBytes = dominantBytesOf(limits, cacheBytes);
  const rankOf = ({ demand: { kind }, level }: Request): number =>
    kind === "DNSEndpoint" && level > dominantBytes ? kindOrder.length : kindOrder.indexOf(kind);
  requests.sort((a, b) => rankOf(a) - rankOf(b) || a.level - b.level);
  const kept = keptStaticBytes(requests, servedStatic, {
    dominantBytes,
    freeBytes: freeBytes + staticOverflowShare * (limits.totalBytes - cacheBytes),
  });
  for (const bytes of kept.values()) freeBytes -= bytes;
  for (const request of requests) {
    const { demand, refusal: byShare } = request;
    const keptBytes = kept.get(demand) ?? request.heldBytes;
    const wantedBytes = (byShare?.grantedBytes ?? demand.bytes) - keptBytes;
    const replacedBytes = byShare === undefined ? (demand.replacedBytes ?? 0) : 0;
    const fits = wantedBytes <= Math.max(0, freeBytes + replacedBytes);
    if (fits) freeBytes += replacedBytes;
    hasAllFitted &&= fits;
    if (hasAllFitted) beforeOverflow.add(demand);
    const refusal = fits ? byShare : refusalFor(demand, keptBytes, [["totalBytes", freeBytes]]);
    freeBytes -= (refusal?.grantedBytes ?? demand.bytes) - keptBytes;
    if (refusal !== undefined) refusals.set(demand, refusal);
  }
  return { refusals, beforeOverflow };
}

/** The challenges that fit their reserve. */
function reservedChallenges(demands: readonly Demand[], reserveBytes: number): ReadonlySet<Demand> {
  const challenges = demands.filter(({ isChallenge }) => isChallenge === true);
  const reserved = new Set<Demand>();
  let freeBytes = reserveBytes;
  for (const demand of inFairOrder(challenges, ({ bytes }) => bytes)) {
    freeBytes -= demand.bytes;
    if (freeBytes < 0) break;
    reserved.add(demand);
  }
  return reserved;
}

/** Whether a demand counts in `ServedStatic`. */
export function isStatic({ kind, isChallenge = false }: Demand): boolean {
  return kind === "DNSEndpoint" && !isChallenge;
}

/** The part of each DNSEndpoint that its namespace has served before, and that new objects therefore cannot take. */
function keptStaticBytes(
  requests: readonly Request[],
  servedStatic: ServedStatic,
  room: { readonly dominantBytes: number; readonly freeBytes: number },
): ReadonlyMap<Demand, number> {
  const kept = new Map<Demand, number>();
  const totals = new ByteTotals();
  for (const { demand, refusal } of requests) {
    if (!isStatic(demand)) continue;
    const servedBytes = Math.min(servedStatic.get(demand.namespace) ?? 0, room.dominantBytes);
    const roomBytes = Math.min(servedBytes - totals.of(demand.namespace), room.freeBytes - totals.sum);
    const bytes = Math.min(refusal?.grantedBytes ?? demand.bytes, Math.floor(roomBytes));
    if (bytes <= 0) continue;
    kept.set(demand, bytes);
    totals.add(demand.namespace, bytes);
  }
  return kept;
}

/** The limits for tenants do not apply to a zone, whose hosts may come from many namespaces of the peers. */
export function sharesOf({ kind }: Demand, limits: BudgetLimits): BudgetLimits {
  return kind === "Zone" ? { ...limits, namespaceBytes: Infinity, objectBytes: Infinity } : limits;
}

/** A Gslb, or a namespace of the peers, gets all of its new hosts or none, so that one that is far too large does not take what is left. */
function refusalFor(
  { kind, bytes, partialBytes = [] }: Demand,
  heldBytes: number,
  rooms: readonly (readonly [limit: Refusal["limit"], freeBytes: number])[],
): Refusal | undefined {
  const [limit, freeBytes] = rooms.reduce((a, b) => (b[1] < a[1] ? b : a));
  if (bytes - heldBytes <= freeBytes) return undefined;
  const bytesMax = heldBytes + Math.max(0, freeBytes);
  if (kind === "DNSEndpoint") return { limit, grantedBytes: bytesMax };
  return { limit, grantedBytes: Math.max(heldBytes, partialBytes.findLast((each) => each <= bytesMax) ?? 0) };
}

/**
 * Brings the served hosts below the ceiling. It starts with what tenants can add after admission, as the likely cause.
 *
 * @returns what is left of `heldBytes`, for each object that loses any
 */
function reducedHolders(demands: readonly Demand[], limits: BudgetLimits): ReadonlyMap<Demand, number> {
  const reduced = refusedAdditions(demands, heldCeiling * limits.namespaceBytes);
  const bytesOf = (demand: Demand): number => reduced.get(demand) ?? demand.heldBytes;
  let excessBytes = -heldCeiling * limits.totalBytes;
  for (const demand of demands) excessBytes += bytesOf(demand);
  const reduceTo = (keptBytesOf: (demand: Demand) => number | undefined): void => {
    if (excessBytes <= 0) return;
    const savingOf = (demand: Demand): number => bytesOf(demand) - keptBytesOf(demand)!;
    const candidates = demands.filter((demand) => keptBytesOf(demand) !== undefined);
    for (const demand of inFairOrder(candidates, savingOf).toReversed()) {
      if (excessBytes <= 0) break;
      excessBytes -= savingOf(demand);
      reduced.set(demand, keptBytesOf(demand)!);
    }
  };
  reduceTo(({ previousBytes }) => previousBytes);
  reduceTo(({ deflatedBytes }) => deflatedBytes);
  reduceTo(({ uncheckedBytes }) => uncheckedBytes);
  reduceTo(() => 0);
  return reduced;
}

/**
 * Refuses the new Services and health checks that would take a namespace over its ceiling, so that they do not take the room of other namespaces.
 *
 * @returns the `previousBytes` of each such Gslb
 */
function refusedAdditions(demands: readonly Demand[], ceilingBytes: number): Map<Demand, number> {
  const refused = new Map<Demand, number>();
  const growing = demands.filter(hasAdditions);
  if (growing.length === 0) return refused;
  const used = sumByNamespace(demands, (each) => (hasAdditions(each) ? each.previousBytes! : each.heldBytes));
  for (const demand of growing.sort(byAge)) {
    const level = used.get(demand.namespace)! + demand.heldBytes - demand.previousBytes!;
    if (level > ceilingBytes) refused.set(demand, demand.previousBytes!);
    else used.set(demand.namespace, level);
  }
  return refused;
}

export function hasAdditions({ previousBytes, isRecovering = false }: Demand): boolean {
  return previousBytes !== undefined && !isRecovering;
}

/** The newest objects of the namespaces that have most bytes come last. */
function inFairOrder(demands: readonly Demand[], bytesOf: (demand: Demand) => number): readonly Demand[] {
  const used = new Map<string, number>();
  const holders = demands.toSorted(byAge).map((demand) => {
    const level = (used.get(demand.namespace) ?? 0) + bytesOf(demand);
    used.set(demand.namespace, level);
    return { demand, level };
  });
  return holders.sort((a, b) => a.level - b.level).map(({ demand }) => demand);
}

function sumByNamespace(
  demands: readonly Demand[],
  bytesOf: (demand: Demand) => number,
): Map<string, number> {
  const sums = new Map<string, number>();
  for (const demand of demands)
    sums.set(demand.namespace, (sums.get(demand.namespace) ?? 0) + bytesOf(demand));
  return sums;
}

function byKind(a: Demand, b: Demand): number {
  return a.kind === b.kind ? 0 : kindOrder.indexOf(a.kind) - kindOrder.indexOf(b.kind);
}

type Aged = Pick<Demand, "since" | "namespace" | "name">;

export function byAge(a: Aged, b: Aged): number {
  if (a.since !== b.since) return a.since < b.since ? -1 : 1;
  if (a.namespace !== b.namespace) return a.namespace < b.namespace ? -1 : 1;
  return a.name < b.name ? -1 : Number(a.name > b.name);
}
