/** The cost limit for one evaluation of a rule. */
const ruleCostMax: number = 1_000_000;

/** The cost budget for all rules of one object. */
const objectCostMax: number = 3_000_000;

/** A rule exceeded its cost limit, or the object's cost budget ran out. */
export class CostError extends Error {
  override readonly name = "CostError";
}

/**
 * Tracks the cost of CEL evaluation and enforces the limits. Rules are rewritten to charge for each operation before it
 * runs: a list's length before iteration, a string's size before comparison. Cost measures work rather than time, so
 * the outcome is deterministic.
 */
export class CostMeter {
  #objectLeft: number = objectCostMax;
  #ruleLeft: number = ruleCostMax;
  readonly #sizes = new WeakMap<object, number>();

  startObject(): void {
    this.#objectLeft = objectCostMax;
  }

  startRule(): void {
    this.#ruleLeft = ruleCostMax;
    this.charge(1);
  }

  /** @throws CostError if either limit is exceeded, and on every later charge. */
  charge(steps: number): void {
    if (this.#objectLeft < 0) throw objectCostError;
    if (this.#ruleLeft < 0) throw ruleCostError;
    this.#ruleLeft -= steps;
    // One charge can far exceed the rule's limit. That work never runs, so cap what the object pays.
    this.#objectLeft -= Math.min(steps, ruleCostMax);
    if (this.#objectLeft < 0) throw objectCostError;
    if (this.#ruleLeft < 0) throw ruleCostError;
  }

  get objectExhausted(): boolean {
    return this.#objectLeft < 0;
  }

  /** Caches the total number of values nested in a container. */
  setSize(container: object, values: number): void {
    this.#sizes.set(container, values);
  }

  /** Charges for reading a whole value once. As in kube-apiserver, a string costs 0.1 per character. */
  chargeFor(value: unknown): void {
    if (typeof value === "string") this.charge(Math.ceil(value.length / 10));
    else if (value instanceof Uint8Array) this.charge(Math.ceil(value.length / 10));
    else if (typeof value === "object" && value !== null) this.charge(this.sizeOf(value));
    else this.charge(1);
  }

  sizeOf(container: object): number {
    const known = this.#sizes.get(container);
    if (known !== undefined) return known;
    const parts = Array.isArray(container) ? container : container instanceof Map ? container.values() : [];
    let size = 1;
    for (const part of parts as Iterable<unknown>) {
      size += typeof part === "object" && part !== null ? this.sizeOf(part) : 1 + textCost(part);
    }
    this.#sizes.set(container, size);
    return size;
  }
}

/** The amount that a string adds to its container's size. */
export function textCost(value: unknown): number {
  return typeof value === "string" ? Math.floor(value.length / 10) : 0;
}

// Preallocated: once the budget is exhausted, every remaining loop iteration throws, and capturing stacks is expensive.
const ruleCostError = new CostError("actual cost limit exceeded");
const objectCostError = new CostError("cost budget for the object exceeded");
