import { EventEmitter } from "node:events";
import { deepEqual, objectKey } from "@meridian/kube";
import type { Runtime } from "@meridian/runtime";
import { mebibyte, mebibytesText, raiseLimitsText } from "../config/budget-config.ts";
import type { BudgetReading, OverBudgetObject, SubLimit } from "../resources/budget-reading.ts";
import {
  allocate,
  byAge,
  dominantBytesOf,
  hasAdditions,
  heldCeiling,
  isStatic,
  sharesOf,
  type BudgetLimits,
  type Demand,
  type Refusal,
} from "./allocate.ts";
import { ByteTotals } from "./byte-totals.ts";
import { Grants } from "./grants.ts";
import type { ServedStatic } from "./served-static.ts";

/** An object that is not served in full. */
export interface RefusedObject extends OverBudgetObject {
  readonly kind: Demand["kind"];
  readonly limit: "total" | "namespace" | "object";
  readonly grantedBytes: number;
}

interface BudgetLedgerEvents {
  /** An object's grant may have changed because of another object. */
  change: [kind: Demand["kind"], key: string];
}

/** Changes of other objects' grants are collected for this long, or longer if many objects make an allocation slow. */
const settleMs = { min: 50, perObject: 0.05 };
/** With this many refused objects, further ones are refused without an allocation each. */
export const manyRefusals = 100;

/** Challenges have their own reserve, so the refusal of other DNSEndpoints implies nothing about them. */
type BlockedKind = Demand["kind"] | "challenge";

/** A refusal, and what its message was made from. */
interface Described {
  readonly object: RefusedObject;
  readonly demand: Demand;
  readonly limit: Refusal["limit"];
  readonly cacheBytes: number;
  readonly remedy: string;
}

/** Keeps every object's demand, and allocates the budget again when that can make a difference. */
export class BudgetLedger extends EventEmitter<BudgetLedgerEvents> {
  readonly #runtime: Pick<Runtime, "clock" | "log">;
  readonly #limits: BudgetLimits;
  readonly #demands = new Map<string, Demand>();
  readonly #demanded = new ByteTotals();
  /** Set only while the last allocation has refusals, and they still hold. */
  #grants: Grants | undefined;
  readonly #changed = new Map<string, Pick<Demand, "kind" | "namespace" | "name">>();
  readonly #refused = new Map<string, Described>();
  /** By namespace and kind, the smallest addition for which the last allocation had no room at all. */
  readonly #blocked = new Map<string, Partial<Record<BlockedKind, Described>>>();
  readonly #held = new ByteTotals();
  readonly #staticDemanded = new ByteTotals();
  #servedStatic: ServedStatic = new Map();
  #cacheBytes = 0;
  #wantedCacheBytes = 0;
  #isOutdated = false;
  #isScheduled = false;

  constructor(runtime: Pick<Runtime, "clock" | "log">, limits: BudgetLimits) {
    super();
    this.#runtime = runtime;
    this.#limits = limits;
  }

