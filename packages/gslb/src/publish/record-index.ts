import { recordSetProblem, type RecordSet } from "@meridian/dns";
import { fallbackNameLabel } from "../decide/answer-labels.ts";
import { defaultAnswerModes, type AnswerModes } from "../decide/answer-modes.ts";
import { isInZone } from "../names/dns-name.ts";
import { fallbackNameAnnotation } from "../policy/when-all-down.ts";
import { isLocalTargetsName } from "../protocol/local-targets-name.ts";
import { finish, type Steps } from "../tasks/steps.ts";
import { shortenMiddle } from "../text/short-text.ts";
import {
  byAge,
  claimsOf,
  diffOf,
  withEdits,
  type Claim,
  type Diff,
  type Edit,
  type RecordSource,
} from "./record-claims.ts";
import { toRecordSet } from "./record-data.ts";
import { nameBytesMax } from "./record-size.ts";

/** Why some or all of an object's records for a name are not served. */
export interface EndpointProblem {
  readonly key: string;
  readonly message: string;
  /** Set if the records are served, and only the host's fallback name is refused. */
  readonly about?: "fallbackName";
}

/** A host's policy as TXT data, and the TTL of its answers. */
export interface DeclaredPolicy {
  readonly policyText: string;
  readonly ttl: number;
}

export interface ResolveOptions {
  /** Set if the caller reports the problems. See `trackedConflictsMax`. */
  readonly isReporting?: boolean;
  /** Rejects all records of the name with this message. */
  readonly refusal?: string;
  /** Replaces the indexed claims of the names for which it returns any. */
  readonly claimsAt?: ((name: string) => readonly Claim[] | undefined) | undefined;
}

/** Beyond this many conflicts at a name, each DNSEndpoint's is reported only once, and not again when the winner changes. */
export const trackedConflictsMax = 16;
/** The limit for the addresses of a Gslb's host, which has room for full record sets with weights and parts. */
const hostBytesMax = 10 * nameBytesMax;
/** What each type adds to the total of a name. */
const typeBytes = 1_000;

/** An NS or DNAME record, which hides the names below it. */
interface Cover {
  /** The oldest such claim for the name. If it is rejected, every newer one is too. */
  readonly claim: Claim;
  /** The key of an older Gslb with a name at or below the claim. If set, the claim is rejected. */
  readonly hiddenOwner: string | undefined;
  /** Whether the claim is rejected because the name has an older CNAME. */
  readonly losesToCname: boolean;
}

/**
 * Indexes the records of all DNSEndpoints by name, and resolves conflicts between them.
 *
 * Objects can share a name if they define different types. For the same type the older object wins, so every server
 * reaches the same result. A CNAME cannot coexist with other records (RFC 1034 §3.6.2), and no other object may add a
 * second address family to a Gslb's host. An NS or DNAME record hides all names below it, so it must be older than the
 * Gslb hosts there.
 */
export class RecordIndex {
  readonly #objects = new Map<string, readonly Claim[]>();
  /** Oldest first. */
  readonly #names = new Map<string, readonly Claim[]>();
  /** The names for which some object defines an NS or DNAME record. */
  readonly #covers = new Map<string, Cover>();
  /** For each name, the number of claims below it, by Gslb key. Most names have none, and no entry. */
  readonly #ownBelow = new Map<string, Map<string, number>>();
  /** What was indexed for an array of records, so that a plan is not indexed again when its DNSEndpoint is stored. */
  readonly #indexed = new WeakMap<RecordSource["records"], readonly Claim[]>();
  readonly #modes: AnswerModes;
  #coverRevision = 0;

  constructor(modes: AnswerModes = defaultAnswerModes) {
    this.#modes = modes;
  }

  /** Increases whenever an NS or DNAME record starts or stops hiding names. */
  get coverRevision(): number {
    return this.#coverRevision;
  }

