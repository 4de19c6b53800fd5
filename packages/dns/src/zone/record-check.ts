import { dnsErrorText } from "../dns-error.ts";
import { typeFromText, typeToText } from "../message/codes.ts";
import {
  typeAny,
  typeCname,
  typeDname,
  typeMetaMin,
  typeNs,
  typeNsec,
  typeNsec3,
  typeNsec3Param,
  typeOpt,
  typeRrsig,
  typeSoa,
} from "../message/type-numbers.ts";
import {
  equalNames,
  foldName,
  isAtOrBelow,
  isWildcardName,
  nameFromText,
  nameToText,
  type Name,
} from "../name/name.ts";
import { ContentBuilder } from "./content-builder.ts";
import type { RecordSet } from "./record-set.ts";
import { hasData, joinSets, wireSetFromText, type WireSet } from "./wire-set.ts";

/** The reason why a zone rejects an RRset. */
export interface RecordProblem {
  /** The owner name as the caller wrote it. */
  readonly owner: string;
  readonly type: string;
  /** A one-line message that describes the problem and how to fix it. */
  readonly message: string;
}

/** The new RRsets of an owner name, and the content block built from them. */
export interface OwnerContent {
  readonly name: Name;
  /** Empty except at the apex, because they take several times the memory of `words`. */
  readonly sets: readonly WireSet[];
  /** `undefined` if the owner has no RRsets. */
  readonly words: Int32Array | undefined;
}

/** Each RRset at a name is checked against all others, so thousands would stall the server (CVE-2024-1737). */
export const typesPerNameMax = 256;
export const tooManyTypes: string = `a name can have at most ${typesPerNameMax} record types; use several names`;

export interface Destination {
  readonly origin: Name;
  readonly builder: ContentBuilder;
  /** Whether RRSIG, NSEC and NSEC3 records are allowed, because the zone is presigned. */
  readonly signedElsewhere: boolean;
}

/**
 * Validates and builds a batch of changes, one owner at a time. Owner names are case-insensitive (RFC 4343). RRsets
 * with the same owner and type are merged and get the lowest TTL.
 */
export function buildChanges(
  changes: ReadonlyMap<string, readonly RecordSet[]>,
  destination: Destination,
): { readonly contents: readonly OwnerContent[]; readonly problems: readonly RecordProblem[] } {
  const problems: RecordProblem[] = [];
  const byOwner = new Map<string, { name: Name; owner: string; sets: WireSet[] }>();
  for (const [owner, sets] of changes) {
    const report = (message: string, type = sets[0]?.type ?? ""): void =>
      void problems.push({ owner, type, message });
    const name = readOwner(owner, { origin: destination.origin, report });
    if (name === undefined) continue;
    const key = nameToText(name);
    const entry = byOwner.get(key) ?? { name, owner, sets: [] };
    byOwner.set(key, entry);
    for (const set of sets) {
      const message = hasOwnerName(set, { name, owner })
        ? addText(entry.sets, set)
        : `the record set is named ${set.name} but is listed under ${owner}; the names must match`;
      if (message !== undefined) report(message, set.type);
    }
  }
  const contents = [...byOwner.values()].map(({ name, owner, sets }) =>
    buildOwner({ name, sets }, destination, ({ type, message }) =>
      problems.push({ owner, type: typeToText(type), message }),
    ),
  );
  return { contents, problems };
}

/** Why an RRset would be rejected below the apex of any zone that is not presigned, whatever its other records. */
export function recordSetProblem(set: RecordSet): string | undefined {
  const origin = nameFromText(".");
  // No zone's origin compresses names in RDATA better than the owner does.
  const builder = new ContentBuilder(readOwner(set.name, { origin, report() {} }) ?? origin);
  return buildChanges(new Map([[set.name, [set]]]), { origin, builder, signedElsewhere: false }).problems[0]
    ?.message;
}

/** Builds the content block of one owner. Invalid RRsets are reported and omitted. */
export function buildOwner(
  { name, sets }: { readonly name: Name; readonly sets: readonly WireSet[] },
  { origin, builder, signedElsewhere }: Destination,
  report: (problem: { readonly type: number; readonly message: string }) => void,
): OwnerContent {
  const kept = sets.filter((set) => {
    const message =
      (signedElsewhere ? undefined : signatureProblem(set)) ?? conflictOf(set, { sets, name, origin });
    if (message !== undefined) report({ type: set.type, message });
    return message === undefined;
  });
  if (kept.length === 0) return { name, sets: kept, words: undefined };
  builder.begin();
  for (const set of kept) {
    try {
      builder.add(set);
    } catch (error) {
      report({ type: set.type, message: dnsErrorText(error) });
      return { name, sets: [], words: undefined };
    }
  }
  builder.end();
  return { name, sets: equalNames(name, origin) ? kept : [], words: builder.take() };
}

/** Adds an RRset to `sets`, merging it with one of the same type. @returns an error message on failure */
export function addSet(sets: WireSet[], set: WireSet): string | undefined {
  const index = sets.findIndex((other) => other.type === set.type);
  const other = sets[index];
  if (other === undefined) {
    if (sets.length >= typesPerNameMax) return tooManyTypes;
    sets.push(set);
  } else if (isPlain(other) && isPlain(set)) sets[index] = joinSets(other, set);
  else
    return "duplicate record set of this type; sets with a weighted or geo policy cannot be merged, so keep only one";
  return undefined;
}