  get reading(): BudgetReading {
    let usedBytes = this.#demanded.sum + this.#cacheBytes;
    for (const id of this.#refused.keys()) usedBytes -= this.#refusedBytesOf(id);
    return {
      limitBytes: this.#limits.totalBytes,
      usedBytes,
      refused: Array.from(this.#refused.values(), ({ object }) => object),
    };
  }

  /** The largest namespace and object. Their default limits are so close to the total that its alert covers them. */
  subLimits(): readonly SubLimit[] {
    const { namespaceBytes, objectBytes, explicitLimits = [] } = this.#limits;
    if (explicitLimits.every((limit) => limit === "cacheBytes")) return [];
    const granted = new ByteTotals();
    let namespace = { budget: "namespace", limitBytes: namespaceBytes, name: "", usedBytes: 0 };
    let object = { budget: "object", limitBytes: objectBytes, name: "", usedBytes: 0 };
    for (const [id, demand] of this.#demands) {
      if (demand.kind === "Zone") continue;
      const bytes = this.#grantOf(id);
      granted.add(demand.namespace, bytes);
      if (bytes > object.usedBytes) object = { ...object, name: id, usedBytes: bytes };
      const usedBytes = granted.of(demand.namespace);
      if (usedBytes > namespace.usedBytes) namespace = { ...namespace, name: demand.namespace, usedBytes };
    }
    return objectBytes < namespaceBytes ? [namespace, object] : [namespace];
  }

  /** The part of the total that the informer caches leave. */
  get bytesForRecords(): number {
    return this.#limits.totalBytes - this.#cacheBytes;
  }

  /**
   * Sets the part of the total that the informer caches take.
   *
   * @param wantedBytes what they would take of a larger total
   */
  setCacheBytes(bytes: number, wantedBytes: number = bytes): void {
    this.#wantedCacheBytes = wantedBytes;
    this.#grants = undefined;
    this.#cacheBytes = bytes;
    this.#invalidateIfFull();
  }

  /** Applies the stored value. Every replica uses that one, so that all refuse the same objects. */
  setServedStatic(stored: ServedStatic): void {
    if (deepEqual([...stored], [...this.#servedStatic])) return;
    this.#servedStatic = stored;
    this.#grants = undefined;
    this.#invalidateIfFull();
  }

  /** The value to store. Records that served hosts or the caches have displaced still count, so that they return first. */
  nextServedStatic(): ServedStatic {
    const [byTotal, byShare] = [new ByteTotals(), new ByteTotals()];
    for (const [id, { demand, limit }] of this.#refused)
      if (isStatic(demand))
        (limit === "totalBytes" ? byTotal : byShare).add(demand.namespace, this.#refusedBytesOf(id));
    const next = new Map<string, number>();
    for (const [namespace, demandedBytes] of this.#staticDemanded.byNamespace) {
      const allowedBytes = demandedBytes - byShare.of(namespace);
      const grantedBytes = allowedBytes - byTotal.of(namespace);
      const earlierBytes = Math.min(allowedBytes, this.#servedStatic.get(namespace) ?? 0);
      next.set(namespace, Math.max(grantedBytes, earlierBytes));
    }
    return next;
  }

  record(demand: Demand): void {
    const id = idOf(demand.kind, objectKey(demand));
    if (!deepEqual(this.#demands.get(id), demand)) this.#replace(id, demand);
  }

  /** Records an object's demand. @returns why it is not granted in full, if it is not */
  request(demand: Demand): RefusedObject | undefined {
    const id = idOf(demand.kind, objectKey(demand));
    const hasOnlyHeld = this.grantedBytes(demand.kind, objectKey(demand)) <= demand.heldBytes;
    const before = this.#demands.get(id);
    this.record(demand);
    const blocked = hasOnlyHeld && this.#isOutdated ? this.#impliedRefusal(demand) : undefined;
    if (blocked !== undefined)
      this.#refuse(id, this.#demands.get(id)!, {
        limit: (this.#refused.get(id) ?? blocked).limit,
        grantedBytes: demand.heldBytes,
      });
    else if (this.#refused.has(id) || !this.#displacesNothing(demand)) this.#allocate();
    // The caller applies the grant of a changed demand itself. An unchanged one may only be a lookup of names, so its event stays.
    if (this.#demands.get(id) !== before) this.#changed.delete(id);
    return this.#refused.get(id)?.object;
  }

  /** Whether the demand is sure to keep its `heldBytes`. */
  #isBelowCeiling(demand: Demand): boolean {
    const { totalBytes, namespaceBytes } = this.#limits;
    if (hasAdditions(demand) && this.#held.of(demand.namespace) > heldCeiling * namespaceBytes) return false;
    return this.#held.sum <= heldCeiling * totalBytes;
  }

  /** Such a demand is granted without an allocation, which takes time in proportion to all objects. */
  #displacesNothing(demand: Demand): boolean {
    if (!this.#isBelowCeiling(demand)) return false;
    if (demand.bytes === demand.heldBytes) return true;
    return this.#grants !== undefined && this.#fits(demand, this.#grants.bytes);
  }

  /** A refusal that implies this one: its own, or an older object's. If room has been freed since, the scheduled allocation corrects that. */
  #impliedRefusal(demand: Demand): Described | undefined {
    if (this.#refused.size < manyRefusals || newBytesOf(demand) === 0) return undefined;
    if (demand.heldBytes > 0 && !this.#isBelowCeiling(demand)) return undefined;
    const own = this.#refused.get(idOf(demand.kind, objectKey(demand)));
    if (this.#grants !== undefined && deepEqual(own?.demand, demand)) return own;
    const blocked = this.#blocked.get(demand.namespace)?.[blockedKindOf(demand)];
    if (blocked === undefined || byAge(blocked.demand, demand) >= 0) return undefined;
    const sizeOf = blocked.limit === "objectBytes" ? ({ bytes }: Demand): number => bytes : newBytesOf;
    const freesMore = (demand.replacedBytes ?? 0) > (blocked.demand.replacedBytes ?? 0);
    return sizeOf(demand) < sizeOf(blocked.demand) || freesMore ? undefined : blocked;
  }

  release(kind: Demand["kind"], key: string): void {
    const id = idOf(kind, key);
    if (this.#demands.has(id)) this.#replace(id, undefined);
  }

  /** 0 for an unknown object. */
  grantedBytes(kind: Demand["kind"], key: string): number {
    return this.#grantOf(idOf(kind, key));
  }

  #grantOf(id: string): number {
    // A refusal stays until the next allocation, even if its object has shrunk or was deleted.
    return Math.min(
      this.#demands.get(id)?.bytes ?? 0,
      this.#refused.get(id)?.object.grantedBytes ?? Infinity,
    );
  }

  #refusedBytesOf(id: string): number {
    return (this.#demands.get(id)?.bytes ?? 0) - this.#grantOf(id);
  }

  #replace(id: string, demand: Demand | undefined): void {
    const before = this.#demands.get(id);
    if (before !== undefined) this.#count(before, -1);
    if (demand === undefined) this.#demands.delete(id);
    else this.#count(this.#demands.set(id, demand).get(id)!, 1);
    if (demand === undefined || this.#refused.has(id) || !this.#updateGrants(before, demand))
      this.#grants = undefined;
    // The `replacedBytes` of a refused Gslb may have grown, and only a new request updates them.
    if (demand?.kind === "Zone" && demand.heldBytes > (before?.heldBytes ?? 0))
      for (const [other, { object }] of this.#refused)
        if (object.kind === "Gslb" && object.limit === "total") this.#changed.set(other, object);
    const exceedsOwnLimit = demand !== undefined && !this.#fits(demand, this.#demanded);
    // A challenge can push another namespace's challenge out of the reserve.
    const isChallenge = before?.isChallenge === true || demand?.isChallenge === true;
    if (this.#refused.size > 0 || exceedsOwnLimit || (isChallenge && this.#exceedsAnyLimit()))
      this.#invalidate();
  }

  #exceedsAnyLimit(): boolean {
    const { sum, byNamespace } = this.#demanded;
    return (
      sum > this.bytesForRecords || byNamespace.values().some((bytes) => bytes > this.#limits.namespaceBytes)
    );
  }

  /** @returns whether the refusals of the last allocation still hold */
  #updateGrants(before: Demand | undefined, demand: Demand): boolean {
    if (!this.#grants?.update(before, demand, this.bytesForRecords - this.#held.sum)) return false;
    // Served hosts grow even past a limit, which displaces granted objects and can make room for refused ones.
    return demand.heldBytes <= (before?.bytes ?? 0) || this.#fits(demand, this.#grants.bytes);
  }

  #count(demand: Demand, sign: 1 | -1): void {
    const { namespace, bytes, heldBytes } = demand;
    this.#demanded.add(namespace, sign * bytes);
    this.#held.add(namespace, sign * heldBytes);
    if (isStatic(demand)) this.#staticDemanded.add(namespace, sign * bytes);
  }

  #fits(demand: Demand, used: ByteTotals): boolean {
    const { totalBytes, namespaceBytes, objectBytes } = sharesOf(demand, this.#limits);
    return (
      demand.bytes <= objectBytes &&
      used.of(demand.namespace) <= namespaceBytes &&
      used.sum + this.#cacheBytes <= totalBytes
    );
  }

  #invalidateIfFull(): void {
    if (this.#refused.size > 0 || this.#demanded.sum > this.bytesForRecords) this.#invalidate();
  }

  /** Listeners are called later, because they may be in the middle of the change that caused theirs. */
  #invalidate(): void {
    this.#isOutdated = true;
    if (this.#isScheduled) return;
    this.#isScheduled = true;
    const delayMs = Math.max(settleMs.min, settleMs.perObject * this.#demands.size);
    this.#runtime.clock.after(delayMs, () => {
      this.#isScheduled = false;
      this.#allocate();
      const changed = [...this.#changed.values()];
      this.#changed.clear();
      for (const object of changed) this.emit("change", object.kind, objectKey(object));
    });
  }

  #allocate(): void {
    if (!this.#isOutdated) return;
    this.#isOutdated = false;
    const demands = [...this.#demands.values()];
    const allocation = allocate(demands, this.#limits, {
      cacheBytes: this.#cacheBytes,
      servedStatic: this.#servedStatic,
    });
    const { refusals } = allocation;
    for (const [id, { object }] of this.#refused) {
      const demand = this.#demands.get(id);
      if (demand !== undefined && refusals.has(demand)) continue;
      this.#refused.delete(id);
      if (demand === undefined) continue;
      this.#changed.set(id, object);
      this.#runtime.log.info("an object fits the memory budget again", { object: id });
    }
    this.#blocked.clear();
    const dominantBytes = dominantBytesOf(this.#limits, this.#cacheBytes);
    this.#grants = refusals.size > 0 ? new Grants(demands, allocation, dominantBytes) : undefined;
    for (const [id, demand] of this.#demands) {
      const refusal = refusals.get(demand);
      if (refusal === undefined) continue;
      const described = this.#refuse(id, demand, refusal);
      if (refusal.grantedBytes !== demand.heldBytes) continue;
      const byKind = this.#blocked.getOrInsertComputed(demand.namespace, () => ({}));
      const other = byKind[blockedKindOf(demand)]?.demand;
      if (other === undefined || (newBytesOf(demand) - newBytesOf(other) || byAge(demand, other)) < 0)
        byKind[blockedKindOf(demand)] = described;
    }
  }

  /** Stores a refusal. Most stay the same from one allocation to the next, and are not described again. */
  #refuse(id: string, demand: Demand, refusal: Refusal): Described {
    const { limit, grantedBytes } = refusal;
    const cacheBytes = limit === "totalBytes" ? this.#cacheBytes : 0;
    const remedy = this.#remedy(demand, limit);
    const old = this.#refused.get(id);
    const isSame = old?.demand === demand && old.limit === limit && old.object.grantedBytes === grantedBytes;
    if (isSame && old.cacheBytes === cacheBytes && old.remedy === remedy) return old;
    const object = this.#describe(demand, refusal, remedy);
    const described = { object, demand, limit, cacheBytes, remedy };
    this.#refused.set(id, described);
    if (old?.object.grantedBytes !== grantedBytes || old.object.message !== object.message)
      this.#changed.set(id, object);
    if (limit !== old?.limit)
      this.#runtime.log.warn("an object exceeds the memory budget", { object: id, problem: object.message });
    // The object's status soon lists no hosts. It is then refused like a new one, and its message no longer has this cause.
    if (grantedBytes === 0 && demand.heldBytes > 0 && old?.object.grantedBytes !== 0)
      this.#runtime.log.warn(
        "withdrawing an object's hosts, because the served hosts are over 20% above the memory budget",
        { object: id, remedy },
      );
    return described;
  }

  /** The limits under which this object fits beside all others, including refused ones. */
  #remedy({ kind, namespace, bytes }: Demand, limit: Refusal["limit"]): string {
    const needed = {
      objectBytes: kind === "Zone" ? 0 : bytes,
      namespaceBytes: kind === "Zone" ? 0 : this.#demanded.of(namespace),
      totalBytes: this.#demanded.sum + this.#wantedCacheBytes,
    };
    // An implied refusal can outlast its cause until the next allocation.
    needed[limit] = Math.max(needed[limit], this.#limits[limit] + 1);
    return raiseLimitsText(this.#limits, needed);
  }

  #describe(
    { kind, namespace, name, bytes }: Demand,
    { limit, grantedBytes }: Refusal,
    remedy: string,
  ): RefusedObject {
    const limitText = mebibytesText(this.#limits[limit]);
    const cacheText =
      this.#cacheBytes > 0 ? `, of which informer caches take ${mebibytesText(this.#cacheBytes)}` : "";
    const [label, problem] = (
      {
        objectBytes: ["object", `the limit per object is ${limitText}`],
        namespaceBytes: ["namespace", `namespace ${namespace} would exceed its limit of ${limitText}`],
        totalBytes: ["total", `all objects would exceed the budget of ${limitText}${cacheText}`],
      } as const
    )[limit];
    const message =
      `${kind} ${objectKey({ namespace, name })} needs about ${Math.max(0.01, bytes / mebibyte).toFixed(2)} MiB, and ${problem}; ` +
      `remove names or addresses, or ${remedy}`;
    return { kind, namespace, name, limit: label, grantedBytes, message };
  }
}

function newBytesOf({ bytes, heldBytes }: Demand): number {
  return bytes - heldBytes;
}

function blockedKindOf({ kind, isChallenge = false }: Demand): BlockedKind {
  return isChallenge ? "challenge" : kind;
}

function idOf(kind: Demand["kind"], key: string): string {
  return `${kind} ${key}`;
}
