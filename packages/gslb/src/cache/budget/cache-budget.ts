import { EventEmitter } from "node:events";
import {
  Informer,
  type EventRecorder,
  type InformerOptions,
  type InformerRuntime,
} from "@meridian/controller";
import {
  apiVersionOf,
  deepEqual,
  endpointSliceType,
  objectKey,
  parseObjectKey,
  serviceType,
  type KubeObject,
  type Service,
} from "@meridian/kube";
import type { Selection } from "../../references/reference-source.ts";
import type { ServicePort, SliceSummary } from "../../references/service-ports.ts";
import type { BudgetReading } from "../../resources/budget-reading.ts";
import type { Gslb } from "../../resources/gslb.ts";
import { typeOfGslb } from "../../resources/legacy-gslb.ts";
import { countedPeers } from "../../resources/record-cost.ts";
import { dnsEndpointType, gslbType } from "../../resources/resource-types.ts";
import { namespaceOf } from "../../tasks/namespace-of.ts";
import { deletedGslb, type GraceRecord } from "../grace-record.ts";
import {
  allocateCache,
  cacheLimitBytes,
  chargedBytes,
  isBeforeCutoff,
  mayBeUsed,
  reportedDemand,
  type CacheDemand,
  type CacheLimits,
  type Cutoff,
  type RecordDemand,
} from "./allocate-cache.ts";
import { omittedSliceSummary, proxyStateOf } from "./backend-summaries.ts";
import { CacheAccounts } from "./cache-accounts.ts";
import { cacheDemandOf, deletedDemandOf, servedBy } from "./cache-cost.ts";
import { mapLimitFor } from "./map-limit.ts";
import { omissionText, returningText, type OmittedObject } from "./omission-text.ts";
import { OmittedFetcher, type OmittedFetcherOptions } from "./omitted-fetcher.ts";
import { OmittedKeys } from "./omitted-keys.ts";
import { PlannedHosts } from "./planned-hosts.ts";
import { surelyMatches } from "./selector-keys.ts";
import { SliceKeys } from "./slice-keys.ts";
import { trimGslb, untrimmedBytesMax } from "./trim-gslb.ts";
import { TruncationReports } from "./truncation-reports.ts";

export interface CacheBudgetOptions {
  readonly limits: CacheLimits;
  /** The operator's own namespace, whose objects are always cached. */
  readonly exemptNamespace: string;
  readonly events: Pick<EventRecorder, "record">;
  /** The configured clusters, whose weights are kept in a truncated map. */
  readonly geoTags?: readonly string[];
  /** Describes the static records of a DNSEndpoint. Default: it has none. */
  readonly staticDemandOf?: (endpoint: KubeObject) => Pick<CacheDemand, "staticBytes" | "isChallenge">;
}

interface CacheBudgetEvents {
  /** An object has been omitted, or an omitted one has been deleted, relabelled or given other ports. Informer handlers may have seen none of that. */
  change: [type: Informer["type"], key: string];
  /** The result of `omittedSlices` may have changed. With `isScaling`, only in ways that `proxyStateOf` leaves out. */
  slices: [serviceKey: string, isScaling: boolean];
  /** What the caches take of the total budget, or would take of a larger one, has changed. */
  charge: [bytes: number, wantedBytes: number];
}

/** What the snapshot keeps of an omitted object. */
export type SavedOmission = Pick<CacheDemand, "key" | "usedAs" | "selectedAs" | "counts" | "portsJson">;

type KindOfInformer = Pick<Informer["type"], "group" | "plural">;

/** Implemented by `GslbsWithGrace`. */
interface DeletedGslbs {
  readonly records: ReadonlyMap<string, GraceRecord>;
  dropDeleted(key: string): void;
  servedHostCount(key: string): number | undefined;
  on(event: "change" | "hostCount", listener: (key: string) => void): unknown;
}

/** What the budget knows about one informer's objects. */
interface Tracked {
  readonly informer: Pick<Informer, "hasSynced" | "evict"> & OmittedFetcherOptions["informer"];
  readonly demands: Map<string, CacheDemand>;
  readonly planned: PlannedHosts;
  readonly omitted: OmittedKeys;
  readonly truncations: TruncationReports;
  readonly fetcher: OmittedFetcher;
}

