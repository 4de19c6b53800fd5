import { EventEmitter } from "node:events";
import { deepEqual, objectKey } from "@meridian/kube";
import type { Runtime } from "@meridian/runtime";
import {
  mebibyte,
  mebibytesText,
  memoryLimitFor,
  type BudgetReading,
  type OverBudgetObject,
} from "../config/budget-config.ts";
import { allocate, heldCeiling, sharesOf, type BudgetLimits, type Demand, type Refusal } from "./allocate.ts";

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

/** Changes of other objects' grants are collected for this long. */
const settleMs = 50;

/** Keeps every object's demand, and allocates the budget again when that can make a difference. */
export class BudgetLedger extends EventEmitter<BudgetLedgerEvents> {
  readonly #runtime: Pick<Runtime, "clock" | "log">;
  readonly #limits: BudgetLimits;
  readonly #demands = new Map<string, Demand>();
  readonly #bytesByNamespace = new Map<string, number>();
  readonly #changed = new Map<string, Pick<Demand, "kind" | "namespace" | "name">>();
  #refused: ReadonlyMap<string, RefusedObject> = new Map();
  #bytes = 0;
  #heldBytes = 0;
  #cacheBytes = 0;
  #isOutdated = false;
  #isScheduled = false;

  constructor(runtime: Pick<Runtime, "clock" | "log">, limits: BudgetLimits) {
    super();
    this.#runtime = runtime;
    this.#limits = limits;
  }

  get reading(): BudgetReading {
    let usedBytes = this.#bytes + this.#cacheBytes;
    for (const [id, { grantedBytes }] of this.#refused) {
      const bytes = this.#demands.get(id)?.bytes;
      if (bytes !== undefined) usedBytes -= Math.max(0, bytes - grantedBytes);
    }
    return { limitBytes: this.#limits.totalBytes, usedBytes, refused: [...this.#refused.values()] };
  }

  /** Sets the part of the total that the informer caches take. */
  setCacheBytes(bytes: number): void {
    this.#cacheBytes = bytes;
    if (this.#refused.size > 0 || this.#bytes + bytes > this.#limits.totalBytes) this.#invalidate();
  }

  record(demand: Demand): void {
    const id = idOf(demand.kind, objectKey(demand));
    if (!deepEqual(this.#demands.get(id), demand)) this.#replace(id, demand);
  }

  /** Records an object's demand. @returns why it is not granted in full, if it is not */
  request(demand: Demand): RefusedObject | undefined {
    const id = idOf(demand.kind, objectKey(demand));
    this.record(demand);
    // Served hosts need no allocation, which takes time in proportion to all objects.
    const isHeld =
      demand.bytes === demand.heldBytes && this.#heldBytes <= heldCeiling * this.#limits.totalBytes;
    if (!isHeld || this.#refused.has(id)) this.#allocate();
    this.#changed.delete(id);
    return this.#refused.get(id);
  }

  release(kind: Demand["kind"], key: string): void {
    const id = idOf(kind, key);
    if (this.#demands.has(id)) this.#replace(id, undefined);
  }

  /** 0 for an unknown object. */
  grantedBytes(kind: Demand["kind"], key: string): number {
    const id = idOf(kind, key);
    return this.#refused.get(id)?.grantedBytes ?? this.#demands.get(id)?.bytes ?? 0;
  }

  #replace(id: string, demand: Demand | undefined): void {
    const before = this.#demands.get(id);
    if (before !== undefined) this.#count(before, -1);
    if (demand === undefined) this.#demands.delete(id);
    else this.#count(this.#demands.set(id, demand).get(id)!, 1);
    // The `replacedBytes` of a refused Gslb may have grown, and only a new request updates them.
    if (demand?.kind === "Zone" && demand.heldBytes > (before?.heldBytes ?? 0))
      for (const [other, object] of this.#refused)
        if (object.kind === "Gslb" && object.limit === "total") this.#changed.set(other, object);
    if (this.#refused.size > 0 || (demand !== undefined && !this.#fits(demand))) this.#invalidate();
  }

  #count({ namespace, bytes, heldBytes }: Demand, sign: 1 | -1): void {
    const namespaceBytes = (this.#bytesByNamespace.get(namespace) ?? 0) + sign * bytes;
    if (namespaceBytes === 0) this.#bytesByNamespace.delete(namespace);
    else this.#bytesByNamespace.set(namespace, namespaceBytes);
    this.#bytes += sign * bytes;
    this.#heldBytes += sign * heldBytes;
  }

  #fits(demand: Demand): boolean {
    const { totalBytes, namespaceBytes, objectBytes } = sharesOf(demand, this.#limits);
    const usedBytes = this.#bytesByNamespace.get(demand.namespace) ?? 0;
    return (
      demand.bytes <= objectBytes &&
      usedBytes <= namespaceBytes &&
      this.#bytes + this.#cacheBytes <= totalBytes
    );
  }

  /** Listeners are called later, because they may be in the middle of the change that caused theirs. */
  #invalidate(): void {
    this.#isOutdated = true;
    if (this.#isScheduled) return;
    this.#isScheduled = true;
    this.#runtime.clock.after(settleMs, () => {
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
    const before = this.#refused;
    const refusals = [...allocate([...this.#demands.values()], this.#limits, this.#cacheBytes)];
    this.#refused = new Map(
      refusals.map(([demand, refusal]) => [
        idOf(demand.kind, objectKey(demand)),
        this.#describe(demand, refusal),
      ]),
    );
    for (const [id, object] of new Map([...before, ...this.#refused])) {
      const [old, now] = [before.get(id), this.#refused.get(id)];
      if (!this.#demands.has(id) || deepEqual(old, now)) continue;
      this.#changed.set(id, object);
      if (now === undefined) this.#runtime.log.info("an object fits the memory budget again", { object: id });
      else if (now.limit !== old?.limit)
        this.#runtime.log.warn("an object exceeds the memory budget", { object: id, problem: now.message });
    }
  }

  #describe({ kind, namespace, name, bytes }: Demand, { limit, grantedBytes }: Refusal): RefusedObject {
    const limitText = mebibytesText(this.#limits[limit]);
    const cacheText =
      this.#cacheBytes > 0 ? `, of which informer caches take ${mebibytesText(this.#cacheBytes)}` : "";
    const [label, problem, setting] = (
      {
        objectBytes: ["object", `the limit per object is ${limitText}`, "MERIDIAN_BUDGET_OBJECT_MIB"],
        namespaceBytes: [
          "namespace",
          `namespace ${namespace} would exceed its limit of ${limitText}`,
          "MERIDIAN_BUDGET_NAMESPACE_MIB",
        ],
        totalBytes: [
          "total",
          `all objects would exceed the budget of ${limitText}${cacheText}`,
          "MERIDIAN_BUDGET_MIB",
        ],
      } as const
    )[limit];
    const namespaceBytes = kind === "Zone" ? 0 : this.#bytesByNamespace.get(namespace)!;
    const raised = this.#limits.hasDefaultLimits
      ? `to ${mebibytesText(memoryLimitFor(this.#bytes + this.#cacheBytes, namespaceBytes))}`
      : "or that setting";
    const message =
      `${kind} ${objectKey({ namespace, name })} needs about ${(bytes / mebibyte).toFixed(2)} MiB, and ${problem} (${setting}); ` +
      `remove names or addresses, or raise the operator's memory limit ${raised}`;
    return { kind, namespace, name, limit: label, grantedBytes, message };
  }
}

function idOf(kind: Demand["kind"], key: string): string {
  return `${kind} ${key}`;
}
