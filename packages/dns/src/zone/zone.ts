import { finish, type Steps } from "@meridian/runtime/internal";
import { DnsError } from "../dns-error.ts";
import { equalNames, foldName, nameFromText, nameToText, type Name } from "../name/name.ts";
import type { ReservedNames } from "../name/reserved-names.ts";
import { ContentBuilder } from "./content-builder.ts";
import { buildChanges, type OwnerContent, type RecordProblem } from "./record-check.ts";
import type { RecordSet } from "./record-set.ts";
import { isNewerSerial, nextSerial } from "./serial.ts";
import { diffTrees } from "./tree-diff.ts";
import { allRecordSets, recordSetsOf, wireSetsIn, wireSetsOf } from "./tree-sets.ts";
import type { ZoneDelta, ZoneSnapshot } from "./wire-record.ts";
import { wireRecordsOf, wireSetFromText } from "./wire-set.ts";
import type { WorkSlices } from "./work-slices.ts";
import {
  apexAfter,
  buildApex,
  buildNegativeSoa,
  soaSet,
  type ApexChange,
  type ZoneApex,
  type ZoneSoa,
} from "./zone-apex.ts";
import { RecordDiff, ZoneDeltas } from "./zone-deltas.ts";
import type { ZoneSigner } from "./zone-signer.ts";
import { snapshotOf } from "./zone-snapshot.ts";
import { ZoneTree, type OwnerChange } from "./zone-tree.ts";

/** The origin and apex records of a new zone. */
export interface ZoneOptions {
  readonly origin: string;
  readonly soa: ZoneSoa;
  /** The apex NS RRset: exactly these names, at least one. They need not be in the zone. */
  readonly nameServers: readonly string[];
  readonly nameServerTtl: number;
  /** Whether the zone is ready to be served. Until it is, queries for it get SERVFAIL. Default true. */
  readonly ready?: boolean;
  /** Default: those of the `Authority` that serves the zone. */
  readonly reservedNames?: ReservedNames;
}

/** The options of a zone change, including changes to the SOA and the apex NS RRset. */
export interface ZoneStep extends ApexChange {
  /** The new serial. If it is omitted or not newer, the current serial is incremented. */
  readonly serial?: number;
  /** Accepts DNSSEC records even if the apex is unsigned, because a signer may start anywhere in the zone. */
  readonly signedElsewhere?: boolean;
}

/** The result of `Zone.prepare`: the built changes, and at most one problem per RRset. */
export interface PreparedChanges {
  readonly contents: readonly OwnerContent[];
  readonly problems: readonly RecordProblem[];
}

/** Readers wait about 1 µs per owner while a diff is applied. For larger diffs, the whole tree is swapped instead. */
const diffOwnersMax = 4_000;

interface Step {
  readonly contents: readonly OwnerChange[];
  readonly apex: ZoneApex;
  /** The new serial, used only if it is newer. */
  readonly wanted?: number | undefined;
  /** The new serial, used even if it is older. */
  readonly exact?: number;
  /** Emits no delta, so the change reaches neither the journal nor the secondaries. */
  readonly isUnreported?: boolean;
}

/** What a change does below the apex. */
interface Comparison {
  readonly owners: readonly OwnerChange[];
  /** `undefined` if no delta is emitted. */
  readonly records: RecordDiff | undefined;
}

/**
 * One zone's records, stored in shared memory in wire format. One thread changes the zone, and every response, in any
 * thread, reflects a single version of it.
 *
 * Responses wait while a change is published, for about 1 µs per changed name, and one that overlaps a change is built
 * again. The serial advances once per effective change (RFC 1982) and never decreases. The apex NS set is exactly the
 * name servers given.
 */
export class Zone {
  /** The zone's name in lowercase, without the trailing dot. The root is `.`. */
  readonly origin: string;
  readonly reservedNames: ReservedNames | undefined;
  #tree: ZoneTree;
  readonly #builder: ContentBuilder;
  readonly #deltas = new ZoneDeltas();
  #apex: ZoneApex;
  #signing: ZoneSigner | undefined;

