import { deepEqual, parseObjectKey } from "@meridian/kube";
import { peerViewBytes } from "../../resources/record-cost.ts";
import {
  excessBytes,
  type CacheDemand,
  type CacheLimits,
  type NamespaceDemand,
  type ReferenceKey,
  type UsedKeys,
} from "./allocate-cache.ts";

interface Account {
  readonly demands: Set<CacheDemand>;
  readonly gslbs: Set<CacheDemand>;
  bytes: number;
  creditBytes: number;
  staticBytes: number;
}

/** Running totals of the cache demands by namespace, so that a change that fits the budget takes constant time. */
export class CacheAccounts {
  /** All credits are reduced in proportion if their sum exceeds this. */
  readonly #creditBytesMax: number;
  readonly #limits: CacheLimits;
  readonly #accounts = new Map<string, Account>();
  #bytes = 0;
  #excessBytes = 0;
  #creditBytes = 0;
  #heldBytes = 0;
  #heldHosts = 0;
  #staticBytes = 0;
  #haveUsedKeysChanged = true;

  constructor(limits: CacheLimits) {
    this.#limits = limits;
    // A credit comes from a stored status, which may be forged or date from a higher memory limit.
    this.#creditBytesMax = limits.totalBytes;
  }

  /** An upper bound of the demand that no credit covers. It is exact unless the credits are reduced. */
  get excessBytes(): number {
    return this.#excessBytes + Math.max(0, this.#creditBytes - this.#creditBytesMax);
  }

  /** The rest of the demand, which credits cover. */
  get coveredBytes(): number {
    return Math.max(0, this.#bytes - this.excessBytes);
  }

  /** What the hosts of served Gslbs take of the total budget. It includes omitted Gslbs, so that omitting one makes no room. */
  heldBytes(peerCount: number): number {
    return this.#heldBytes + this.#heldHosts * peerCount * peerViewBytes;
  }

  /** What static records need of the total budget, within the limits per object and namespace. It includes omitted DNSEndpoints. */
  get staticBytes(): number {
    return this.#staticBytes;
  }

  /** Adds, replaces or removes the demand of one object. */
  update(before: CacheDemand | undefined, after: CacheDemand | undefined): void {
    if (before !== undefined) this.#count(before, -1);
    if (after !== undefined) this.#count(after, 1);
    this.#haveUsedKeysChanged ||=
      !deepEqual(before?.served?.uses, after?.served?.uses) ||
      !deepEqual(before?.served?.borrows, after?.served?.borrows);
  }

  namespaces(): ReadonlyMap<string, NamespaceDemand> {
    const factor = Math.min(1, this.#creditBytesMax / this.#creditBytes);
    return new Map(
      Array.from(this.#accounts, ([namespace, account]) => [
        namespace,
        { ...account, creditBytes: Math.floor(factor * account.creditBytes) },
      ]),
    );
  }

  /**
   * Collecting the keys of a full budget blocks failovers for tens of milliseconds, and most changes leave them the same.
   *
   * @param last the result of the previous call, if the caller still has it. Keeping it here would take memory while all objects fit.
   */
  usedKeys(last?: UsedKeys): UsedKeys {
    if (last !== undefined && !this.#haveUsedKeysChanged) return { used: last.used, borrowed: last.borrowed };
    this.#haveUsedKeysChanged = false;
    const [used, borrowed] = [new Set<ReferenceKey>(), new Set<ReferenceKey>()];
    for (const { gslbs } of this.#accounts.values())
      for (const { served } of gslbs) {
        for (const key of served?.uses ?? []) used.add(key);
        for (const key of served?.borrows ?? []) borrowed.add(key);
      }
    return { used, borrowed };
  }

  #count(demand: CacheDemand, sign: 1 | -1): void {
    const { namespace = "" } = parseObjectKey(demand.key);
    const account = this.#accounts.get(namespace) ?? {
      demands: new Set(),
      gslbs: new Set(),
      bytes: 0,
      creditBytes: 0,
      staticBytes: 0,
    };
    const creditBytes = sign * (demand.served?.creditBytes ?? 0);
    this.#excessBytes -= excessBytes(account);
    account.bytes += sign * demand.bytes;
    this.#bytes += sign * demand.bytes;
    account.creditBytes += creditBytes;
    this.#excessBytes += excessBytes(account);
    this.#creditBytes += creditBytes;
    this.#heldBytes += sign * (demand.served?.heldBytes ?? 0);
    this.#heldHosts += sign * (demand.served?.heldHosts ?? 0);
    const { objectBytes = Infinity, namespaceBytes = Infinity } = this.#limits;
    this.#staticBytes -= Math.min(account.staticBytes, namespaceBytes);
    account.staticBytes += sign * Math.min(demand.staticBytes ?? 0, objectBytes);
    this.#staticBytes += Math.min(account.staticBytes, namespaceBytes);
    for (const set of demand.kind === "Gslb" ? [account.demands, account.gslbs] : [account.demands])
      if (sign > 0) set.add(demand);
      else set.delete(demand);
    if (account.demands.size > 0) this.#accounts.set(namespace, account);
    else this.#accounts.delete(namespace);
  }
}
