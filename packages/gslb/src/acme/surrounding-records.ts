import type { RecordSet } from "@meridian/dns";
import { deepEqual } from "@meridian/kube";
import { ancestorsOf } from "../decide/acme-challenge.ts";
import { fallbackNameLabel } from "../decide/answer-labels.ts";
import type { Claim } from "../publish/record-claims.ts";
import type { RecordIndex } from "../publish/record-index.ts";
import { itemBytes } from "../publish/record-size.ts";
import { labelCount, nameBytes } from "../resources/record-cost.ts";

type Index = Pick<RecordIndex, "names" | "resolve" | "claimsAt">;

/** Lookups that find nothing are remembered down to this many labels below the zone. A name can have over 100 ancestors. */
const trackedDepth = 8;
/** Every plan repeats its lookups. Larger claims are replaced by placeholders, and built only when a wildcard is copied. */
const builtBytesMax = 8_000;

/** How a zone's other records and its challenges affect each other. */
export class SurroundingRecords {
  readonly #index: Index;
  readonly #zone: string;
  /** The record sets that were looked up, by name. Large ones are placeholders. */
  readonly #seen = new Map<string, readonly RecordSet[]>();
  /** The names at or below each child of the names in `#expanded`. */
  readonly #subtrees = new Map<string, string[]>();
  readonly #expanded = new Set<string>();
  readonly #existence = new Map<string, boolean>();
  readonly #wildcardBytes = new Map<readonly RecordSet[], number>();
  readonly #copied = new Map<string, readonly RecordSet[]>();
  #hasUntracked = false;

  constructor(index: Index, zone: string) {
    this.#index = index;
    this.#zone = zone;
  }