/** An allocation takes time in proportion to all objects, so changes are collected for this long. */
const settleMs = 5_000;
/**
 * An allocation runs at once if the caches grow by this share of the limit. The share is smaller after the first list, because
 * evictions delay watch events.
 */
const slackShare = { firstList: 1 / 8, later: 1 / 64 };

/** Keeps the informer caches of namespaced kinds within their memory limit by omitting objects, which messages call "ignored". */
export class CacheBudget extends EventEmitter<CacheBudgetEvents> {
  readonly #runtime: InformerRuntime;
  readonly #options: CacheBudgetOptions;
  readonly #tracked = new Map<object, Tracked>();
  /** The informers for Gslbs, by API group. */
  readonly #gslbs = new Map<string, Tracked>();
  readonly #accounts: CacheAccounts;
  #cutoffs: ReadonlyMap<string, Cutoff> = new Map();
  /** The object to report for each namespace that overflows, or whose omitted objects have not returned yet. */
  #reported: ReadonlyMap<string, CacheDemand> = new Map();
  readonly #sliceKeys = new SliceKeys();
  #grownBytes = 0;
  #peerOnlyBytes = 0;
  #peerCount: number;
  #charge = { bytes: 0, wantedBytes: 0 };
  #isOutdated = false;

  constructor(runtime: InformerRuntime, options: CacheBudgetOptions) {
    super();
    this.#runtime = runtime;
    this.#options = options;
    this.#peerCount = options.limits.peerCount;
    this.#accounts = new CacheAccounts(options.limits);
  }