  /**
   * @param tree a prefilled tree with the same origin, for zone loaders
   * @throws DnsError `BadZone`, `BadName` or `BadRecord`
   */
  constructor(options: ZoneOptions, tree?: ZoneTree) {
    const origin = foldName(nameFromText(options.origin));
    this.origin = nameToText(origin);
    this.reservedNames = options.reservedNames;
    this.#tree = tree ?? new ZoneTree(origin);
    this.#builder = new ContentBuilder(origin);
    const { soa, nameServers, nameServerTtl } = options;
    this.#apex = { soa, nameServers, nameServerTtl, extra: [], given: [] };
    this.#commit({ contents: [], apex: this.#apex, exact: soa.serial });
    this.tree.ready = options.ready ?? true;
  }

  /** The zone's storage, from which `Authority` answers. */
  get tree(): ZoneTree {
    return this.#tree;
  }

  get serial(): number {
    return this.#apex.soa.serial;
  }

  get soa(): ZoneSoa {
    return this.#apex.soa;
  }

  get nameServers(): readonly string[] {
    return this.#apex.nameServers;
  }

  get ready(): boolean {
    return this.tree.ready;
  }

  /** Whether the apex has RRSIG records. The zone was then signed elsewhere, and is served with those signatures. */
  get presigned(): boolean {
    return this.tree.presigned;
  }

  /** The number of names, including empty non-terminals. */
  get nameCount(): number {
    return this.tree.names;
  }

  /** The signer that this thread uses for queries with the DO bit. */
  get signing(): ZoneSigner | undefined {
    return this.#signing;
  }

  set signing(signer: ZoneSigner | undefined) {
    this.#signing = signer;
    this.tree.view.signer = signer;
  }

  /**
   * Atomically replaces all RRsets of the given owners. `[]` removes an owner. The serial advances once per batch: to
   * `options.serial` if that is newer (RFC 1982), otherwise by one. A batch that changes nothing keeps the serial,
   * unless it has a newer one.
   *
   * @returns whether the serial changed
   * @throws DnsError `BadZone` with the first problem that `check` would report
   */
  replace(changes: ReadonlyMap<string, readonly RecordSet[]>, options: ZoneStep = {}): boolean {
    return this.#apply(this.#build(changes, options.signedElsewhere ?? this.presigned), options);
  }

