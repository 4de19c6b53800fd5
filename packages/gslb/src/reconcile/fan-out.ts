import type { Clock } from "@meridian/runtime";
import { getOrInsert } from "@meridian/runtime/internal";
import type { Readers } from "./reference-index.ts";

/** A group of at most this many Gslbs is enqueued at once, because the index can replace such a set at any time. */
const smallGroupMax = 16;
/** After a namespace's change has enqueued more Gslbs than this, its next change to a large group is throttled. */
const unthrottledGslbs = 200;
/** Much less than a reconcile takes, so most of those Gslbs are still queued when the throttle ends. */
const throttleMsPerGslb = 0.1;

/**
 * Enqueues the Gslbs that read changed objects. A large group is enqueued once for all events that are delivered together.
 * Otherwise each event would take milliseconds, and other namespaces' events would wait behind a growing backlog.
 */
export class FanOut {
  readonly #clock: Pick<Clock, "after"> | undefined;
  readonly #enqueue: (key: string, namespace: string) => void;
  /** By the namespace of the changed objects. A namespace has an entry while its flush is scheduled. */
  readonly #pending = new Map<string, Set<ReadonlySet<string>>>();

  /** @param clock without it, no change is throttled */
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
      if (!this.#pending.has(namespace)) queueMicrotask(() => this.#flush(namespace));
      getOrInsert(this.#pending, namespace, () => new Set<ReadonlySet<string>>()).add(group);
    }
  }

  #flush(namespace: string): void {
    const groups = this.#pending.get(namespace)!;
    this.#pending.delete(namespace);
    const count = this.#enqueueOnce([...groups], namespace);
    if (this.#clock === undefined || count <= unthrottledGslbs || this.#pending.has(namespace)) return;
    this.#pending.set(namespace, new Set());
    this.#clock.after(count * throttleMsPerGslb, () => this.#flush(namespace));
  }

  /** @returns the number of Gslbs */
  #enqueueOnce(readers: Readers, namespace: string): number {
    const keys = new Set<string>();
    for (const group of readers) for (const key of group) keys.add(key);
    for (const key of keys) this.#enqueue(key, namespace);
    return keys.size;
  }
}
