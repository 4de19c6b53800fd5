import { partitionPoint } from "@meridian/runtime/internal";
import { canonicalName } from "../names/dns-name.ts";

export interface HostClaim {
  /** The Gslb's creation time: RFC 3339 in UTC with whole seconds, so it sorts chronologically as text. */
  readonly since: string;
  /** A canary yields to every other claim, whatever its age. */
  readonly isCanary?: boolean;
  /** The deletion time of a Gslb in its grace period. It yields even to a canary, and to a Gslb that was deleted later. */
  readonly deletedAt?: string | undefined;
  readonly hosts: readonly string[];
  /** The hosts that the Gslb already owns, according to its status. */
  readonly held: readonly string[];
}

interface Claimant {
  readonly key: string;
  readonly since: string;
  readonly isCanary: boolean;
  readonly deletedAt: string | undefined;
  readonly isHolding: boolean;
}

/** A change of a host's owner. An owner is a Gslb's `namespace/name`. */
export interface HostMove {
  readonly host: string;
  readonly from: string;
  readonly to: string | undefined;
}

/**
 * Decides which Gslb owns each host. The oldest claimant wins, regardless of event order and restarts. Among Gslbs
 * created in the same second, the current owner wins, and otherwise the first by `namespace/name`.
 * `HostClaim` has the exceptions for canaries and deleted Gslbs.
 */
export class HostClaims {
  readonly #claimants = new Map<string, Claimant[]>();
  readonly #claims = new Map<string, { readonly text: string; readonly hosts: ReadonlySet<string> }>();
  readonly #onMove: ((move: HostMove) => void) | undefined;
  #revision = 0;

  constructor(onMove?: (move: HostMove) => void) {
    this.#onMove = onMove;
  }

  /** Increases whenever a host's owner changes. */
  get revision(): number {
    return this.#revision;
  }

  /** Replaces a Gslb's claim. @returns the other Gslbs that claim a host whose owner changed */
  set(key: string, claim: HostClaim): ReadonlySet<string> {
    const affected = new Set<string>();
    const text = JSON.stringify(claim);
    const before = this.#claims.get(key);
    if (before?.text === text) return affected;
    const { since, isCanary = false, deletedAt } = claim;
    const hosts = new Set(claim.hosts.map(canonicalName));
    const held = new Set(claim.held.map(canonicalName));
    const other = { key, since, isCanary, deletedAt, isHolding: false };
    const holding = { ...other, isHolding: true };
    for (const host of before?.hosts ?? []) if (!hosts.has(host)) this.#change(host, { key }, affected);
    for (const host of hosts)
      this.#change(host, { key, claimant: held.has(host) ? holding : other }, affected);
    if (hosts.size === 0) this.#claims.delete(key);
    else this.#claims.set(key, { text, hosts });
    return affected;
  }

  remove(key: string): ReadonlySet<string> {
    return this.set(key, { since: "", hosts: [], held: [] });
  }

  /** The Gslb that owns a host, as `namespace/name`. */
  holder(host: string): string | undefined {
    return this.#claimants.get(canonicalName(host))?.[0]?.key;
  }

  /** The hosts that a Gslb owns, in canonical form. */
  ownedBy(key: string): readonly string[] {
    return [...(this.#claims.get(key)?.hosts ?? [])].filter(
      (host) => this.#claimants.get(host)?.[0]?.key === key,
    );
  }

  /** All hosts that are claimed, sorted. */
  get hosts(): readonly string[] {
    return [...this.#claimants.keys()].sort();
  }

  /** Every claimant of a host is affected when its holder changes. */
  #change(
    host: string,
    { key, claimant }: { readonly key: string; readonly claimant?: Claimant },
    affected: Set<string>,
  ): void {
    const before = this.#claimants.get(host) ?? [];
    const others = before.filter((each) => each.key !== key);
    const after = claimant === undefined ? others : withClaimant(others, claimant);
    if (after.length === 0) this.#claimants.delete(host);
    else this.#claimants.set(host, after);
    if (before[0]?.key === after[0]?.key) return;
    this.#revision += 1;
    for (const other of others) affected.add(other.key);
    if (before[0] !== undefined) this.#onMove?.({ host, from: before[0].key, to: after[0]?.key });
  }
}

function withClaimant(ranked: readonly Claimant[], claimant: Claimant): Claimant[] {
  return ranked.toSpliced(
    partitionPoint(ranked, (each) => byRank(each, claimant) < 0),
    0,
    claimant,
  );
}

function byRank(a: Claimant, b: Claimant): number {
  if ((a.deletedAt === undefined) !== (b.deletedAt === undefined)) return a.deletedAt === undefined ? -1 : 1;
  if (a.isCanary !== b.isCanary) return a.isCanary ? 1 : -1;
  if (a.deletedAt !== undefined && b.deletedAt !== undefined) {
    if (a.deletedAt !== b.deletedAt) return a.deletedAt > b.deletedAt ? -1 : 1;
    // Of two that were deleted in the same second, the newer one is the successor.
    if (a.since !== b.since) return a.since > b.since ? -1 : 1;
  }
  if (a.since !== b.since) return a.since < b.since ? -1 : 1;
  if (a.isHolding !== b.isHolding) return a.isHolding ? -1 : 1;
  return a.key < b.key ? -1 : 1;
}
