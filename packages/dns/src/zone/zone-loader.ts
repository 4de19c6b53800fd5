import { dnsErrorText } from "../dns-error.ts";
import { rdataToText } from "../message/rdata.ts";
import {
  typeA,
  typeAaaa,
  typeCname,
  typeDname,
  typeMx,
  typeNs,
  typePtr,
  typeRrsig,
  typeSoa,
  typeSrv,
} from "../message/type-numbers.ts";
import { equalNames, isAtOrBelow, nameOctetsMax, nameToText, type Name } from "../name/name.ts";
import { bodyOctetsMax, ContentBuilder } from "./content-builder.ts";
import { readContent } from "./content-reader.ts";
import type { FileRecord, FileRecordSink } from "./file-record.ts";
import { glueProblem, nameServerProblem } from "./name-server-check.ts";
import { buildOwner, signatureTypes, tooManyTypes, typesPerNameMax } from "./record-check.ts";
import {
  fixedPolicy,
  rdataKey,
  rotatePolicy,
  uniqueRdatas,
  wireSetToText,
  type WireSet,
} from "./wire-set.ts";
import type { WarningKind } from "./zone-file-report.ts";
import type { ZoneFileProblem } from "./zone-text.ts";
import { Zone } from "./zone.ts";
import type { ZoneSoa } from "./zone-apex.ts";
import { content as contentWord } from "./zone-layout.ts";
import { ZoneTree } from "./zone-tree.ts";

export interface LoadProblem extends ZoneFileProblem {
  readonly owner?: Name;
}

/** Consecutive records with the same owner and type. */
interface FileSet {
  readonly type: number;
  readonly line: number;
  ttl: number;
  rdatas: Uint8Array[];
  /** The `leastBytes` of the records that were appended since duplicates were last dropped. */
  appendedBytes: number;
}

const caseFoldedTypes: ReadonlySet<number> = new Set([
  typeNs,
  typeCname,
  typeDname,
  typePtr,
  typeMx,
  typeSrv,
]);

type Warn = (kind: WarningKind, problem: ZoneFileProblem) => void;

/** An owner with more content, in words, is rebuilt once at the end. Rebuilding it each time it recurs is quadratic. */
const rebuiltWordsMax = 128;

/** Estimates the peak memory of a record that waits for the rest of its RRset, and is then checked for duplicates. */
export function bufferedBytes(rdata: Uint8Array): number {
  return 512 + 4 * rdata.length;
}

/** A lower bound for the size of a stored record, of which at most two names are compressed. */
function leastBytes(rdata: Uint8Array): number {
  return 12 + Math.max(0, rdata.length - 2 * nameOctetsMax);
}

/**
 * Builds a zone from a stream of records. An owner's records are usually consecutive and are inserted together. If an
 * owner recurs, its existing RRsets are read back and merged.
 */
export class ZoneLoader implements FileRecordSink {
  readonly #report: (problem: LoadProblem) => void;
  readonly #warn: Warn | undefined;
  readonly #seed: number;
  readonly #expected: Name | undefined;
  /** Records that precede the SOA. They wait for it, because it gives the origin and the default TTL. */
  #beforeSoa: FileRecord[] = [];
  #soa:
    | { readonly line: number; readonly owner: Name; readonly values: ZoneSoa; readonly key: string }
    | undefined;
  #hasWrongOrigin = false;
  #tree: ZoneTree | undefined;
  #builder: ContentBuilder | undefined;
  #owner: Name | undefined;
  #sets: FileSet[] = [];
  readonly #apexSets: FileSet[] = [];
  /** RRsets to merge into large owners at the end, by node. */
  readonly #deferred = new Map<number, { readonly owner: Name; readonly sets: FileSet[] }>();
  /** NS records whose target may need an address in this zone. */
  readonly #nameServers: { readonly line: number; readonly server: Name; readonly isApex: boolean }[] = [];
  /** (node, line) pairs of CNAME and DNAME records, for the line numbers of conflicts that are found later. */
  readonly #aliasLines: number[] = [];
  readonly #allowsPartialSigning: boolean;
  /** Line of the first RRSIG, NSEC, NSEC3 or NSEC3PARAM record, or -1. */
  #signatureLine = -1;
  /** The memory of `#apexSets` and `#deferred`. */
  #retainedBytes = 0;

  constructor(options: {
    readonly origin: Name | undefined;
    readonly report: (problem: LoadProblem) => void;
    /** Given for zone files. A repeated SOA and out-of-zone records are then ignored, as in BIND. */
    readonly warn?: Warn;
    /** The hash seed of the authority that will serve the zone. */
    readonly hashSeed?: number | undefined;
    /** Accepts DNSSEC records even if the SOA is unsigned, as while the primary is signing the zone. Default false. */
    readonly allowsPartialSigning?: boolean;
  }) {
    this.#allowsPartialSigning = options.allowsPartialSigning ?? false;
    this.#expected = options.origin;
    this.#seed = options.hashSeed ?? 0;
    this.#report = options.report;
    this.#warn = options.warn;
  }

