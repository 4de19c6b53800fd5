import { EventEmitter } from "node:events";
import type { InformerHandler } from "@meridian/controller";
import { deepEqual, objectKey } from "@meridian/kube";
import type { Clock } from "@meridian/runtime";
import { omitUndefined } from "../resources/omit-undefined.ts";
import type { Gslb, GslbStatus, GslbStrategy } from "../resources/gslb.ts";
import type { EffectiveGslbs } from "./effective-gslbs.ts";
import { deletedGslb, graceEnd, graceRecordOf, withValidStrategy, type GraceRecord } from "./grace-record.ts";

export interface GslbsWithGraceOptions {
  readonly existing: EffectiveGslbs;
  readonly hasEndpoint: (key: string) => boolean;
  /** The grace period of a Gslb without the annotation. */
  readonly defaultSeconds: number;
  readonly signal: AbortSignal;
}

interface GraceEvents {
  /** The record of a Gslb was added, changed or removed. */
  record: [key: string];
  /** A grace period has begun, changed or ended. */
  change: [key: string];
  /** The result of `servedHostCount` has changed. */
  hostCount: [key: string];
}

/** The Gslbs in effect, plus the deleted ones that are in their grace period. Handlers see only the existing ones. */
export class GslbsWithGrace extends EventEmitter<GraceEvents> {
  readonly lister: EffectiveGslbs["lister"];
  readonly #clock: Pick<Clock, "now" | "after">;
  readonly #options: GslbsWithGraceOptions;
  readonly #records = new Map<string, GraceRecord>();
  /** The records with a deletion time. `gslb` is absent once the period was ended early. */
  readonly #deleted = new Map<string, { gslb: Gslb | undefined; readonly cancel: () => void }>();
  readonly #lastValidStrategies = new Map<string, GslbStrategy>();

