import { geoTagId } from "../geo/geo-tag.ts";
import { counterNumbers, counterSlots } from "./shared-authority.ts";

/** Cumulative counters since startup, summed over all threads. */
export interface AuthorityCounters {
  /** Messages answered. */
  readonly queries: number;
  /** Messages dropped without a response: incomplete headers, responses, and source ports that could cause a loop. */
  readonly dropped: number;
  readonly truncated: number;
  readonly notifies: number;
  /** Messages answered with SERVFAIL because of an internal error. Each one indicates a bug. */
  readonly faults: number;
  /** Queries with a valid server cookie. `cookiesBad` counts those with an invalid one. */
  readonly cookiesValid: number;
  readonly cookiesBad: number;
  /** Responses by QTYPE. Uncommon types are counted as `other`. */
  readonly types: ReadonlyMap<string, number>;
  /** Responses, indexed by rcode. BADVERS is 16 and BADCOOKIE is 23. */
  readonly rcodes: Float64Array;
}

/** Indexes within a thread's counter slot. `types`, `rcodes`, `tags` and `samples` each start a range. */
export const counter = {
  queries: 0,
  dropped: 1,
  truncated: 2,
  notifies: 3,
  faults: 4,
  cookiesValid: 5,
  cookiesBad: 6,
  untagged: 7,
  types: 8,
  addressQueries: 30,
  addressAnswers: 31,
  rcodes: 32,
  tags: 64,
  samples: 128,
} as const;
/** Capacity of the table of (tag ID, count) pairs, which uses linear probing. */
const tagsMax = 32;
/** The types that have their own counter. The first type counter is for all others. */
const countedTypes: readonly (readonly [number, string])[] = [
  [1, "A"],
  [2, "NS"],
  [5, "CNAME"],
  [6, "SOA"],
  [12, "PTR"],
  [15, "MX"],
  [16, "TXT"],
  [28, "AAAA"],
  [33, "SRV"],
  [43, "DS"],
  [48, "DNSKEY"],
  [64, "SVCB"],
  [65, "HTTPS"],
  [255, "ANY"],
];
const typeIndexes = new Uint8Array(256).fill(counter.types);
countedTypes.forEach(([type], index) => (typeIndexes[type] = counter.types + 1 + index));
const rcodeCount = 32;

export function createCounters(): SharedArrayBuffer {
  return new SharedArrayBuffer(counterSlots * counterNumbers * 8);
}

export function counterSlot(memory: SharedArrayBuffer, slot: number): Float64Array {
  return new Float64Array(memory, slot * counterNumbers * 8, counterNumbers);
}

export function typeCounter(type: number): number {
  return type < 256 ? typeIndexes[type]! : counter.types;
}

/** Counts a weighted response under the `geoTagId` of the selected group. */
export function countTag(counters: Float64Array, tag: number): void {
  for (let tries = 0; tag !== 0 && tries < tagsMax; tries++) {
    const at = counter.tags + 2 * ((tag + tries) & (tagsMax - 1));
    if (counters[at] === 0) counters[at] = tag;
    if (counters[at] !== tag) continue;
    counters[at + 1]!++;
    return;
  }
  counters[counter.untagged]!++;
}

/** Sums the weighted responses of all threads for a geo tag. */
export function sumTag(memory: SharedArrayBuffer, geoTag: string): number {
  const all = new Float64Array(memory);
  const tag = geoTagId(geoTag);
  let sum = 0;
  for (let slot = 0; slot < all.length; slot += counterNumbers) {
    if (tag === 0) sum += all[slot + counter.untagged]!;
    for (let at = slot + counter.tags; tag !== 0 && at < slot + counter.tags + 2 * tagsMax; at += 2)
      if (all[at] === tag) sum += all[at + 1]!;
  }
  return sum;
}

export function sumCounters(memory: SharedArrayBuffer): AuthorityCounters {
  const all = new Float64Array(memory);
  const sum = new Float64Array(counterNumbers);
  for (let slot = 0; slot < all.length; slot += counterNumbers)
    for (let index = 0; index < counter.tags; index++) sum[index]! += all[slot + index]!;
  return {
    queries: sum[counter.queries]!,
    dropped: sum[counter.dropped]!,
    truncated: sum[counter.truncated]!,
    notifies: sum[counter.notifies]!,
    faults: sum[counter.faults]!,
    cookiesValid: sum[counter.cookiesValid]!,
    cookiesBad: sum[counter.cookiesBad]!,
    types: new Map([
      ...countedTypes.map(([type, name]) => [name, sum[typeCounter(type)]!] as const),
      ["other", sum[counter.types]!] as const,
    ]),
    rcodes: sum.slice(counter.rcodes, counter.rcodes + rcodeCount),
  };
}