  /** The memory of the zone so far, without the records of the current owner. */
  get usedBytes(): number {
    return (this.#tree?.usedOctets ?? 0) + this.#retainedBytes + 16 * this.#aliasLines.length;
  }

  /** Estimates the memory that it takes to check the records of the current owner for duplicates. */
  get flushBytes(): number {
    return this.#sets.reduce((sum, { rdatas }) => sum + 256 * rdatas.length, 0);
  }

  record(record: FileRecord): void {
    if (this.#hasWrongOrigin) return;
    if (record.type === typeSoa) this.#takeSoa(record);
    else if (this.#soa === undefined) this.#beforeSoa.push({ ...record });
    else this.#add(record);
  }

  /** Finishes the zone. Returns `undefined` if a reported error prevents building it. */
  end(): Zone | undefined {
    const soa = this.#soa;
    if (soa === undefined) {
      this.#report({ line: 0, message: "the zone has no SOA record; add one at the apex" });
      return undefined;
    }
    if (this.#hasWrongOrigin) return undefined;
    this.#flush();
    for (const { owner, sets } of this.#deferred.values()) this.#rebuild(owner, sets);
    const zone = this.#buildZone(soa);
    for (const { line, server, isApex } of zone === undefined ? [] : this.#nameServers) {
      const message = (isApex ? nameServerProblem : glueProblem)(zone!.tree, server);
      if (message !== undefined) this.#warn!(isApex ? "name-server" : "glue", { line, message });
    }
    return zone;
  }

  #takeSoa(record: FileRecord): void {
    const { line, owner } = record;
    const key = rdataKey(typeSoa, record.rdata);
    const first = this.#soa;
    if (first !== undefined) {
      if (this.#warn !== undefined && !equalNames(owner, first.owner)) this.#add(record);
      else if (this.#warn === undefined || key !== first.key)
        this.#report({
          line,
          message: `the zone already has an SOA, with serial ${first.values.serial}; keep one`,
        });
      return;
    }
    this.#soa = { line, owner, values: readSoa(record), key };
    this.#hasWrongOrigin = this.#expected !== undefined && !equalNames(this.#expected, owner);
    if (this.#hasWrongOrigin) {
      const [found, wanted] = [nameToText(owner), nameToText(this.#expected!)];
      this.#report({
        line,
        message: `the SOA owner ${found} does not match the zone origin ${wanted}; correct one of them`,
      });
      return;
    }
    this.#tree = new ZoneTree(owner, this.#seed);
    this.#builder = new ContentBuilder(owner);
    const beforeSoa = this.#beforeSoa;
    this.#beforeSoa = [];
    for (const each of beforeSoa) this.#add(each);
  }

  #add(record: FileRecord): void {
    const { owner, type, ttl, rdata, line } = record;
    if (owner !== this.#owner) {
      this.#flush();
      this.#owner = owner;
    }
    const known = ttl ?? this.#soa!.values.minimum;
    if (type === typeNs && this.#warn !== undefined) this.#noteNameServer(record);
    if (this.#signatureLine < 0 && signatureTypes.has(type) && isAtOrBelow(owner, this.#soa!.owner))
      this.#signatureLine = line;
    for (const set of this.#sets) {
      if (set.type !== type) continue;
      this.#append(set, rdata);
      if (known !== set.ttl) this.#lowerTtl(set, known, line);
      return;
    }
    if (this.#sets.length >= typesPerNameMax) this.#report({ line, owner, message: tooManyTypes });
    else this.#sets.push({ type, line, ttl: known, rdatas: [rdata], appendedBytes: 0 });
  }

  /**
   * Limits the memory of an RRset, however many records the input has for it. One that is too large is cut just past
   * the limit, so that building it still fails.
   *
   * @returns the `bufferedBytes` of the records that were dropped
   */
  #append(set: FileSet, rdata: Uint8Array): number {
    set.rdatas.push(rdata);
    set.appendedBytes += leastBytes(rdata);
    if (set.appendedBytes <= bodyOctetsMax) return 0;
    const bytesBefore = bufferedBytesOf(set);
    const { rdatas } = this.#toWireSet(set);
    let count = 0;
    for (let bytes = 0; count < rdatas.length && bytes <= bodyOctetsMax; count++)
      bytes += leastBytes(rdatas[count]!);
    set.rdatas = rdatas.slice(0, count);
    set.appendedBytes = 0;
    return bytesBefore - bufferedBytesOf(set);
  }

  #noteNameServer({ owner, rdata: server, line }: FileRecord): void {
    const apex = this.#soa!.owner;
    if (isAtOrBelow(server, owner) && isAtOrBelow(owner, apex))
      this.#nameServers.push({ line, server, isApex: owner.length === apex.length });
  }

  /** An RRset has one TTL, and the lowest one applies (RFC 2181 §5.2). */
  #lowerTtl(set: FileSet, ttl: number, line: number): void {
    const lowest = Math.min(set.ttl, ttl);
    // Signatures take their TTLs from their data.
    if (set.type !== typeRrsig) {
      const message = `TTL ${ttl} differs from TTL ${set.ttl} of an earlier record of this name and type, so all get ${lowest}; give them one TTL`;
      this.#warn?.("ttl", { line, message });
    }
    set.ttl = lowest;
  }

  /** Inserts the buffered RRsets of the current owner into the zone. */
  #flush(): void {
    const [owner, sets, tree] = [this.#owner, this.#sets, this.#tree];
    if (owner === undefined || tree === undefined) return;
    this.#owner = undefined;
    if (sets.length === 0) return;
    this.#sets = [];
    if (!isAtOrBelow(owner, tree.origin)) {
      const { line } = sets[0]!;
      const cause = `${nameToText(owner)} is not in the zone ${nameToText(tree.origin)}`;
      if (this.#warn === undefined)
        this.#report({ line, message: `${cause}; add it to the zone that contains it` });
      else
        this.#warn("out-of-zone", {
          line,
          message: `${cause} and is ignored; correct the name, or remove its records`,
        });
    } else if (equalNames(owner, tree.origin)) this.#retain(owner, this.#apexSets, sets);
    else this.#put(owner, sets);
  }

  /** Copies RRsets that are kept until the end, because each RDATA may be a view that keeps a large buffer alive. */
  #retain(owner: Name, kept: FileSet[], sets: readonly FileSet[]): void {
    for (const set of sets) {
      const copy = { ...set, rdatas: set.rdatas.map((rdata) => new Uint8Array(rdata)) };
      this.#retainedBytes += bufferedBytesOf(copy) - this.#merge(owner, kept, copy);
    }
  }

  #put(owner: Name, sets: readonly FileSet[]): void {
    const tree = this.#tree!;
    const builder = this.#builder!;
    const present = tree.find(owner);
    const presentContent = present === 0 ? 0 : tree.contentOf(present);
    const first = sets[0]!;
    // Fast path: most owners have a single address RRset, which needs no conflict checks.
    if (sets.length === 1 && presentContent === 0 && isAddress(first.type)) {
      try {
        builder.begin();
        builder.add(toWireSet(first));
        builder.end();
        tree.insert({ name: owner, words: builder.words });
      } catch (error) {
        this.#report({ line: first.line, owner, message: dnsErrorText(error) });
      }
      return;
    }
    if (presentContent === 0 || tree.view.words[presentContent + contentWord.size]! <= rebuiltWordsMax) {
      this.#rebuild(owner, sets);
      return;
    }
    const deferred = this.#deferred.get(present) ?? { owner, sets: [] };
    this.#retain(owner, deferred.sets, sets);
    this.#deferred.set(present, deferred);
  }

