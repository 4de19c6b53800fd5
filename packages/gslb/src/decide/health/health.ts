import type { ServiceHealthPolicy } from "../../resources/gslb.ts";
import { wideTextHash } from "../../text/text-hash.ts";

/** The health of one Service: it has a ready endpoint, has none, or does not exist. */
export type BackendHealth = "healthy" | "unhealthy" | "notFound";

/** The current health of one Service. */
export interface BackendState {
  readonly state: BackendHealth;
  readonly readyEndpoints: number;
  /** Set if the Service is `notFound` only because the cache budget omits it. */
  readonly isIgnored?: boolean;
  /** Set if only some of the endpoints are ready. Terminating ones are not counted. */
  readonly unreadyEndpoints?: number;
  readonly terminatingEndpoints?: number;
  /** The number of endpoints that a percentage in `meridian/min-ready` refers to at most. See `withMinimum`. */
  readonly baseline?: number;
  /** Set if the Service is unhealthy only because it has fewer ready endpoints than this. */
  readonly requiredEndpoints?: number;
}

/** The health of a host, as it appears in `status.serviceHealth`. */
export type HostHealth = "Healthy" | "Unhealthy" | "NotFound";

/**
 * Derives a host's health from its Services.
 *
 * With `Any`, one healthy Service is enough, and `Unhealthy` takes precedence over `NotFound`. With `All`, `NotFound`
 * takes precedence over `Unhealthy`. A host without Services is `NotFound`.
 */
export function hostHealth(policy: ServiceHealthPolicy, backends: readonly BackendHealth[]): HostHealth {
  const has = (health: BackendHealth): boolean => backends.includes(health);
  if (policy === "All") {
    if (has("notFound") || backends.length === 0) return "NotFound";
    return has("unhealthy") ? "Unhealthy" : "Healthy";
  }
  if (has("healthy")) return "Healthy";
  return has("unhealthy") ? "Unhealthy" : "NotFound";
}

/** How many of a Service's endpoints must be ready for it to count as healthy. */
export interface MinReady {
  readonly value: number;
  readonly unit: "endpoints" | "percent";
}

/** The number of ready endpoints that a Service of this size needs. */
export function requiredEndpoints({ value, unit }: MinReady, endpoints: number): number {
  return unit === "percent" ? Math.ceil((value * endpoints) / 100) : value;
}

/**
 * Counts a Service's endpoints, without terminating ones that are no longer ready. A dual-stack Service lists each Pod
 * once per address family, and an endpoint that moves between slices may be in both.
 */
export function countEndpoints(slices: readonly SliceEndpoints[]): {
  readonly ready: number;
  readonly all: number;
} {
  const { ready, all } = endpointCounts(slices.map(endpointSummary));
  return { ready, all };
}

interface EndpointCounts {
  ready: number;
  all: number;
  /** The endpoints that `all` leaves out, in the address family that has the most. */
  terminating: number;
}

/** Like `countEndpoints`, and also counts the terminating ones. */
export function endpointCounts(slices: readonly EndpointSummary[]): Readonly<EndpointCounts> {
  let counts: EndpointCounts = { ready: 0, all: 0, terminating: 0 };
  for (const family of new Set(slices.map(({ addressType }) => addressType))) {
    const own = countFamily(slices.filter(({ addressType }) => addressType === family));
    const terminating = Math.max(counts.terminating, own.terminating);
    counts = { ...(own.ready >= counts.ready ? own : counts), terminating };
  }
  return counts;
}

function countFamily(slices: readonly EndpointSummary[]): EndpointCounts {
  const ready = slices.map((slice) => slice.ready);
  const unready = slices.map((slice) => slice.unready).filter(({ length }) => length > 0);
  const readyCount = countDistinct(ready);
  return {
    ready: readyCount,
    all: unready.length === 0 ? readyCount : countDistinct([...ready, ...unready]),
    terminating: slices.reduce((sum, { terminating }) => sum + terminating, 0),
  };
}

/** Sorts a typed array, which allocates far less than a set of that many numbers. */
function countDistinct(lists: readonly AddressHashes[]): number {
  const known = lists.filter((list) => Array.isArray(list));
  const all = new Float64Array(totalLength(known));
  let filled = 0;
  for (const list of known) {
    all.set(list, filled);
    filled += list.length;
  }
  all.sort();
  let count = totalLength(lists) - all.length;
  for (let at = 0; at < all.length; at++) if (at === 0 || all[at] !== all[at - 1]) count += 1;
  return count;
}

function totalLength(lists: readonly AddressHashes[]): number {
  return lists.reduce((sum, { length }) => sum + length, 0);
}

/** Only their number is known for a slice that is not cached. Those addresses count as distinct. */
type AddressHashes = readonly number[] | { readonly length: number };

/** The endpoints of a slice, in a form that is small enough to keep. */
export interface EndpointSummary {
  readonly addressType: string | undefined;
  readonly ready: AddressHashes;
  readonly unready: AddressHashes;
  readonly terminating: number;
  /** The number of all endpoints. */
  readonly size: number;
}

export function endpointSummary(slice: SliceEndpoints): EndpointSummary {
  const { ready, unready, terminating } = endpointAddresses(slice);
  return {
    addressType: slice.addressType,
    ready: ready.map(wideTextHash),
    unready: unready.map(wideTextHash),
    terminating,
    size: slice.endpoints?.length ?? 0,
  };
}

/** Divides a slice's addresses by readiness. Endpoints that are terminating and no longer ready are only counted. */
export function endpointAddresses({ endpoints }: SliceEndpoints): {
  readonly ready: readonly string[];
  readonly unready: readonly string[];
  readonly terminating: number;
} {
  const ready: string[] = [];
  const unready: string[] = [];
  let terminating = 0;
  for (const endpoint of endpoints ?? []) {
    const address = endpoint.addresses?.[0];
    if (isReady(endpoint)) ready.push(address!);
    else if (endpoint.conditions?.terminating === true) terminating += 1;
    else if (address !== undefined) unready.push(address);
  }
  return { ready, unready, terminating };
}

/** The part of an EndpointSlice that health depends on. */
export interface SliceEndpoints {
  readonly addressType?: string;
  readonly endpoints?:
    | readonly {
        readonly addresses?: readonly string[] | null;
        readonly conditions?: { readonly ready?: boolean | null; readonly terminating?: boolean | null };
        readonly nodeName?: string;
      }[]
    | null;
}

/** How many endpoints of a slice are ready: at least one address, and `ready` true or absent (which means true). */
export function readyEndpoints(slice: SliceEndpoints): number {
  return (slice.endpoints ?? []).filter(isReady).length;
}

/** The distinct nodes on which a slice has ready endpoints, sorted. */
export function readyNodes(slice: SliceEndpoints): readonly string[] {
  const names = (slice.endpoints ?? []).filter(isReady).flatMap(({ nodeName }) => nodeName ?? []);
  return [...new Set(names)].sort();
}

function isReady({ addresses, conditions }: NonNullable<SliceEndpoints["endpoints"]>[number]): boolean {
  return (addresses ?? []).length > 0 && (conditions?.ready ?? true);
}
