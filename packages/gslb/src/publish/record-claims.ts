import { deepEqual } from "@meridian/kube";
import { partitionPoint } from "@meridian/runtime/internal";
import type { AnswerModes } from "../decide/answer-modes.ts";
import type { DnsEndpointRecord } from "../resources/dns-endpoint.ts";
import type { Steps } from "../tasks/steps.ts";
import { canonicalOwner, canonicalType } from "./canonical-text.ts";
import type { MergedRecords } from "./record-data.ts";
import { expandedBytes } from "./record-size.ts";

/** The parts of a DNSEndpoint that affect zones. */
export interface RecordSource {
  /** `namespace/name` */
  readonly key: string;
  /** The creation time that decides conflicts between objects. RFC 3339 in UTC, so it sorts chronologically as text. */
  readonly since: string;
  /** Whether an existing Gslb controls the object. Only such objects may define `localtargets-` names. */
  readonly isOwn: boolean;
  readonly records: readonly DnsEndpointRecord[];
  /** Set if `isOwn`: the policy of the Gslb's hosts, as TXT data for peers. */
  readonly policyText?: string;
  /** Set for hosts that only peers declare. Their records are ignored, without a conflict, at a name that a Gslb defines. */
  readonly isPeerOnly?: boolean;
}

/** `name` and `type` are canonical. */
export interface Claim extends MergedRecords {
  readonly key: string;
  readonly since: string;
  readonly isOwn: boolean;
  readonly policyText: string | undefined;
  readonly isPeerOnly: boolean;
  /** Its place among its object's claims at the name, which decides a conflict between them. 0 for planned records. */
  readonly position: number;
  /** See `expandedBytes`. */
  readonly bytes: number;
  /** Whether it loses a conflict, and `resolve` has returned that problem for reporting. */
  isReported: boolean;
  /** Why it cannot be served, whatever the other claims. Set before it is indexed, and never for planned records. */
  invalidity?: string;
}

/** A claim that was added, replaced or removed. */
export interface Edit {
  readonly name: string;
  readonly before: Claim | undefined;
  readonly after: Claim | undefined;
}

/** The difference between two states of an object. */
export interface Diff {
  readonly claims: readonly Claim[];
  /** Additions come last. */
  readonly edits: readonly Edit[];
  readonly dirty: Set<string>;
  /** By how much the number of a Gslb's claims below each name changes. */
  readonly counts: ReadonlyMap<string, number>;
}

const noLabels = {};

/** Groups an object's entries by name and type, and removes duplicate targets. */
export function* claimsOf(object: RecordSource, { recordTtl }: AnswerModes): Steps<Map<string, Claim>> {
  const { key, since, isOwn, policyText, isPeerOnly = false } = object;
  const claims = new Map<string, Claim>();
  const countByName = new Map<string, number>();
  // Only repeated entries are copied. The others share their targets and labels with the object.
  const merged = new Map<string, { targets: Set<string>; labels: Record<string, string> }>();
  for (const record of object.records) {
    yield;
    const { dnsName = "", recordType = "A", recordTTL = 0 } = record;
    if (dnsName === "") continue;
    const name = canonicalOwner(dnsName);
    const type = canonicalType(recordType);
    const targets = withoutDuplicates(record.targets ?? []);
    const labels = record.labels ?? noLabels;
    const id = idOf({ name, type });
    const first = claims.get(id);
    if (first === undefined) {
      const ttl = recordTTL > 0 ? recordTTL : recordTtl;
      const bytes = expandedBytes(type, { targets, labels });
      claims.set(id, {
        name,
        type,
        ttl,
        labels,
        targets,
        key,
        since,
        isOwn,
        policyText,
        isPeerOnly,
        position: countByName.get(name) ?? 0,
        bytes,
        isReported: false,
      });
      if (!isOwn && !isPeerOnly) addCount(countByName, name, 1);
      continue;
    }
    const all = merged.getOrInsertComputed(id, () => ({
      targets: new Set(first.targets),
      labels: { ...first.labels },
    }));
    for (const target of targets) all.targets.add(target);
    Object.assign(all.labels, labels);
  }
  for (const [id, { targets, labels }] of merged) {
    yield;
    const claim = { ...claims.get(id)!, targets: [...targets], labels };
    claims.set(id, { ...claim, bytes: expandedBytes(claim.type, claim) });
  }
  return claims;
}

