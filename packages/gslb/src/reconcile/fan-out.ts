import { getOrInsert } from "@meridian/runtime/internal";
import type { Readers } from "./reference-index.ts";

/** A group of at most this many Gslbs is enqueued at once, because the index can replace such a set at any time. */
const smallGroupMax = 16;

/**
 * Enqueues the Gslbs that read changed objects. A large group is enqueued once for all events that are delivered together.
 * Otherwise each event would take milliseconds, and other namespaces' events would wait behind a growing backlog.
 */
export class FanOut {
  readonly #enqueue: (key: string, namespace: string) => void;
  /** By the namespace of the changed objects. */
  readonly #pending = new Map<string, Set<ReadonlySet<string>>>();

  constructor(enqueue: (key: string, namespace: string) => void) {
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
      getOrInsert(this.#pending, namespace, () => new Set<ReadonlySet<string>>()).add(group);
    }
  }

  #flush(): void {
    const pending = [...this.#pending];
    this.#pending.clear();
    for (const [namespace, groups] of pending) this.#enqueueOnce([...groups], namespace);
  }

  #enqueueOnce(readers: Readers, namespace: string): void {
    const keys = new Set<string>();
    for (const group of readers) for (const key of group) keys.add(key);
    for (const key of keys) this.#enqueue(key, namespace);
  }
}