  /** Names one omitted object of each namespace. */
  get reading(): BudgetReading {
    const withStaticRecords = new Set(
      [...this.#tracked.values()].flatMap(missingStaticKeys).map(namespaceOf),
    );
    const refused = [...this.#reported].map(([namespace, demand]) => {
      const { kind, key } = demand;
      return {
        kind,
        namespace,
        name: parseObjectKey(key).name,
        limit: "cache",
        message: this.#cutoffs.has(namespace) ? this.#describe(demand) : returningText(demand),
        ...(withStaticRecords.has(namespace) && { hasStaticRecords: true }),
      };
    });
    const truncated = [...this.#tracked.values()].flatMap(({ truncations }) => truncations.refused);
    // Without what credits cover, the use would stay near 0 while the caches grow and their free room shrinks.
    const { coveredBytes } = this.#accounts;
    return {
      limitBytes: coveredBytes + this.limitBytes,
      usedBytes: coveredBytes + this.#usedBytes,
      refused: [...refused, ...truncated],
    };
  }

  /** The Gslbs that exist but are not cached. A legacy Gslb is skipped if a canonical one has its name. */
  ignoredGslbs(): readonly { readonly key: string; readonly hasHosts: boolean }[] {
    const canonical = this.#gslbs.get(gslbType.group);
    return [...this.#gslbs.values()].flatMap((tracked) =>
      tracked.omitted
        .missing()
        .filter((key) => tracked === canonical || canonical?.demands.has(key) !== true)
        .map((key) => ({ key, hasHosts: tracked.demands.get(key)?.served !== undefined })),
    );
  }

  /** Whether any object is omitted, or has not returned yet. */
  get isOverflowing(): boolean {
    return this.#reported.size > 0;
  }

  /** The size that the caches may have now. */
  get limitBytes(): number {
    return cacheLimitBytes(this.#options.limits, this.#records);
  }

  get #records(): RecordDemand {
    const heldBytes = this.#accounts.heldBytes(this.#peerCount) + this.#peerOnlyBytes;
    return { heldBytes, staticBytes: this.#accounts.staticBytes };
  }

  get #usedBytes(): number {
    return Math.min(this.limitBytes, this.#accounts.excessBytes);
  }

  /** Sets what the served hosts that only peers declare take of the total budget. */
  setPeerOnlyBytes(bytes: number): void {
    if (bytes === this.#peerOnlyBytes) return;
    this.#peerOnlyBytes = bytes;
    this.#onChange();
  }

  /** Sets the number of peers, including discovered ones. */
  setPeerCount(count: number): void {
    this.#peerCount = countedPeers(this.#options.limits.peerCount, count);
    this.#onChange();
  }

  /** Records the hosts of a Gslb's planned status. They count until its stored status lists any. */
  setPlanned(gslb: Gslb): void {
    const key = objectKey(gslb.metadata);
    const tracked = this.#gslbs.get(typeOfGslb(gslb).group);
    const demand = tracked?.demands.get(key);
    if (tracked === undefined || demand === undefined) return;
    const isStoredAsServed = demand.served !== undefined && demand.stored === undefined;
    if (!isStoredAsServed && tracked.planned.set(key, servedBy(gslb))) this.#recount(tracked, key);
  }

  /** Cancels the timers of planned Gslbs. */
  stop(): void {
    for (const { planned } of this.#tracked.values()) planned.stop();
  }

  /** Creates an informer whose objects count against the budget until it is released. */
  informer<T extends KubeObject>(options: InformerOptions<T>): Informer<T> {
    if (!options.type.namespaced) return new Informer<T>(this.#runtime, options);
    const isGslb = options.type.kind === gslbType.kind;
    const informer = new Informer<T>(this.#runtime, {
      ...options,
      ...(isGslb && {
        transformLarge: { aboveBytes: untrimmedBytesMax, transform: (gslb) => trimGslb(gslb) as T },
      }),
      logsBacklog: true,
      mapLimit: mapLimitFor(this.#options.geoTags ?? []),
      filter: {
        admits: (object, json) => {
          tracked.truncations.update(object);
          return this.#admitsObject(tracked, object, json);
        },
        onDelete: (key) => this.#forget(tracked, key),
        onListed: (isDeleted) => this.#onListed(tracked, isDeleted),
      },
    });
    const tracked = this.#track(informer);
    if (isGslb) this.#gslbs.set(options.type.group, tracked);
    return informer;
  }

  /** Counts the Gslbs that are kept after their deletion. One that does not fit loses its grace period. */
  countDeleted(gslbs: DeletedGslbs): void {
    const { clock, log } = this.#runtime;
    const { exemptNamespace } = this.#options;
    const tracked = this.#track({
      type: gslbType,
      hasSynced: true,
      lister: { has: () => true },
      evict(key) {
        log.warn("a deleted Gslb exceeds the cache budget, so its grace period ends", { gslb: key });
        // The allocation still needs the demand for its report.
        clock.after(0, () => gslbs.dropDeleted(key));
      },
      fetchOmitted: async () => false,
    });
    const update = (key: string): void => {
      const record = gslbs.records.get(key);
      if (record?.deletedAt === undefined) this.#forget(tracked, key);
      else if (record.namespace !== exemptNamespace)
        this.#admits(
          tracked,
          deletedDemandOf(
            deletedGslb({ ...record, deletedAt: record.deletedAt }),
            gslbs.servedHostCount(key),
          ),
        );
    };
    // A period can start during a read, which must not evict objects.
    for (const event of ["change", "hostCount"] as const)
      gslbs.on(event, (key) => queueMicrotask(() => update(key)));
  }

  #track(informer: Tracked["informer"]): Tracked {
    const omitted = new OmittedKeys((key) => informer.lister.has(key));
    const tracked: Tracked = {
      informer,
      demands: new Map(),
      planned: new PlannedHosts(this.#runtime.clock, (key) => this.#recount(tracked, key)),
      omitted,
      truncations: new TruncationReports(this.#runtime.log, this.#options.events),
      fetcher: new OmittedFetcher(this.#runtime, {
        informer,
        omitted,
        hasRoom: (key) => tracked.demands.has(key) && this.#fits(tracked.demands.get(key)!),
        onFetched: () => this.#updateReported(),
      }),
    };
    this.#tracked.set(informer, tracked);
    return tracked;
  }

  release(informer: object): void {
    const tracked = this.#tracked.get(informer);
    this.#tracked.delete(informer);
    for (const key of tracked?.demands.keys() ?? []) this.#forget(tracked!, key);
  }

  /** Why an object that exists is not cached, or `undefined` if it is not omitted. */
  omission(type: KindOfInformer, key: string): string | undefined {
    const tracked = this.#trackedKind(type);
    if (tracked?.omitted.isMissing(key) !== true) return undefined;
    return this.#describe({ kind: tracked.informer.type.kind, key });
  }

  /** An object that is not cached, and that a selector matches. See `surelyMatches`. */
  omittedMatch({ kind, selector, namespace = "" }: Selection): string | undefined {
    const tracked = this.#trackedKind(kind);
    const matches = surelyMatches(namespace, kind.kind, selector);
    for (const key of tracked?.omitted.missingIn(namespace) ?? [])
      if (matches(tracked!.demands.get(key)!.selectedAs ?? [])) return key;
    return undefined;
  }

  /** See `ReferenceSource.omittedService`. */
  omittedService(key: string): Service | undefined {
    const { omitted, demands } = this.#trackedKind(serviceType)!;
    const portsJson = omitted.isMissing(key) ? demands.get(key)!.portsJson : undefined;
    if (portsJson === undefined) return undefined;
    const ports = JSON.parse(portsJson) as ServicePort[];
    return { apiVersion: "v1", kind: "Service", metadata: parseObjectKey(key), spec: { ports } };
  }

  /** The EndpointSlices of a Service that are not cached. */
  omittedSlices(serviceKey: string): readonly SliceSummary[] {
    const { omitted, demands } = this.#trackedKind(endpointSliceType)!;
    if (!omitted.hasAnyIn(namespaceOf(serviceKey))) return [];
    return this.#sliceKeys
      .of(serviceKey)
      .filter((key) => omitted.isMissing(key))
      .map((key) => omittedSliceSummary(demands.get(key)!.counts!));
  }

  /** The omitted objects that served Gslbs may refer to. After a start from the snapshot, they must not count as deleted. */
  omissionsToSave(informer: object): readonly SavedOmission[] {
    const tracked = this.#tracked.get(informer);
    if (tracked === undefined || [gslbType.kind, dnsEndpointType.kind].includes(tracked.informer.type.kind))
      return [];
    return tracked.omitted.missing().flatMap((key) => {
      const demand = tracked.demands.get(key)!;
      const cutoff = this.#cutoffs.get(namespaceOf(key));
      const { usedAs, selectedAs, counts, portsJson } = demand;
      return cutoff === undefined || mayBeUsed(demand, cutoff)
        ? { key, usedAs, selectedAs, counts, portsJson }
        : [];
    });
  }

  /**
   * The object counts as omitted until the informer's first list. It is charged 0 bytes, because objects that it
   * would evict cannot be fetched again while the API server is down.
   */
  restoreOmission(informer: object, saved: SavedOmission): void {
    const tracked = this.#tracked.get(informer);
    if (tracked === undefined) return;
    const { kind } = tracked.informer.type;
    this.#count(tracked, { ...saved, kind, since: 0, bytes: 0, served: undefined });
    tracked.omitted.set(saved.key, "returning");
  }

  /** The newest informer of a kind that Gslbs refer to. An older one is still stopping after a change of the served version. */
  #trackedKind({ group, plural }: KindOfInformer): Tracked | undefined {
    return [...this.#tracked.values()].findLast(
      ({ informer: { type } }) => type.group === group && type.plural === plural,
    );
  }

  /**
   * Applies pending changes now.
   *
   * @returns a check of whether the objects that fit now are cached. Those that fit only later are ignored, so churn cannot prolong a wait.
   */
  settle(): () => boolean {
    if (this.#isOutdated) this.#allocate();
    const checks = Array.from(this.#tracked.values(), ({ fetcher }) => fetcher.completion());
    return () => checks.every((check) => check());
  }

  /** Replaces an object's demand. @returns the demand that counts, which includes a Gslb's planned hosts */
  #count(tracked: Tracked, stored: CacheDemand): CacheDemand {
    const { demands, planned } = tracked;
    const before = demands.get(stored.key);
    const demand = planned.addTo(stored);
    demands.set(demand.key, demand);
    this.#accounts.update(before, demand);
    this.#updateSlice(tracked, before, demand);
    return demand;
  }

  #updateSlice({ omitted }: Tracked, before: CacheDemand | undefined, after?: CacheDemand): void {
    if (before?.usedAs === after?.usedAs && deepEqual(before?.counts, after?.counts)) return;
    if (before?.counts !== undefined) this.#sliceKeys.delete(before.usedAs, before.key);
    if (after?.counts !== undefined) this.#sliceKeys.add(after.usedAs, after.key);
    if (!omitted.isMissing((before ?? after)!.key)) return;
    const [old, now] = [before, after].map(
      (each) => each?.counts && [each.usedAs, proxyStateOf(each.counts)],
    );
    const services = [before, after].flatMap((each) => (each?.counts === undefined ? [] : each.usedAs));
    for (const service of new Set(services)) this.emit("slices", service, deepEqual(old, now));
  }

  #recount(tracked: Tracked, key: string): void {
    const demand = tracked.demands.get(key)!;
    this.#count(tracked, demand.stored ?? demand);
    this.#onChange();
  }

