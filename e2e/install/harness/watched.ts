import { setTimeout as sleep } from "node:timers/promises";
import type { KubeClient } from "@meridian/controller";
import type { KubeObject, ResourceType } from "@meridian/kube";

/** The objects of one type. Unlike an informer, it remembers deleted objects and reconnects without a backoff. */
export class Watched<T extends KubeObject> implements AsyncDisposable {
  readonly #lastStates = new Map<string, T>();
  readonly #existing = new Set<string>();
  readonly #closed = new AbortController();
  readonly #done: Promise<void>;

  constructor(client: KubeClient, type: ResourceType<T>) {
    this.#done = (async () => {
      while (!this.#closed.signal.aborted) await this.#follow(client, type).catch(() => sleep(250));
    })();
  }

  /** In the order first seen, which a relist does not change. While the API server is down, the objects that it last reported. */
  get current(): T[] {
    return this.history.filter(({ metadata }) => this.#existing.has(metadata.uid!));
  }

  /** The last state of every object that ever existed. */
  get history(): T[] {
    return [...this.#lastStates.values()];
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#closed.abort();
    await this.#done;
  }

  async #follow(client: KubeClient, type: ResourceType<T>): Promise<void> {
    const { signal } = this.#closed;
    const { items, metadata } = await client.list(type, { signal });
    this.#existing.clear();
    for (const object of items) this.#record(object, true);
    for await (const event of await client.watch(type, {
      resourceVersion: metadata.resourceVersion!,
      signal,
    }))
      if (event.type === "ADDED" || event.type === "MODIFIED" || event.type === "DELETED")
        this.#record(event.object, event.type !== "DELETED");
  }

  #record(object: T, exists: boolean): void {
    const uid = object.metadata.uid!;
    this.#lastStates.set(uid, object);
    if (exists) this.#existing.add(uid);
    else this.#existing.delete(uid);
  }
}
