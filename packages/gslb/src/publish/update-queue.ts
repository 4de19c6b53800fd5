import { parseObjectKey } from "@meridian/kube";

/** Object keys, taken round robin by namespace, and oldest first within a namespace. */
export class UpdateQueue {
  readonly #byNamespace = new Map<string, Set<string>>();

  get isEmpty(): boolean {
    return this.#byNamespace.size === 0;
  }

  /** @param namespace the one that the key is charged to. A key can be queued for several. */
  add(key: string, namespace: string = parseObjectKey(key).namespace ?? ""): void {
    this.#byNamespace.set(namespace, (this.#byNamespace.get(namespace) ?? new Set<string>()).add(key));
  }

  take(): string | undefined {
    for (const [namespace, keys] of this.#byNamespace)
      for (const key of keys) {
        keys.delete(key);
        this.#byNamespace.delete(namespace);
        if (keys.size > 0) this.#byNamespace.set(namespace, keys);
        return key;
      }
    return undefined;
  }
}