function addText(sets: WireSet[], set: RecordSet): string | undefined {
  try {
    return addSet(sets, wireSetFromText(set));
  } catch (error) {
    // For a meta-type, report the type itself rather than the failure to parse its data.
    return metaTypeProblem(set.type) ?? dnsErrorText(error);
  }
}

function metaTypeProblem(text: string): string | undefined {
  try {
    const type = typeFromText(text);
    return isMetaType(type) ? metaTypeText(type) : undefined;
  } catch {
    return undefined;
  }
}

function isPlain({ policy }: WireSet): boolean {
  return policy.kind === "fixed" || policy.kind === "rotate";
}

function readOwner(
  owner: string,
  { origin, report }: { readonly origin: Name; readonly report: (message: string) => void },
): Name | undefined {
  try {
    const name = foldName(nameFromText(owner));
    if (isAtOrBelow(name, origin)) return name;
    report(`${owner} is not in the zone ${nameToText(origin)}; add it to the zone that contains it`);
  } catch (error) {
    report(dnsErrorText(error));
  }
  return undefined;
}

function hasOwnerName(
  set: RecordSet,
  { name, owner }: { readonly name: Name; readonly owner: string },
): boolean {
  if (set.name === owner) return true;
  try {
    return equalNames(nameFromText(set.name), name);
  } catch {
    return false;
  }
}

/** Checks the rules on where an RRset may appear and what it may coexist with. */
function conflictOf(
  set: WireSet,
  { sets, name, origin }: { readonly sets: readonly WireSet[]; readonly name: Name; readonly origin: Name },
): string | undefined {
  const { type } = set;
  if (isMetaType(type)) return metaTypeText(type);
  if (type === typeNsec3Param) return iterationsProblem(set);
  if (set.rdatas.length === 0) return undefined;
  const isSingleton = type === typeCname || type === typeDname;
  if (!isSingleton && type !== typeNs && type !== typeSoa) return undefined;
  const atApex = equalNames(name, origin);
  if (atApex && (type === typeSoa || type === typeNs))
    return "SOA and NS records at the apex must be set with setSoa and setNameServers";
  if (type === typeSoa) return "an SOA record is allowed only at the zone apex; remove it";
  if (type === typeNs && isWildcardName(name))
    return "a wildcard cannot be delegated (RFC 4592 §4.2); use an explicit name";
  if (type === typeDname && isWildcardName(name))
    return "a wildcard cannot have a DNAME record (RFC 4592 §4.4); use an explicit name";
  if (type === typeCname && atApex)
    return "the apex cannot be a CNAME (RFC 1034 §3.6.2); use A and AAAA, or HTTPS";
  if (isSingleton && set.rdatas.length > 1)
    return `a name can have only one ${typeToText(type)} record; remove the others`;
  const coexists = (other: WireSet): boolean => other !== set && hasData(other);
  // DNSSEC records may coexist with a CNAME (RFC 4035 §2.5). `signatureProblem` checks them.
  if (type === typeCname && sets.some((other) => coexists(other) && !signatureTypes.has(other.type)))
    return "a CNAME cannot coexist with other records (RFC 1034 §3.6.2); remove the CNAME or the other records";
  if (type === typeDname && !atApex && sets.some((other) => other.type === typeNs && other.rdatas.length > 0))
    return "a DNAME is not allowed at a delegation (RFC 6672 §2.3); remove the DNAME or the NS records";
  return undefined;
}

/** The record types that signing adds to a zone (RFC 4034, RFC 5155). */
export const signatureTypes: ReadonlySet<number> = new Set([typeRrsig, typeNsec, typeNsec3, typeNsec3Param]);

/** Validators would treat signatures in an unsigned zone as bogus. */
function signatureProblem({ type }: WireSet): string | undefined {
  if (!signatureTypes.has(type)) return undefined;
  return `${typeToText(type)} records are not allowed because the zone's SOA is not signed; load the fully signed zone, or remove them`;
}

/**
 * Each denial hashes three names with this many iterations. Above the limit, validators treat the zone as insecure
 * anyway (RFC 9276 §3.2).
 */
const iterationsMax = 150;

function iterationsProblem({ rdatas }: WireSet): string | undefined {
  for (const rdata of rdatas) {
    const iterations = (rdata[2]! << 8) | rdata[3]!;
    if (iterations > iterationsMax)
      return `NSEC3 iteration count ${iterations} exceeds the limit of ${iterationsMax}; sign the zone with 0 iterations (RFC 9276)`;
  }
  return undefined;
}

/** Whether a type is reserved, a QTYPE or a meta-type, and so cannot be stored in a zone (RFC 6895 §3.1). */
export function isMetaType(type: number): boolean {
  return type === 0 || type === typeOpt || (type >= typeMetaMin && type <= typeAny);
}

function metaTypeText(type: number): string {
  return `${typeToText(type)} is a query or meta type and is not allowed in a zone; remove it`;
}