  /** Merges RRsets into the owner's existing content. */
  #rebuild(owner: Name, sets: readonly FileSet[]): void {
    const tree = this.#tree!;
    const builder = this.#builder!;
    const present = tree.find(owner);
    const presentContent = present === 0 ? 0 : tree.contentOf(present);
    const first = sets[0]!;
    const joined = this.#join(
      owner,
      presentContent === 0 ? [] : readContent(tree.view, presentContent, tree.origin),
      sets,
    );
    try {
      const { words } = buildOwner(
        { name: owner, sets: joined },
        { origin: tree.origin, builder, signedElsewhere: true },
        ({ type, message }) => this.#report({ line: this.#lineOf(type, sets, present), owner, message }),
      );
      tree.insert({ name: owner, words });
    } catch (error) {
      this.#report({ line: first.line, owner, message: dnsErrorText(error) });
    }
    const alias = sets.find(({ type }) => type === typeCname || type === typeDname);
    if (alias !== undefined) this.#aliasLines.push(tree.find(owner), alias.line);
  }

  #join(owner: Name, present: readonly WireSet[], sets: readonly FileSet[]): WireSet[] {
    const joined = present.map(({ type, ttl, rdatas }): FileSet => ({
      type,
      line: 0,
      ttl,
      rdatas: [...rdatas],
      appendedBytes: 0,
    }));
    for (const set of sets) this.#merge(owner, joined, set);
    return joined.map((set) => this.#toWireSet(set));
  }

  /** Adds an RRset to an owner's. @returns the `bufferedBytes` of the records that were dropped */
  #merge(owner: Name, sets: FileSet[], set: FileSet): number {
    const earlier = sets.find(({ type }) => type === set.type);
    if (earlier !== undefined) {
      if (earlier.ttl !== set.ttl) this.#lowerTtl(earlier, set.ttl, set.line);
      return set.rdatas.reduce((dropped, rdata) => dropped + this.#append(earlier, rdata), 0);
    }
    if (sets.length < typesPerNameMax) sets.push(set);
    else this.#report({ line: set.line, owner, message: tooManyTypes });
    return 0;
  }

  #toWireSet(set: FileSet): WireSet {
    return toWireSet(this.#warn === undefined ? set : withoutCaseDuplicates(set));
  }

  /** Returns the first line of the RRset that an error is about. */
  #lineOf(type: number, sets: readonly FileSet[], node: number): number {
    const set = sets.find((other) => other.type === type);
    if (set !== undefined) return set.line;
    for (let index = 0; node !== 0 && index < this.#aliasLines.length; index += 2)
      if (this.#aliasLines[index] === node) return this.#aliasLines[index + 1]!;
    return sets[0]!.line;
  }

  #buildZone(soa: {
    readonly line: number;
    readonly owner: Name;
    readonly values: ZoneSoa;
  }): Zone | undefined {
    const tree = this.#tree!;
    const origin = nameToText(tree.origin);
    const sets = this.#join(tree.origin, [], this.#apexSets);
    const servers = sets.find((set) => set.type === typeNs);
    if (servers === undefined) {
      this.#report({ line: 0, message: `the zone has no NS record at ${origin}; add at least one` });
      return undefined;
    }
    const given = sets.filter((set) => set !== servers);
    let isFaulty = false;
    buildOwner(
      { name: tree.origin, sets: given },
      { origin: tree.origin, builder: this.#builder!, signedElsewhere: true },
      ({ type, message }) => {
        isFaulty = true;
        this.#report({ line: this.#lineOf(type, this.#apexSets, 0), owner: tree.origin, message });
      },
    );
    const isSigned = given.some((set) => set.type === typeRrsig && set.rdatas.some(coversSoa));
    if (this.#signatureLine >= 0 && !isSigned && !this.#allowsPartialSigning) {
      const line = this.#signatureLine;
      const message =
        "the zone has RRSIG, NSEC, NSEC3 or NSEC3PARAM records, but its SOA is not signed; load the fully signed zone, or remove them";
      this.#report({ line, message });
      return undefined;
    }
    if (isFaulty) return undefined;
    try {
      const zone = new Zone(
        {
          origin,
          soa: soa.values,
          nameServers: servers.rdatas.map((rdata) => rdataToText(typeNs, rdata)),
          nameServerTtl: servers.ttl,
        },
        tree,
      );
      if (given.length > 0)
        zone.load(
          new Map([[origin, given.map((set) => wireSetToText(tree.origin, set))]]),
          soa.values.serial,
        );
      return zone;
    } catch (error) {
      this.#report({ line: soa.line, message: dnsErrorText(error) });
      return undefined;
    }
  }
}

