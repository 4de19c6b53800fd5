import { namespaceOf } from "../tasks/namespace-of.ts";

export interface QueuedKey {
  readonly key: string;
  readonly flow: string;
}

/** A fair queue of object keys: round robin by flow, and oldest first within a flow. The default flow is the namespace. */
export class UpdateQueue {
  readonly #byFlow = new Map<string, Set<string>>();

  get isEmpty(): boolean {
    return this.#byFlow.size === 0;
  }

  sizeOf(flow: string): number {
    return this.#byFlow.get(flow)?.size ?? 0;
  }

  /** A key can be queued for several flows. */
  add(key: string, flow: string = namespaceOf(key)): void {
    this.#byFlow.set(flow, (this.#byFlow.get(flow) ?? new Set<string>()).add(key));
  }

  delete(key: string, flow: string): void {
    const keys = this.#byFlow.get(flow);
    if (keys?.delete(key) === true && keys.size === 0) this.#byFlow.delete(flow);
  }

  hasFlowSmallerThan(size: number): boolean {
    for (const keys of this.#byFlow.values()) if (keys.size < size) return true;
    return false;
  }

  take(): QueuedKey | undefined {
    for (const [flow, keys] of this.#byFlow)
      for (const key of keys) {
        keys.delete(key);
        this.#byFlow.delete(flow);
        if (keys.size > 0) this.#byFlow.set(flow, keys);
        return { key, flow };
      }
    return undefined;
  }
}