  /** Adds or replaces an object. @returns the names whose answers may have changed */
  set(object: RecordSource): ReadonlySet<string> {
    return finish(this.prepare(object.key, object))();
  }

  /** @returns the names whose answers may have changed */
  remove(key: string): ReadonlySet<string> {
    return finish(this.prepare(key, undefined))();
  }

  /**
   * Does most of the work of `set`, or of `remove` if there is no object, and leaves the index unchanged.
   *
   * @returns a function that applies the change, valid until the index changes for this key
   */
  *prepare(key: string, object: RecordSource | undefined): Steps<() => Set<string>> {
    const claims = this.#objects.get(key) ?? [];
    const any = object && claims === this.#indexed.get(object.records) ? claims[0] : undefined;
    if (
      any &&
      any.since === object?.since &&
      any.isOwn === object.isOwn &&
      any.policyText === object.policyText
    )
      return () => new Set();
    const diff = yield* diffOf(
      claims,
      object === undefined ? new Map() : yield* claimsOf(object, this.#modes),
    );
    if (object?.isOwn === false && !object.isPeerOnly)
      for (const { after } of diff.edits) {
        yield;
        const problem = after && (invalidityOf(after) ?? dataProblem(after, this.#modes));
        if (problem !== undefined) after!.invalidity = shortenMiddle(problem);
      }
    return () => {
      if (object !== undefined) this.#indexed.set(object.records, diff.claims);
      return this.#commit(key, diff);
    };
  }

  /** The number of record sets that an object defines. */
  sizeOf(key: string): number {
    return this.#objects.get(key)?.length ?? 0;
  }

  claimsOf(key: string): readonly Claim[] {
    return this.#objects.get(key) ?? [];
  }

  /** What each object defines at a name, oldest first. */
  claimsAt(name: string): readonly Claim[] {
    return this.#names.get(name) ?? [];
  }

  /** All names that any object defines, in canonical form. */
  names(): IterableIterator<string> {
    return this.#names.keys();
  }

  /** Returns the record sets to serve for a name, and the problems of objects whose records were rejected. */
  resolve(
    name: string,
    origin: string,
    { isReporting = false, refusal, claimsAt }: ResolveOptions = {},
  ): {
    readonly sets: readonly RecordSet[];
    readonly problems: readonly EndpointProblem[];
    /** Set if the name is a host of a local Gslb. */
    readonly declared: DeclaredPolicy | undefined;
  } {
    const all = claimsAt?.(name) ?? this.claimsAt(name);
    const active = all.filter((claim) => !this.#isIgnored(claim, all));
    const { claims, problems } = withoutRefusedAlias(
      active,
      (cover) => this.#hiddenOwner(cover) !== undefined,
    );
    const winners = new Map<string, Claim>();
    const coverProblems = new Map<string, string | undefined>();
    for (const claim of claims) {
      if (winners.has(claim.type) && !isListed(claim, problems)) continue;
      // The oldest cover of a type decides: a newer one has the same problem, or is a duplicate.
      if (isCover(claim) && !coverProblems.has(claim.type))
        coverProblems.set(claim.type, this.#coverProblem(claim, origin));
      const hidden = isCover(claim)
        ? coverProblems.get(claim.type)
        : this.#coverProblem(claim, origin, claimsAt);
      const problem = refusal ?? hidden ?? invalidityOf(claim, origin) ?? conflictOf(claim, winners);
      if (problem === undefined) winners.set(claim.type, claim);
      else if (isListed(claim, problems)) problems.push({ key: claim.key, message: problem });
      if (isReporting) claim.isReported = problem !== undefined;
    }
    const oversized = oversizedClaims([...winners.values()]);
    const sets: RecordSet[] = [];
    for (const claim of winners.values()) {
      if (oversized.has(claim)) {
        if (isListed(claim, problems)) problems.push({ key: claim.key, message: sizeProblem(claim) });
        continue;
      }
      const { set, refused } = toRecordSet(claim, this.#modes);
      if (refused.length > 0) problems.push({ key: claim.key, message: refusedTargets(claim, refused) });
      // Peers treat NODATA and NXDOMAIN alike for `localtargets-` names. Only the host itself must keep existing.
      if (set.data.length > 0 || !isLocalTargetsName(name)) sets.push(set);
    }
    return {
      sets,
      problems,
      declared: declaredPolicy(winners.get("A") ?? winners.get("AAAA") ?? winners.get("CNAME")),
    };
  }

  #isIgnored({ isPeerOnly, name }: Claim, atName?: readonly Claim[]): boolean {
    return isPeerOnly && (atName ?? this.claimsAt(name)).some(({ isOwn }) => isOwn);
  }

  #commit(key: string, { claims, edits, dirty, counts }: Diff): Set<string> {
    // Whether a cover is accepted depends on which Gslbs have names below it, and on their age. A failover changes neither.
    const covers = new Set<string>();
    const hasNewAge = this.claimsOf(key)[0]?.since !== claims[0]?.since;
    if (claims.length === 0) this.#objects.delete(key);
    else this.#objects.set(key, claims);
    for (const [name, step] of counts) {
      const owners = this.#ownBelow.get(name) ?? new Map<string, number>();
      const count = (owners.get(key) ?? 0) + step;
      if (this.#covers.has(name) && (count === 0 || !owners.has(key))) covers.add(name);
      if (count !== 0) this.#ownBelow.set(name, owners.set(key, count));
      else if (owners.delete(key) && owners.size === 0) this.#ownBelow.delete(name);
    }
    this.#applyEdits(edits);
    for (const { name, before, after } of edits) {
      if (this.#isIgnored((after ?? before)!)) dirty.delete(name);
      if ((after !== undefined && isCover(after)) || this.#covers.has(name)) covers.add(name);
      if (hasNewAge && this.#covers.size > 0 && (before?.isOwn || after?.isOwn))
        for (const above of atOrAbove(name)) if (this.#covers.has(above)) covers.add(above);
    }
    for (const name of covers) {
      dirty.add(name);
      if (this.#updateCover(name, key)) this.#coverRevision += 1;
      else covers.delete(name);
    }
    for (const below of this.#ownNamesBelow(covers)) dirty.add(below);
    return dirty;
  }

  /** Rewrites the claims of each name once, however many of them change. */
  #applyEdits(edits: readonly Edit[]): void {
    const shared = new Map<string, Edit[]>();
    for (const edit of edits) {
      const { name, before, after } = edit;
      const present = this.#names.get(name);
      if (present !== undefined && (before === undefined || present.length > 1))
        shared.getOrInsertComputed(name, (): Edit[] => []).push(edit);
      else if (after === undefined) this.#names.delete(name);
      else this.#names.set(name, [after]);
    }
    for (const [name, ofName] of shared) {
      const claims = withEdits(this.#names.get(name)!, ofName);
      if (claims.length === 0) this.#names.delete(name);
      else this.#names.set(name, claims);
    }
  }

  /** Updates a cover after one object changed. @returns whether it may now hide different Gslb hosts */
  #updateCover(name: string, changedKey: string): boolean {
    const before = this.#covers.get(name);
    const claim = this.#names.get(name)?.find(isCover);
    if (claim === undefined) this.#covers.delete(name);
    else
      this.#covers.set(name, {
        claim,
        hiddenOwner: this.#hiddenOwnerAfter(changedKey, { claim, before }),
        losesToCname: isAlias(this.claimsAt(name)),
      });
    const [was, is] = [acceptedClaim(before), acceptedClaim(this.#covers.get(name))];
    return was?.key !== is?.key || was?.since !== is?.since || was?.type !== is?.type;
  }

  /** Like `#hiddenOwner`, but avoids the search when an unrelated object changed. */
  #hiddenOwnerAfter(
    changedKey: string,
    { claim, before }: { readonly claim: Claim; readonly before: Cover | undefined },
  ): string | undefined {
    if (before?.claim !== claim || before.hiddenOwner === changedKey) return this.#hiddenOwner(claim);
    return before.hiddenOwner ?? (this.#wouldHide(claim, changedKey) ? changedKey : undefined);
  }

  /** The names that Gslbs define at or below any of the given ones. May yield a name more than once. */
  *#ownNamesBelow(covers: ReadonlySet<string>): IterableIterator<string> {
    for (const key of new Set([...covers].flatMap((cover) => [...this.#gslbsAtOrBelow(cover)])))
      for (const { name } of this.#objects.get(key) ?? [])
        for (const above of atOrAbove(name)) if (covers.has(above)) yield name;
  }

  /** When a cover would hide a Gslb's host, the newer of the two is rejected. */
  #coverProblem(claim: Claim, origin: string, claimsAt?: ResolveOptions["claimsAt"]): string | undefined {
    if (isCover(claim)) {
      const owner = this.#hiddenOwner(claim);
      return owner === undefined
        ? undefined
        : `${claim.name} ${claim.type} would hide hosts of the older Gslb ${owner}; use a name with no Gslb hosts at or below it`;
    }
    if (!claim.isOwn) return undefined;
    for (const above of atOrAbove(claim.name)) {
      if (above === origin || !isInZone(above, origin)) return undefined;
      const cover = acceptedClaim(this.#covers.get(above));
      if (cover === undefined || byAge(cover, claim) >= 0) continue;
      const served = claimsAt?.(above);
      if (served === undefined || (served.some(isCover) && !isAlias(served)))
        return `${claim.name} ${claim.type} is hidden by the ${cover.type} record at ${cover.name} in the older DNSEndpoint ${cover.key}; remove that record, or use another name`;
    }
    return undefined;
  }

  /** The key of an older Gslb with a name that the cover would hide. */
  #hiddenOwner(cover: Claim): string | undefined {
    for (const key of this.#gslbsAtOrBelow(cover.name)) if (this.#wouldHide(cover, key)) return key;
    return undefined;
  }

  /** Whether the Gslb with this key is older than the cover and has a name that it would hide. */
  #wouldHide(cover: Claim, key: string): boolean {
    const [any] = this.#objects.get(key) ?? [];
    if (any === undefined || byAge(any, cover) >= 0) return false;
    return this.#gslbsAt(cover.name).includes(key) || this.#ownBelow.get(cover.name)?.has(key) === true;
  }

  /** May yield a key more than once. */
  *#gslbsAtOrBelow(name: string): IterableIterator<string> {
    yield* this.#gslbsAt(name);
    yield* this.#ownBelow.get(name)?.keys() ?? [];
  }

  #gslbsAt(name: string): readonly string[] {
    return (this.#names.get(name) ?? []).filter(({ isOwn }) => isOwn).map(({ key }) => key);
  }
}

/** Whether to add a claim's problem to those of its name. A Gslb's status needs its problem every time. */
function isListed({ key, isOwn, isReported }: Claim, problems: readonly EndpointProblem[]): boolean {
  return problems.length < trackedConflictsMax || ((isOwn || !isReported) && problems.at(-1)!.key !== key);
}

/** Older objects get the name's room first, and an object's claims in the order of their types. */
function oversizedClaims(claims: Claim[]): ReadonlySet<Claim> {
  const oversized = new Set<Claim>();
  let freeBytes = nameBytesMax;
  for (const claim of claims.sort((a, b) => byAge(a, b) || (a.type < b.type ? -1 : 1))) {
    const { type, bytes } = claim;
    // A cover hides the names below it whatever else its name has, so other records must not displace it.
    if (type === "A" || type === "AAAA" || coverTypes.has(type)) {
      if (bytes > bytesMaxOf(claim)) oversized.add(claim);
    } else if (typeBytes + bytes > freeBytes) oversized.add(claim);
    else freeBytes -= typeBytes + bytes;
  }
  return oversized;
}

function bytesMaxOf({ type, isOwn, isPeerOnly }: Claim): number {
  return (isOwn || isPeerOnly) && (type === "A" || type === "AAAA") ? hostBytesMax : nameBytesMax;
}

function sizeProblem(claim: Claim): string {
  const { name, type } = claim;
  const limitKB = bytesMaxOf(claim) / 1_000;
  return `${name} ${type} cannot be served: the entries of spec.endpoints for this name are too large (over about ${limitKB} kB); use fewer or shorter targets and labels, or fewer record types`;
}

/** Whether the oldest valid claim at a name is a CNAME, other than a fallback name, so that all later ones are rejected. */
function isAlias(claims: readonly Claim[]): boolean {
  const oldest = claims.find(({ invalidity }) => invalidity === undefined);
  return oldest?.type === "CNAME" && oldest.labels[fallbackNameLabel] === undefined;
}

/** The cover's claim, unless it is rejected. */
function acceptedClaim(cover: Cover | undefined): Claim | undefined {
  return cover?.hiddenOwner === undefined && !cover?.losesToCname ? cover?.claim : undefined;
}

function declaredPolicy(claim: Claim | undefined): DeclaredPolicy | undefined {
  if (claim?.policyText === undefined || isLocalTargetsName(claim.name)) return undefined;
  return { policyText: claim.policyText, ttl: claim.ttl };
}

/** A delegation or a DNAME (RFC 6672) hides all names below it, unless `invalidityOf` rejects it. */
function isCover(claim: Claim): boolean {
  return coverTypes.has(claim.type) && invalidityOf(claim) === undefined;
}

const coverTypes: ReadonlySet<string> = new Set(["NS", "DNAME"]);

/**
 * Types that only the operator may publish. Peers query keys below the apex, where a wildcard would match while the
 * zone is unsigned, and parent zones act on CDS and CDNSKEY (RFC 8078).
 */
const managedTypes: ReadonlySet<string> = new Set(["SOA", "DNSKEY", "CDS", "CDNSKEY"]);

/** Yields a name and then its ancestors, nearest first. */
function* atOrAbove(name: string): IterableIterator<string> {
  yield name;
  for (let dot = name.indexOf("."); dot >= 0; dot = name.indexOf(".", dot + 1)) yield name.slice(dot + 1);
}

function refusedTargets({ name, type }: Claim, refused: readonly string[]): string {
  const shown = refused.slice(0, 3).map((target) => JSON.stringify(target.slice(0, 60)));
  const more = refused.length > shown.length ? ` and ${refused.length - shown.length} more` : "";
  return `${name} ${type} has invalid targets, which are ignored: ${shown.join(", ")}${more}`;
}

/** A host with other records cannot become a CNAME. They stay, whichever is older, and the host has no addresses instead. */
function withoutRefusedAlias(
  claims: readonly Claim[],
  wouldHideHosts: (cover: Claim) => boolean,
): {
  claims: readonly Claim[];
  problems: EndpointProblem[];
} {
  const host = claims.find(
    ({ labels, invalidity }) => labels[fallbackNameLabel] !== undefined && !invalidity,
  );
  const oldestCover = host && claims.find(isCover);
  const areCoversRejected = oldestCover !== undefined && wouldHideHosts(oldestCover);
  const other =
    host &&
    claims.find(
      (claim) =>
        !["A", "AAAA", "CNAME"].includes(claim.type) &&
        invalidityOf(claim) === undefined &&
        !(isCover(claim) && areCoversRejected),
    );
  if (host === undefined || other === undefined) return { claims, problems: [] };
  const message = `annotation ${fallbackNameAnnotation} is ignored for ${host.name} because a CNAME cannot coexist with the ${other.type} record in DNSEndpoint ${other.key}; remove that record, or use meridian/fallback-addresses`;
  return {
    claims: claims.map((claim) =>
      claim === host && claim.type === "CNAME" ? { ...claim, type: "A", targets: [] } : claim,
    ),
    problems: [{ key: host.key, message, about: "fallbackName" }],
  };
}

/** Why a claim is invalid regardless of other claims. */
function invalidityOf(claim: Claim, origin?: string): string | undefined {
  if (isLocalTargetsName(claim.name) && !claim.isOwn)
    return `${claim.name} is reserved for the peer protocol and can only be set by a Gslb; use another name`;
  if (managedTypes.has(claim.type))
    return `${claim.name} ${claim.type} is managed by the operator; remove it`;
  if (coverTypes.has(claim.type) && claim.targets.every((target) => target === ""))
    return `${claim.name} ${claim.type} has no targets; add one, or remove the record`;
  if (coverTypes.has(claim.type) && claim.name.startsWith("*."))
    return `${claim.name} ${claim.type} cannot be served at a wildcard (RFC 4592 §4); use an explicit name`;
  // The operator manages the apex NS set, and a DNAME at the apex would hide the whole zone.
  if (coverTypes.has(claim.type) && claim.name === origin)
    return `${claim.name} ${claim.type} cannot be set at the zone apex; remove it`;
  if (claim.type === "CNAME" && claim.name === origin && !claim.isOwn && !claim.isPeerOnly)
    return `${claim.name} CNAME cannot be served at the zone apex; use A and AAAA records`;
  return claim.invalidity;
}

/** Why none of a claim's targets can be served. It builds the record set, so call it once per claim. */
function dataProblem(claim: Claim, modes: AnswerModes): string | undefined {
  if (oversizedClaims([claim]).size > 0) return sizeProblem(claim);
  const { set, refused } = toRecordSet(claim, modes);
  if (set.data.length === 0 && refused.length > 0) return refusedTargets(claim, refused);
  const problem = recordSetProblem(set);
  if (problem === undefined) return undefined;
  const format = targetFormats.get(claim.type);
  return `${claim.name} ${claim.type} cannot be served: ${problem}${format === undefined ? "" : `; write each target as ${format}`}`;
}

/** The common types whose targets have several fields. */
const targetFormats: ReadonlyMap<string, string> = new Map([
  ["MX", "a preference and a host, such as 10 mail.example.net"],
  ["SRV", "a priority, a weight, a port and a host, such as 10 5 443 app.example.net"],
  ["CAA", 'flags, a tag and a value, such as 0 issue "ca.example.net"'],
]);

function conflictOf(claim: Claim, winners: ReadonlyMap<string, Claim>): string | undefined {
  const holder = winners.get(claim.type);
  if (holder !== undefined)
    return `${claim.name} ${claim.type} is already defined by the older DNSEndpoint ${holder.key}; remove it from one of the two`;
  const address = otherAddresses(claim, winners);
  if (address !== undefined)
    return `${claim.name} ${claim.type} conflicts with the ${address.type} record in the older DNSEndpoint ${address.key}: all addresses of a Gslb host must come from one object; remove one of the records`;
  const cname = claim.type === "CNAME" ? winners.values().next().value : winners.get("CNAME");
  if (cname === undefined) return undefined;
  const place =
    cname.key === claim.key ? "an earlier entry of this DNSEndpoint" : `the older DNSEndpoint ${cname.key}`;
  return `${claim.name} ${claim.type} conflicts with the ${cname.type} record in ${place}: a CNAME cannot coexist with other records; remove one of them`;
}

/** Another object's addresses of the other family, if either is a Gslb's. A host is balanced as a whole. */
function otherAddresses(claim: Claim, winners: ReadonlyMap<string, Claim>): Claim | undefined {
  if (claim.type !== "A" && claim.type !== "AAAA") return undefined;
  const other = winners.get(claim.type === "A" ? "AAAA" : "A");
  const isForeign = other !== undefined && other.key !== claim.key && (other.isOwn || claim.isOwn);
  return isForeign ? other : undefined;
}
