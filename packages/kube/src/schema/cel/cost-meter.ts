/** The cost limit for one evaluation of an expression. */
const expressionCostMax: number = 1_000_000;

/** An expression exceeded its cost limit, or the budget ran out. */
export class CostError extends Error {
  override readonly name = "CostError";
}

// Preallocated: once a limit is exceeded, every remaining loop iteration throws, and capturing stacks is expensive.
const costError = new CostError("operation cancelled: actual cost limit exceeded");

/** The meter of the expression that is being evaluated. Evaluation is synchronous, so there is only one. */
let running: CostMeter | undefined;

/**
 * Enforces a cost budget across CEL evaluations, and a limit on each. Expressions are rewritten to charge for each
 * operation before it runs. Cost measures work rather than time, so the outcome is deterministic.
 */
export class CostMeter {
  #budgetLeft: number;
  #expressionLeft: number = expressionCostMax;
  /** Values whose preparation has been charged to this budget, such as compiled regular expressions. */
  readonly prepared: Map<string, unknown> = new Map();

  constructor(budget: number) {
    this.#budgetLeft = budget;
  }

  get exhausted(): boolean {
    return this.#budgetLeft < 0;
  }

  /** Evaluates one expression, which may evaluate others. @throws CostError if it exceeds either limit. */
  run(evaluate: () => unknown): unknown {
    const outer = { meter: running, left: this.#expressionLeft };
    // oxlint-disable-next-line typescript/no-this-alias -- the library gives functions no context
    running = this;
    this.#expressionLeft = expressionCostMax;
    try {
      const value = evaluate();
      // `||` and `&&` may have absorbed a CostError.
      this.charge(1);
      return value;
    } finally {
      running = outer.meter;
      this.#expressionLeft = outer.left;
    }
  }

  /** @throws CostError if either limit is exceeded, and on every later charge. */
  charge(steps: number): void {
    if (this.#expressionLeft >= 0) {
      this.#expressionLeft -= steps;
      // One charge can far exceed the expression's limit. That work never runs, so cap what the budget pays.
      this.#budgetLeft -= Math.min(steps, expressionCostMax);
    }
    if (this.#expressionLeft < 0 || this.#budgetLeft < 0) throw costError;
  }
}

/** Charges the expression that is being evaluated. */
export function charge(steps: number): void {
  running?.charge(steps);
}

/** Prepares a value once per budget, and charges for it. */
export function prepareOnce<T>(key: string, cost: number, prepare: () => T): T {
  if (running?.prepared.has(key) === true) return running.prepared.get(key) as T;
  charge(cost);
  const value = prepare();
  running?.prepared.set(key, value);
  return value;
}

/** The cost of reading a string or bytes. As in kube-apiserver, it is 0.1 per character. */
export function textCost(value: unknown): number {
  return typeof value === "string" || value instanceof Uint8Array ? Math.floor(value.length / 10) : 0;
}

const readCosts = new WeakMap<object, number>();

/** The cost of reading a value, including the lists and maps in it. */
export function readCost(value: unknown): number {
  if (!Array.isArray(value) && !(value instanceof Map)) return 1 + textCost(value);
  let cost = readCosts.get(value);
  if (cost === undefined) {
    cost = 1;
    for (const part of value.values()) cost += readCost(part);
    readCosts.set(value, cost);
  }
  return cost;
}
