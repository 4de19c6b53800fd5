interface Barrier {
  readonly remaining: Set<string>;
  readonly resolve: () => void;
}

/** Waits for given keys of a work queue. Unlike a wait for an empty queue, keys that are added later cannot prolong it. */
export class QueueBarriers {
  readonly #barriers = new Set<Barrier>();

  /** Resolves once each of these queued keys has been taken. */
  async waitFor(keys: readonly string[]): Promise<void> {
    if (keys.length > 0)
      await new Promise<void>((resolve) => this.#barriers.add({ remaining: new Set(keys), resolve }));
  }

  onTaken(key: string): void {
    for (const barrier of this.#barriers) {
      barrier.remaining.delete(key);
      if (barrier.remaining.size > 0) continue;
      this.#barriers.delete(barrier);
      barrier.resolve();
    }
  }
}