  /** Validates and builds changes without applying them, so that a later `replacePrepared` is fast. */
  prepare(changes: ReadonlyMap<string, readonly RecordSet[]>): PreparedChanges {
    const { origin } = this.tree;
    return buildChanges(changes, { origin, builder: this.#builder, signedElsewhere: this.presigned });
  }

  /** Like `replace`, for changes that this zone's `prepare` returned without problems. */
  replacePrepared({ contents }: PreparedChanges, options: ZoneStep = {}): boolean {
    return this.#apply(contents, options);
  }

  /**
   * Like `replacePrepared`, with one step per owner. Only the last step changes the zone. If the zone changes otherwise
   * meanwhile, that step repeats the work of the others.
   */
  *replaceInSteps({ contents }: PreparedChanges, options: ZoneStep = {}): Generator<void, boolean, void> {
    // Every commit replaces the apex object.
    const [apex, wasObserved] = [this.#apex, this.#deltas.isObserved];
    const compared = yield* this.#compare({ contents });
    const isCurrent = apex === this.#apex && wasObserved === this.#deltas.isObserved;
    return this.#apply(contents, options, isCurrent ? compared : undefined);
  }

  /** Returns the problems for which `replace` would reject the changes, at most one per RRset. */
  check(changes: ReadonlyMap<string, readonly RecordSet[]>): readonly RecordProblem[] {
    return this.prepare(changes).problems;
  }

  /**
   * Replaces owners and sets the serial exactly, for content that comes with its serial, as from a file or a transfer.
   * The serial may decrease, so use `replace` for ordinary changes.
   *
   * @throws DnsError `BadZone`
   */
  load(changes: ReadonlyMap<string, readonly RecordSet[]>, serial: number): void {
    const contents = this.#build(changes, true);
    this.#commit({ contents, apex: this.#apexAfter({}, contents), exact: serial >>> 0 });
  }

  /**
   * Replaces the whole zone, including the SOA and the apex NS RRset, and sets the serial exactly. Use it for fetched
   * RRsets. Unchanged owners are not rewritten, and listeners receive only the difference.
   *
   * @throws DnsError `BadZone` for the first invalid RRset, in which case nothing is changed
   */
  replaceAll(soa: ZoneSoa, sets: Iterable<RecordSet>): void {
    const changes = new Map<string, RecordSet[]>([[this.origin, []]]);
    const apexNs: RecordSet[] = [];
    for (const set of sets) {
      const owner = nameToText(foldName(nameFromText(set.name)));
      const type = set.type.toUpperCase();
      if (owner === this.origin && type === "SOA") continue;
      if (owner === this.origin && type === "NS") apexNs.push(set);
      else if (changes.get(owner)?.push(set) === undefined) changes.set(owner, [set]);
    }
    for (const node of this.tree.nodes()) {
      if (node === this.tree.apex || this.tree.contentOf(node) === 0) continue;
      const owner = nameToText(this.tree.view.nameOf(node));
      if (!changes.has(owner)) changes.set(owner, []);
    }
    const contents = this.#build(changes, true);
    const nameServers = apexNs.flatMap((set) => set.data);
    const nameServerTtl = Math.min(...apexNs.map((set) => set.ttl));
    this.#commit({
      contents,
      apex: { ...this.#apexAfter({}, contents), soa, nameServers, nameServerTtl },
      exact: soa.serial >>> 0,
    });
  }

  /**
   * Atomically takes over the content and serial of another zone with the same origin, such as a freshly loaded one.
   * RRsets from `setApexExtra` are kept unless the other zone is presigned. The other zone must not be served, and
   * cannot be used afterwards.
   *
   * The difference is computed first, in time slices. A small one is applied, and otherwise the memory is swapped, so
   * the switch is brief for a zone of any size.
   *
   * @param options `swap` skips the difference. The old memory is released, and listeners get a delta without records.
   * @throws DnsError `BadZone` if the other zone has a different origin or is being served
   */
  async adopt(
    other: Zone,
    slices: WorkSlices,
    { swap = false }: { readonly swap?: boolean } = {},
  ): Promise<void> {
    if (other.origin !== this.origin || other.tree.servedBy !== undefined)
      throw new DnsError(
        "BadZone",
        `zone ${this.origin} cannot adopt zone ${other.origin}; the origins must match, and the adopted zone must not be in use by an Authority`,
      );
    let contents: readonly OwnerChange[] | undefined;
    for (let isStale = !swap; isStale;) {
      const { generation } = this.#tree;
      const trees = { from: this.#tree, to: other.#tree };
      contents = await diffTrees(trees, { slices, ownersMax: diffOwnersMax });
      isStale = this.#tree.generation !== generation;
    }
    // Our DNSSEC keys do not belong in a zone that was signed elsewhere.
    const extra = other.presigned ? [] : this.#apex.extra;
    const apex = { ...other.#apex, extra };
    if (contents !== undefined) this.#commit({ contents, apex, exact: other.serial });
    else this.#swapTree(other, apex);
  }

  /**
   * Moves the records to new memory if over half of the zone's memory is unused, because it never shrinks otherwise. The
   * serial and the answers stay the same. It takes time in proportion to the remaining records.
   */
  compactIfSparse(): void {
    finish(this.compactInSteps());
  }

  /**
   * Like `compactIfSparse`, with one step per owner. The zone can be queried and changed between the steps.
   *
   * @param freeShare the unused part of the memory above which the zone is compacted
   * @param unlessPinned discard the copy if a snapshot would keep the old memory in use
   */
  *compactInSteps(freeShare: number = 1 / 2, unlessPinned = false): Generator<void, void, void> {
    const sparse = this.#tree;
    if (!sparse.isSparse(freeShare)) return;
    const tree = yield* sparse.copy();
    if (this.#tree !== sparse || tree.seed !== sparse.seed || (unlessPinned && sparse.isPinned)) return;
    tree.publish({ owners: [], serial: this.serial, negativeSoa: buildNegativeSoa(this.#builder, this.soa) });
    this.#serveFrom(tree);
  }

  #serveFrom(tree: ZoneTree): void {
    const { signing, ready } = this;
    const server = this.#tree.servedBy;
    this.#tree.servedBy = undefined;
    this.#tree = tree;
    tree.servedBy = server;
    tree.ready = ready;
    this.signing = signing;
    server?.treeReplaced();
  }

  #swapTree(other: Zone, apex: ZoneApex): void {
    const { soa } = this;
    // The other zone has no readers yet.
    other.#commit({ contents: [], apex, exact: other.serial });
    this.#apex = other.#apex;
    this.#serveFrom(other.#tree);
    if (!this.#deltas.isObserved) return;
    this.#deltas.emit({
      origin: this.#tree.origin,
      serials: [soa.serial, this.serial],
      soas: [soaSet(soa), soaSet(this.soa)],
      records: undefined,
    });
  }

  /** Marks the zone as ready to be served. With `false`, queries for it get SERVFAIL. */
  setReady(ready = true): void {
    this.tree.ready = ready;
  }

  /** Changes SOA fields, and advances the serial if any differs. An older serial is ignored. */
  setSoa(soa: Partial<ZoneSoa>): void {
    const { serial, ...rest } = soa;
    this.#commit({ contents: [], apex: this.#apexAfter({ soa: rest }, []), wanted: serial });
  }

  /** Changes the SOA timers on this server only: the serial stays, and no change is reported to secondaries. */
  setSoaTimers(timers: Partial<Pick<ZoneSoa, "refresh" | "retry" | "expire">>): void {
    const apex = this.#apexAfter({ soa: timers }, []);
    this.#commit({ contents: [], apex, exact: this.serial, isUnreported: true });
  }

  /** Replaces the apex NS RRset, and advances the serial if it differs. */
  setNameServers(names: readonly string[], ttl: number = this.#apex.nameServerTtl): void {
    this.#commit({ contents: [], apex: this.#apexAfter({ nameServers: names, nameServerTtl: ttl }, []) });
  }

  /**
   * Replaces the extra apex RRsets (DNSKEY, CDS, CDNSKEY), which are kept separately from those of `replace`. Advances
   * the serial if they differ.
   */
  setApexExtra(sets: readonly RecordSet[]): void {
    this.#commit({ contents: [], apex: { ...this.#apex, extra: sets.map(wireSetFromText) } });
  }

  /** The types set by `setApexExtra`. They are not part of the zone's source data, and should not be stored with it. */
  get apexExtraTypes(): ReadonlySet<number> {
    return new Set(this.#apex.extra.map(({ type }) => type));
  }

  /**
   * Yields every RRset: the apex first, starting with SOA and NS, then the owners in canonical order (RFC 4034 §6.1).
   */
  *recordSets(): IterableIterator<RecordSet> {
    yield* allRecordSets(this.tree);
  }

  /** Returns the RRsets of one owner, in normalized presentation format. At the apex, SOA and NS come first. */
  recordSetsOf(owner: string): readonly RecordSet[] {
    return recordSetsOf(this.tree, foldName(nameFromText(owner)));
  }

  /** Returns the types at a name: `undefined` if it does not exist, `[]` for an empty non-terminal. */
  typesAt(name: Name): number[] | undefined {
    return this.tree.view.typesAt(name);
  }

  /**
   * Calls a listener synchronously with the delta of each serial change. Deltas are computed only while there are
   * listeners. Errors that a listener throws are ignored.
   */
  observe(listener: (delta: ZoneDelta) => void): Disposable {
    return this.#deltas.observe(listener);
  }

  /** Whether `observe` has listeners, for which each change lists its records. */
  get isObserved(): boolean {
    return this.#deltas.isObserved;
  }

  /** Takes a snapshot that can be read while the zone changes. Dispose of it promptly, because it pins memory. */
  snapshot(): ZoneSnapshot {
    return snapshotOf(this.tree, {
      serial: this.serial,
      soa: wireRecordsOf(this.tree.origin, soaSet(this.#apex.soa))[0]!,
    });
  }

  #apply(contents: readonly OwnerContent[], options: ZoneStep, compared?: Comparison): boolean {
    return this.#commit(
      { contents, apex: this.#apexAfter(options, contents), wanted: options.serial },
      compared,
    );
  }

  #build(
    changes: ReadonlyMap<string, readonly RecordSet[]>,
    signedElsewhere: boolean,
  ): readonly OwnerContent[] {
    const { contents, problems } = buildChanges(changes, {
      origin: this.tree.origin,
      builder: this.#builder,
      signedElsewhere,
    });
    const problem = problems[0];
    if (problem === undefined) return contents;
    throw new DnsError(
      "BadZone",
      `cannot add ${problem.owner} ${problem.type} to zone ${this.origin}: ${problem.message}`,
    );
  }

  #apexAfter(change: ApexChange, contents: readonly OwnerContent[]): ZoneApex {
    const whole = contents.find(({ name }) => equalNames(name, this.tree.origin))?.sets;
    return apexAfter(this.#apex, change, whole);
  }

  /** Commits a change. Returns false if it would have no effect. */
  #commit(step: Step, compared: Comparison = finish(this.#compare(step))): boolean {
    const { apex, wanted, exact } = step;
    const { owners, records } = compared;
    const { tree } = this;
    const { origin } = tree;
    const present = this.serial;
    const apexWords =
      apex === this.#apex && tree.contentOf(tree.apex) !== 0 ? undefined : this.#buildApex(apex);
    const apexChange = { name: origin, words: apexWords };
    const isApexChanged = apexWords !== undefined && !tree.has(apexChange);
    const isNewer = wanted !== undefined && isNewerSerial(wanted, present);
    if (owners.length === 0 && !isApexChanged && !isNewer && (exact ?? present) === present) return false;
    const serial = exact ?? nextSerial(present, wanted);
    const soa = { ...apex.soa, serial };
    const changes = isApexChanged ? [...owners, apexChange] : owners;
    if (isApexChanged) records?.addOwner(origin, wireSetsOf(tree, origin), wireSetsIn(apexWords, origin));
    const negative = isApexChanged ? buildNegativeSoa(this.#builder, soa) : undefined;
    const oldSoa = soaSet(this.#apex.soa);
    tree.publish({ owners: changes, serial, negativeSoa: negative });
    this.#apex = { ...apex, soa };
    if (records !== undefined)
      this.#deltas.emit({ origin, serials: [present, serial], soas: [oldSoa, soaSet(soa)], records });
    return true;
  }

  *#compare({ contents, isUnreported = false }: Pick<Step, "contents" | "isUnreported">): Steps<Comparison> {
    const owners: OwnerChange[] = [];
    const records = this.#deltas.isObserved && !isUnreported ? new RecordDiff() : undefined;
    for (const change of contents) {
      yield;
      const { tree } = this;
      const { name, words } = change;
      if (equalNames(name, tree.origin) || tree.has(change)) continue;
      owners.push(change);
      records?.addOwner(name, wireSetsOf(tree, name), wireSetsIn(words, tree.origin));
    }
    return { owners, records };
  }

  /** Builds the apex with the current serial, so that it can be compared with the stored one. */
  #buildApex(apex: ZoneApex): Int32Array {
    if (apex.nameServers.length === 0)
      throw new DnsError("BadZone", `zone ${this.origin} has no name servers; add at least one`);
    return buildApex(this.#builder, { ...apex, soa: { ...apex.soa, serial: this.serial } });
  }
}
