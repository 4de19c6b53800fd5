import { deepEqual } from "@meridian/kube";
import type { Clock } from "@meridian/runtime";
import { KeyTimers } from "../../tasks/key-timers.ts";
import { namespaceOf } from "../../tasks/namespace-of.ts";
import type { CacheDemand, ServedGslb } from "./allocate-cache.ts";
import { withPlannedHosts } from "./cache-cost.ts";

/**
 * If no Gslb of a namespace is planned or stored with its first hosts for this long, only stored statuses count again. Otherwise
 * a replica would keep serving a Gslb that the leader has omitted.
 */
const stallMs = 300_000;

/**
 * The Gslbs that are answered although their stored status lists no hosts yet. They count as served, because after a bulk
 * change their statuses take minutes, during which other objects would displace them or wait for their room.
 */
export class PlannedHosts {
  /** By namespace and key. */
  readonly #served = new Map<string, Map<string, ServedGslb>>();
  /** Another plan does not make these count again. */
  readonly #expired = new Set<string>();
  readonly #timers: KeyTimers;

  constructor(clock: Pick<Clock, "after">, onExpired: (key: string) => void) {
    this.#timers = new KeyTimers(clock, (namespace) => {
      const keys = [...(this.#served.get(namespace)?.keys() ?? [])];
      this.#served.delete(namespace);
      for (const key of keys) {
        this.#expired.add(key);
        onExpired(key);
      }
    });
  }

  /**
   * @param served `undefined` if the plan has no hosts
   * @returns whether the result of `addTo` changes
   */
  set(key: string, served: ServedGslb | undefined): boolean {
    if (served === undefined) return this.delete(key);
    if (this.#expired.has(key)) return false;
    const inNamespace = this.#served.getOrInsertComputed(
      namespaceOf(key),
      () => new Map<string, ServedGslb>(),
    );
    if (deepEqual(inNamespace.get(key), served)) return false;
    if (!inNamespace.has(key)) this.#timers.set(namespaceOf(key), stallMs);
    inNamespace.set(key, served);
    return true;
  }

  /** @returns whether its planned hosts counted */
  delete(key: string): boolean {
    this.#expired.delete(key);
    const namespace = namespaceOf(key);
    const inNamespace = this.#served.get(namespace);
    if (inNamespace?.delete(key) !== true) return false;
    if (inNamespace.size === 0) this.#served.delete(namespace);
    this.#timers.set(namespace, inNamespace.size === 0 ? undefined : stallMs);
    return true;
  }

  /** Adds the planned hosts to the demand of a stored object. */
  addTo(stored: CacheDemand): CacheDemand {
    if (stored.served !== undefined) this.delete(stored.key);
    const served = this.#served.get(namespaceOf(stored.key))?.get(stored.key);
    return served === undefined ? stored : withPlannedHosts(stored, served);
  }

  stop(): void {
    this.#timers.stop();
  }
}