  constructor(clock: Pick<Clock, "now" | "after">, options: GslbsWithGraceOptions) {
    super();
    this.#clock = clock;
    this.#options = options;
    const { lister } = options.existing;
    const keptKeys = (): readonly string[] =>
      [...this.#deleted].flatMap(([key, { gslb }]) => (gslb && lister.get(key) === undefined ? key : []));
    this.lister = {
      get: (key) => this.#kept(key) ?? lister.get(key),
      list: (namespace) => [
        ...lister.list(namespace).map((gslb) => this.#kept(objectKey(gslb.metadata)) ?? gslb),
        ...keptKeys()
          .flatMap((key) => this.#kept(key) ?? [])
          .filter(({ metadata }) => namespace === undefined || metadata.namespace === namespace),
      ],
      *keys() {
        yield* lister.keys();
        yield* keptKeys();
      },
      get size() {
        return lister.size + keptKeys().length;
      },
    };
    const observe = (gslb: Gslb): void => this.#observe(gslb);
    options.existing.addHandler({
      onAdd: observe,
      onUpdate: (_old, gslb) => observe(gslb),
      onDelete: observe,
    });
    options.signal.addEventListener("abort", () => this.#deleted.forEach(({ cancel }) => cancel()));
  }

  get isLegacyUnknown(): boolean {
    return this.#options.existing.isLegacyUnknown;
  }

  /** By `namespace/name`. */
  get records(): ReadonlyMap<string, GraceRecord> {
    return this.#records;
  }

  addHandler(handler: InformerHandler<Gslb>): void {
    this.#options.existing.addHandler(handler);
  }

  /** Keeps a deleted Gslb's status, for which the API server has no place. */
  setStatus(key: string, status: GslbStatus): void {
    const deleted = this.#deleted.get(key);
    if (deleted?.gslb === undefined) return;
    const before = this.servedHostCount(key);
    deleted.gslb = { ...deleted.gslb, status };
    if (this.servedHostCount(key) !== before) this.emit("hostCount", key);
  }

  /** Sets what a Gslb's record holds instead of an invalid strategy. */
  setLastValidStrategy(key: string, strategy: GslbStrategy | undefined): void {
    if (strategy === undefined) return void this.#lastValidStrategies.delete(key);
    this.#lastValidStrategies.set(key, strategy);
    const record = this.#records.get(key);
    if (record !== undefined) this.#set(key, withValidStrategy(record, strategy));
  }

  /** How many hosts a deleted Gslb still serves. `undefined` outside its grace period. */
  servedHostCount(key: string): number | undefined {
    const gslb = this.#deleted.get(key)?.gslb;
    return gslb && (gslb.status?.servers?.length ?? 0);
  }

  /** Ends the grace period of a deleted Gslb, and forgets its record. */
  dropDeleted(key: string): void {
    if (this.#deleted.has(key)) this.#set(key, undefined);
  }

  /**
   * Applies a stored record. The earliest deletion time wins, so that all replicas end the period together.
   *
   * @param isStartup whether a Gslb that is missing was deleted unnoticed. Later, it may only be missing from the cache.
   */
  adopt(stored: GraceRecord, isStartup: boolean): void {
    const key = objectKey(stored);
    // `#exists` comes last, because it may have to decode the Gslb.
    if ((stored.deletedAt === undefined && !isStartup) || this.#exists(key)) return;
    const own = this.#records.get(key) ?? stored;
    if (own.uid !== stored.uid) return;
    const deletedAt = Math.min(own.deletedAt ?? Infinity, stored.deletedAt ?? Infinity, this.#clock.now());
    this.#set(key, { ...own, deletedAt, ...(stored.isEnded === true && { isEnded: true }) });
  }

  #observe(gslb: Gslb): void {
    const key = objectKey(gslb.metadata);
    const record = graceRecordOf(gslb, this.#options.defaultSeconds);
    const before = this.#records.get(key);
    if (record === undefined && before === undefined) return;
    const { deletedAt, isEnded } = before?.uid === record?.uid && !this.#exists(key) ? (before ?? {}) : {};
    this.#set(
      key,
      record && {
        ...withValidStrategy(record, this.#lastValidStrategies.get(key)),
        ...omitUndefined({ deletedAt, isEnded }),
      },
    );
    this.#kept(key);
  }

  /** A terminating Gslb counts as deleted once its DNSEndpoint is garbage collected. */
  #exists(key: string): boolean {
    const gslb = this.#options.existing.lister.get(key);
    return (
      gslb !== undefined && (gslb.metadata.deletionTimestamp === undefined || this.#options.hasEndpoint(key))
    );
  }

  /** Starts the period on the first read, because the cache changes before the handlers run, and the host must not vanish meanwhile. */
  #kept(key: string): Gslb | undefined {
    const record = this.#records.get(key);
    if (record === undefined || this.#exists(key)) return undefined;
    if (record.deletedAt === undefined) {
      const requestedAt = Date.parse(
        this.#options.existing.lister.get(key)?.metadata.deletionTimestamp ?? "",
      );
      this.#set(key, { ...record, deletedAt: Math.min(requestedAt || Infinity, this.#clock.now()) });
    }
    return this.#deleted.get(key)?.gslb;
  }

  #set(key: string, given: GraceRecord | undefined): void {
    const remainingMs = given === undefined ? 0 : graceEnd(given) - this.#clock.now();
    const record = remainingMs > 0 ? given : undefined;
    if (deepEqual(record, this.#records.get(key))) return;
    this.#deleted.get(key)?.cancel();
    const wasDeleted = this.#deleted.delete(key);
    if (record === undefined) this.#records.delete(key);
    else this.#records.set(key, record);
    if (record?.deletedAt !== undefined && !this.#options.signal.aborted)
      this.#deleted.set(key, {
        gslb: record.isEnded === true ? undefined : deletedGslb({ ...record, deletedAt: record.deletedAt }),
        cancel: this.#clock.after(remainingMs, () => this.#set(key, undefined)),
      });
    this.emit("record", key);
    if (wasDeleted || this.#deleted.has(key)) this.emit("change", key);
  }
}