  /** Whether a change to a name can alter an earlier result. A failover of an ordinary host cannot. */
  isOutdatedBy(name: string): boolean {
    const seen = this.#seen.get(name);
    if (seen === undefined) {
      const isUntracked = this.#hasUntracked && labelCount(name) - labelCount(this.#zone) > trackedDepth;
      if (isUntracked && this.#seen.has(childTowards(name, this.#zone))) return true;
      const wasAbsent = (each: string): boolean => this.#existence.get(each) === false;
      return this.#existence.size > 0 && [name, ...ancestorsOf(name, this.#zone)].some(wasAbsent);
    }
    const sets = this.#resolve(name);
    if (!name.startsWith("*.")) return !deepEqual(outline(sets), outline(seen));
    return seen.some(isPlaceholder) || !deepEqual(sets, seen);
  }

  /** Describes the record that sends resolvers elsewhere for a name, if there is one. */
  redirection(name: string): string | undefined {
    const owners = [name, ...ancestorsOf(name, this.#zone)];
    for (const [at, owner] of owners.entries()) {
      const sets = this.#setsOf(owner, owners.length - 1 - at);
      if (sets.length === 0 || owner === this.#zone) continue;
      const types = ["NS", owner === name ? "CNAME" : "DNAME"];
      const found = sets.find(({ type, data }) => types.includes(type) && data.length > 0);
      if (found !== undefined) return `the ${found.type} record at ${owner}`;
    }
    return undefined;
  }

  /**
   * A record makes its ancestors exist, and a wildcard does not match names that exist (RFC 4592 §2.2.2). A challenge
   * for `a.apps` would therefore take that name out of `*.apps`. Returns the copies of the wildcard that prevent it.
   */
  wildcardCopies(name: string): ReadonlyMap<string, readonly RecordSet[]> {
    const { sets, missing } = this.#wildcardAbove(name);
    if (missing.length === 0) return new Map();
    const wildcard = sets[0]!.name;
    const full = this.#copied.getOrInsertComputed(wildcard, () => this.#resolve(wildcard, (claim) => claim));
    const owners = missing.flatMap((above) => [above, `*.${above}`]);
    return new Map(owners.map((owner) => [owner, full.map((set) => ({ ...set, name: owner }))]));
  }

  /** Estimates the memory of `wildcardCopies`. */
  copyBytes(name: string): number {
    const { sets, missing } = this.#wildcardAbove(name);
    if (missing.length === 0) return 0;
    const bytes = this.#wildcardBytes.getOrInsertComputed(sets, () => 4 * this.#sizeOf(sets));
    return 2 * missing.length * (nameBytes(missing[0]!) + bytes);
  }

  /** About the length of the full record sets as JSON. */
  #sizeOf(sets: readonly RecordSet[]): number {
    let size = JSON.stringify(sets).length;
    for (const { name, type } of sets.filter(isPlaceholder)) {
      const claim = this.#index
        .claimsAt(name)
        .find((each) => each.type === type && !each.invalidity && each.bytes > builtBytesMax);
      if (claim !== undefined) size += claim.bytes - (itemBytes - '"",'.length) * claim.targets.length;
    }
    return size;
  }

  /** The wildcard that matches a name, if any, and the ancestors of the name that it also matches. */
  #wildcardAbove(name: string): { readonly sets: readonly RecordSet[]; readonly missing: readonly string[] } {
    const path = ancestorsOf(name, this.#zone).toReversed();
    const wildcardAt = (depth: number): readonly RecordSet[] => this.#setsOf(`*.${path[depth]}`, depth + 1);
    // For a deep name, finding the closest encloser is cheaper than looking for a wildcard at every level.
    if (path.length <= trackedDepth && path.slice(1).every((_, depth) => wildcardAt(depth).length === 0))
      return { sets: [], missing: [] };
    const deepestOwner = path.slice(0, trackedDepth).findLastIndex((above) => this.#setsOf(above).length > 0);
    let depth = Math.max(0, deepestOwner);
    while (depth + 1 < path.length && this.#exists(path[depth + 1]!)) depth += 1;
    const sets = wildcardAt(depth);
    return { sets, missing: sets.length === 0 ? [] : path.slice(depth + 1).reverse() };
  }

  #setsOf(name: string, depth = 0): readonly RecordSet[] {
    const isDefined = this.#index.claimsAt(name).length > 0;
    if (isDefined || depth <= trackedDepth)
      return this.#seen.getOrInsertComputed(name, () => (isDefined ? this.#resolve(name) : []));
    this.#hasUntracked = true;
    return [];
  }

  /** Thousands of DNSEndpoints can define a name, and only the oldest valid one of each type can be served. */
  #resolve(name: string, transform: (claim: Claim) => Claim = placeholderIfLarge): readonly RecordSet[] {
    const types = new Set<string>();
    const candidates = this.#index
      .claimsAt(name)
      .filter(({ invalidity }) => invalidity === undefined)
      .filter(({ type, isOwn, isPeerOnly }) => isOwn || isPeerOnly || types.size < types.add(type).size)
      .map(transform);
    return this.#index.resolve(name, this.#zone, {
      claimsAt: (each) => (each === name ? candidates : undefined),
    }).sets;
  }

  #exists(name: string): boolean {
    return this.#existence.getOrInsertComputed(name, () =>
      this.#subtree(name).some((below) => this.#setsOf(below).length > 0),
    );
  }

  /** The defined names at or below a name. Only the levels that lead to it are indexed. */
  #subtree(name: string): readonly string[] {
    if (name === this.#zone) return [...this.#index.names()].filter((each) => each.endsWith(`.${name}`));
    const parent = name.slice(name.indexOf(".") + 1);
    if (!this.#expanded.has(parent)) {
      this.#expanded.add(parent);
      for (const below of this.#subtree(parent))
        if (below !== parent)
          this.#subtrees.getOrInsertComputed(childTowards(below, parent), () => []).push(below);
    }
    return this.#subtrees.get(name) ?? [];
  }
}

/** Marks a placeholder. No served record has it. */
const placeholderTtl = -1;

/** Keeps only what decides whether the claim is served, and whether it has data. */
function placeholderIfLarge(claim: Claim): Claim {
  if (claim.bytes <= builtBytesMax) return claim;
  const target = claim.targets.find(Boolean)?.slice(0, 64);
  const labels = fallbackNameLabel in claim.labels ? { [fallbackNameLabel]: "" } : {};
  return { ...claim, ttl: placeholderTtl, targets: target === undefined ? [] : [target], labels };
}

function isPlaceholder({ ttl }: RecordSet): boolean {
  return ttl === placeholderTtl;
}

/** The child of `ancestor` that a name is at or below. */
function childTowards(name: string, ancestor: string): string {
  return name.slice(name.lastIndexOf(".", name.length - ancestor.length - 2) + 1);
}

/** What matters about a name that is not a wildcard: whether it exists, and whether it redirects. */
function outline(sets: readonly RecordSet[]): readonly unknown[] {
  const others = sets.filter(({ type, data }) => type !== "A" && type !== "AAAA" && data.length > 0);
  return [sets.length > 0, ...others.map(({ type }) => type)];
}
