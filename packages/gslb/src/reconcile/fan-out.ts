import type { Clock } from "@meridian/runtime";
import type { Readers } from "./reference-index.ts";

/** A group of at most this many Gslbs is enqueued at once, because the index can replace such a set at any time. */
const smallGroupMax = 16;
const unthrottledGroupMax = 200;
/** Much less than a reconcile takes, so most of the group is still queued when its throttle ends. */
const throttleMsPerGslb = 0.1;

/**
 * Enqueues the Gslbs that read changed objects. A large group is enqueued once for all events that are delivered together.
 * Otherwise each event would take milliseconds, and other namespaces' events would wait behind a growing backlog.
 */
export class FanOut {
  readonly #enqueue: (key: string, namespace: string) => void;
  /** By the namespace of the changed objects. */
  readonly #pending = new Map<string, Set<ReadonlySet<string>>>();
  /** By group and then by namespace: whether that namespace has made another change since the group was enqueued. */
  readonly #throttled = new WeakMap<ReadonlySet<string>, Map<string, boolean>>();
  readonly #clock: Pick<Clock, "after"> | undefined;

  /** @param clock with it, a namespace's repeated changes to a very large group are throttled */
  constructor(enqueue: (key: string, namespace: string) => void, clock?: Pick<Clock, "after">) {
    this.#clock = clock;
    this.#enqueue = enqueue;
  }

  /** @param namespace that of the changed object */
  add(readers: Readers, namespace: string): void {
    this.#enqueueOnce(
      readers.filter(({ size }) => size <= smallGroupMax),
      namespace,
    );
    for (const group of readers) {
      if (group.size <= smallGroupMax) continue;
      if (this.#pending.size === 0) queueMicrotask(() => this.#flush());
      this.#pending.getOrInsertComputed(namespace, () => new Set<ReadonlySet<string>>()).add(group);
    }
  }

  #flush(): void {
    const pending = [...this.#pending];
    this.#pending.clear();
    for (const [namespace, groups] of pending)
      this.#enqueueOnce(
        [...groups].filter((group) => this.#passesThrottle(group, namespace)),
        namespace,
      );
  }

  /** If it returns false, the group is enqueued when the throttle ends. */
  #passesThrottle(group: ReadonlySet<string>, namespace: string): boolean {
    if (this.#clock === undefined || group.size <= unthrottledGroupMax) return true;
    const throttled = this.#throttled.get(group) ?? new Map<string, boolean>();
    const isThrottled = throttled.has(namespace);
    this.#throttled.set(group, throttled.set(namespace, isThrottled));
    if (isThrottled) return false;
    this.#clock.after(group.size * throttleMsPerGslb, () => {
      if (throttled.get(namespace) === true) this.add([group], namespace);
      throttled.delete(namespace);
    });
    return true;
  }

  #enqueueOnce(readers: Readers, namespace: string): void {
    const keys = new Set<string>();
    for (const group of readers) for (const key of group) keys.add(key);
    for (const key of keys) this.#enqueue(key, namespace);
  }
}