/** More targets are refused anyway, so their duplicates do not matter. */
const distinctTargetsMax = 20_000;

function withoutDuplicates(targets: readonly string[]): readonly string[] {
  const distinct = new Set<string>();
  for (const target of targets) if (distinct.add(target).size > distinctTargetsMax) return targets;
  return distinct.size === targets.length ? targets : [...distinct];
}

/** Compares claim by claim: an object may define thousands of names, of which only one changed. Consumes `given`. */
export function* diffOf(present: readonly Claim[], given: Map<string, Claim>): Steps<Diff> {
  const edits: Edit[] = [];
  const claims: Claim[] = [];
  const dirty = new Set<string>();
  const own = new Map<string, number>();
  const edit = (name: string, before: Claim | undefined, after: Claim | undefined): void => {
    edits.push({ name, before, after });
    dirty.add(name);
    addCount(own, name, Number(after?.isOwn ?? false) - Number(before?.isOwn ?? false));
  };
  for (const before of present) {
    yield;
    const id = idOf(before);
    const after = given.get(id);
    given.delete(id);
    const isSame = after !== undefined && sameClaim(before, after);
    if (!isSame) edit(before.name, before, after);
    if (after !== undefined) claims.push(isSame ? before : after);
  }
  for (const after of given.values()) {
    yield;
    edit(after.name, undefined, after);
    claims.push(after);
  }
  return { claims, edits, dirty, counts: yield* countsBelow(own) };
}

/** Applies one object's edits to the claims at a name. It does not sort the others, of which there can be thousands. */
export function withEdits(claims: readonly Claim[], edits: readonly Edit[]): readonly Claim[] {
  const olderThan = (list: readonly Claim[], claim: Claim): number =>
    partitionPoint(list, (each) => byAge(each, claim) < 0);
  // An object's claims are adjacent.
  const any = edits[0]!.before ?? edits[0]!.after!;
  const end = partitionPoint(claims, (each) => byAge(each, any) <= 0);
  // The common case when a Gslb takes over thousands of hosts, which happens in one step.
  if (edits.length === 1 && edits[0]!.before === undefined && (any.isOwn || any.isPeerOnly))
    return claims.toSpliced(end, 0, any);
  const start = olderThan(claims, any);
  const replaced = new Map(edits.map(({ before, after }) => [before, after]));
  const own = claims
    .slice(start, end)
    .flatMap((claim) => (replaced.has(claim) ? (replaced.get(claim) ?? []) : claim));
  for (const { before, after } of edits) if (before === undefined) own.push(after!);
  own.sort((a, b) => a.position - b.position);
  const others = start === end ? claims : claims.toSpliced(start, end - start);
  if (own.length === 0) return others;
  const at = olderThan(others, own[0]!);
  return others.slice(0, at).concat(own, others.slice(at));
}

/** For each ancestor, the sum of the counts below it. Siblings are summed first, so that common ancestors are visited once. */
function* countsBelow(counts: Map<string, number>): Steps<ReadonlyMap<string, number>> {
  const total = new Map<string, number>();
  for (let level = counts; level.size > 0;) {
    const parents = new Map<string, number>();
    for (const [name, step] of level) {
      yield;
      if (level !== counts) addCount(total, name, step);
      if (name.includes(".")) addCount(parents, name.slice(name.indexOf(".") + 1), step);
    }
    level = parents;
  }
  return total;
}

function addCount(counts: Map<string, number>, name: string, step: number): void {
  if (step !== 0) counts.set(name, (counts.get(name) ?? 0) + step);
}

function idOf({ name, type }: Pick<Claim, "name" | "type">): string {
  return `${name} ${type}`;
}

/** Compares two claims of one object for the same name and type. */
function sameClaim(a: Claim, b: Claim): boolean {
  return (
    a.ttl === b.ttl &&
    a.position === b.position &&
    a.since === b.since &&
    a.isOwn === b.isOwn &&
    a.isPeerOnly === b.isPeerOnly &&
    a.policyText === b.policyText &&
    deepEqual(a.targets, b.targets) &&
    deepEqual(a.labels, b.labels)
  );
}

export function byAge(a: Claim, b: Claim): number {
  if (a.since !== b.since) return a.since < b.since ? -1 : 1;
  return a.key < b.key ? -1 : a.key > b.key ? 1 : 0;
}