function bufferedBytesOf({ rdatas }: FileSet): number {
  return rdatas.reduce((sum, rdata) => sum + bufferedBytes(rdata), 0);
}

function toWireSet({ type, ttl, rdatas }: FileSet): WireSet {
  return { type, ttl, rdatas: uniqueRdatas(rdatas), policy: isAddress(type) ? rotatePolicy : fixedPolicy };
}

/** Records whose names differ only in case are the same record (RFC 4343). */
function withoutCaseDuplicates(set: FileSet): FileSet {
  const { type, rdatas } = set;
  if (rdatas.length < 2 || !caseFoldedTypes.has(type) || !rdatas.some(hasUpperCase)) return set;
  return { ...set, rdatas: [...new Map(rdatas.map((rdata) => [rdataKey(type, rdata), rdata])).values()] };
}

function hasUpperCase(rdata: Uint8Array): boolean {
  for (const octet of rdata) if (octet >= 0x41 && octet <= 0x5a) return true;
  return false;
}

function coversSoa(signature: Uint8Array): boolean {
  return ((signature[0]! << 8) | signature[1]!) === typeSoa;
}

function isAddress(type: number): boolean {
  return type === typeA || type === typeAaaa;
}

function readSoa({ rdata, ttl }: FileRecord): ZoneSoa {
  const [mname, rname, ...numbers] = rdataToText(typeSoa, rdata).split(" ");
  const [serial, refresh, retry, expire, minimum] = numbers.map(Number);
  return {
    mname: mname!,
    rname: rname!,
    serial: serial!,
    refresh: refresh!,
    retry: retry!,
    expire: expire!,
    minimum: minimum!,
    ttl: ttl ?? minimum!,
  };
}