  #admitsObject(tracked: Tracked, object: KubeObject, json: Uint8Array): boolean {
    const { kind } = tracked.informer.type;
    const isExempt = object.metadata.namespace === this.#options.exemptNamespace;
    if (kind !== dnsEndpointType.kind)
      return isExempt || this.#admits(tracked, cacheDemandOf(object, json, kind));
    const demand = { ...cacheDemandOf(object, json, kind), ...this.#options.staticDemandOf?.(object) };
    // The caches must leave room for the static records of the exempt namespace too.
    return this.#admits(tracked, isExempt ? { ...demand, bytes: 0 } : demand);
  }

  #admits(tracked: Tracked, stored: CacheDemand): boolean {
    const { key } = stored;
    const before = tracked.demands.get(key);
    const wasOmitted = tracked.omitted.stateOf(key) === "omitted";
    const cachedBytes = wasOmitted ? 0 : (before?.bytes ?? 0);
    const demand = this.#count(tracked, stored);
    if (
      wasOmitted &&
      (before?.portsJson !== demand.portsJson || !deepEqual(before?.selectedAs, demand.selectedAs))
    )
      this.emit("change", tracked.informer.type, key);
    if (!this.#fits(demand)) this.#omit(tracked, key);
    else {
      if (wasOmitted) tracked.omitted.set(key, "returning");
      this.#grownBytes += demand.bytes - cachedBytes;
    }
    this.#onChange();
    const share = tracked.informer.hasSynced ? slackShare.later : slackShare.firstList;
    if (this.#isOutdated && this.#grownBytes > share * this.#options.limits.cacheBytes) this.#allocate();
    return tracked.omitted.stateOf(key) !== "omitted";
  }

  #onListed(tracked: Tracked, isDeleted: (key: string) => boolean): void {
    for (const key of [...tracked.demands.keys(), ...tracked.truncations.keys()])
      if (isDeleted(key)) this.#forget(tracked, key);
    for (const key of tracked.omitted.withState("returning")) tracked.omitted.delete(key);
    tracked.fetcher.onListed();
  }

