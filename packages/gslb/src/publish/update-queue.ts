import { namespaceOf } from "../tasks/namespace-of.ts";

export interface QueuedKey {
  readonly key: string;
  /** The namespace that the key is charged to. */
  readonly namespace: string;
}

/** Object keys, taken round robin by namespace, and oldest first within a namespace. */
export class UpdateQueue {
  readonly #byNamespace = new Map<string, Set<string>>();

  get isEmpty(): boolean {
    return this.#byNamespace.size === 0;
  }

  /** A key can be queued for several namespaces. */
  add(key: string, namespace: string = namespaceOf(key)): void {
    this.#byNamespace.set(namespace, (this.#byNamespace.get(namespace) ?? new Set<string>()).add(key));
  }

  take(): QueuedKey | undefined {
    for (const [namespace, keys] of this.#byNamespace)
      for (const key of keys) {
        keys.delete(key);
        this.#byNamespace.delete(namespace);
        if (keys.size > 0) this.#byNamespace.set(namespace, keys);
        return { key, namespace };
      }
    return undefined;
  }
}