  #forget(tracked: Tracked, key: string): void {
    tracked.truncations.forget(key);
    const demand = tracked.demands.get(key);
    if (demand === undefined) return;
    tracked.demands.delete(key);
    tracked.planned.delete(key);
    this.#accounts.update(demand, undefined);
    this.#updateSlice(tracked, demand);
    if (tracked.omitted.delete(key)) this.emit("change", tracked.informer.type, key);
    this.#onChange();
  }

  #fits(demand: CacheDemand): boolean {
    const cutoff = this.#cutoffs.get(namespaceOf(demand.key));
    return cutoff === undefined || isBeforeCutoff(demand, cutoff);
  }

  #omit({ informer, omitted, demands }: Tracked, key: string): void {
    if (omitted.stateOf(key) === "omitted") return;
    omitted.set(key, "omitted");
    informer.evict(key);
    const { counts, usedAs } = demands.get(key)!;
    if (counts !== undefined) this.emit("slices", usedAs, false);
    this.emit("change", informer.type, key);
  }

  #onChange(): void {
    const { limits } = this.#options;
    const bytes = chargedBytes(limits, this.#usedBytes);
    const wantedBytes = chargedBytes(limits, Math.min(limits.cacheBytes, this.#accounts.excessBytes));
    if (bytes !== this.#charge.bytes || wantedBytes !== this.#charge.wantedBytes) {
      this.#charge = { bytes, wantedBytes };
      this.emit("charge", bytes, wantedBytes);
    }
    if (this.#isOutdated) return;
    if (this.#reported.size === 0 && this.#accounts.excessBytes <= this.limitBytes) {
      this.#grownBytes = 0;
      return;
    }
    this.#isOutdated = true;
    this.#runtime.clock.after(settleMs, () => this.#isOutdated && this.#allocate());
  }

  #allocate(): void {
    this.#isOutdated = false;
    this.#grownBytes = 0;
    const before = this.#cutoffs;
    const limitBytes = this.limitBytes;
    const namespaces = this.#accounts.namespaces();
    const [lastCutoff] = before.values();
    this.#cutoffs = allocateCache(namespaces, { limitBytes, ...this.#accounts.usedKeys(lastCutoff) });
    for (const [namespace, cutoff] of this.#cutoffs)
      for (const demand of namespaces.get(namespace)!.demands)
        if (!isBeforeCutoff(demand, cutoff)) this.#omit(this.#trackedOf(demand), demand.key);
    for (const { fetcher } of this.#tracked.values()) fetcher.update();
    this.#updateReported();
    for (const [namespace, cutoff] of this.#cutoffs) {
      const [demand, last] = [reportedDemand(cutoff), before.get(namespace)];
      if (last === undefined || (demand.kind === "Gslb" && reportedDemand(last).kind !== "Gslb"))
        this.#report(demand);
    }
  }

  #updateReported(): void {
    const reported = new Map(
      Array.from(this.#cutoffs, ([namespace, cutoff]) => [namespace, reportedDemand(cutoff)]),
    );
    const recovering = new Set([...this.#reported.keys()].filter((namespace) => !reported.has(namespace)));
    for (const tracked of recovering.size > 0 ? this.#tracked.values() : [])
      for (const key of tracked.omitted.missing()) {
        const namespace = namespaceOf(key);
        if (recovering.has(namespace) && reported.get(namespace)?.kind !== "Gslb")
          reported.set(namespace, tracked.demands.get(key)!);
      }
    this.#reported = reported;
    for (const namespace of recovering)
      if (!reported.has(namespace))
        this.#runtime.log.info("a namespace fits the cache budget again", { namespace });
  }

  #trackedOf(demand: CacheDemand): Tracked {
    return [...this.#tracked.values()].find(({ demands }) => demands.get(demand.key) === demand)!;
  }

  #report(demand: CacheDemand): void {
    const { kind, key } = demand;
    const message = this.#describe(demand);
    const { informer } = this.#trackedOf(demand);
    const object = { apiVersion: apiVersionOf(informer.type), kind, metadata: parseObjectKey(key) };
    this.#runtime.log.warn("a namespace exceeds the cache budget", { problem: message });
    this.#options.events.record(object, { type: "Warning", reason: "OverBudget", message });
  }

  #describe(object: OmittedObject): string {
    const { excessBytes } = this.#accounts;
    return omissionText(object, { limits: this.#options.limits, records: this.#records, excessBytes });
  }
}

/** The DNSEndpoints with static records that are not cached. */
function missingStaticKeys(tracked: Tracked): readonly string[] {
  if (tracked.informer.type.kind !== dnsEndpointType.kind) return [];
  return tracked.omitted.missing().filter((key) => (tracked.demands.get(key)?.staticBytes ?? 0) > 0);
}
