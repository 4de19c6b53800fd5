import { objectKey, type KubeObject } from "@meridian/kube";
import { unslicedHostsMax, type Steps } from "../tasks/steps.ts";
import { counted } from "../text/phrases.ts";
import { shortText } from "../text/short-text.ts";

/*
 * Objects multiply each other: 5,000 hosts that share 5,000 paths fit into one Ingress, and make 25 million backends. So the
 * work on a reference is counted before it is done. The unit is about one comparison. Unlike
 * time, the count is the same in every replica.
 */

/** The cost of keeping a backend or a rule for a host, and of looking up an object. */
export const itemCost = 40;
/** A reference that costs more is resolved and planned in slices. */
const unslicedCostMax = 25_000;
/** Limits the delay for other Gslbs, because a step cannot be interrupted. */
const stepCostMax = 200_000;
/** Limits the memory of partial results, which the budget has not admitted yet. */
const totalCostMax = 5_000_000;
const nameLengthMax = 1_000;
/** No Gslb serves more. Very short hosts cost few operations, but each takes memory before the budget is checked. */
const hostsMax = 50_000;

/** Searching an object that is decoded already takes at most this share of the time for decoding it. */
const searchShare = 1 / 16;
/** The costs of large objects, for as long as they stay decoded. Thousands of Gslbs can share one, such as a Gateway. */
const largeObjectCosts = new WeakMap<object, number>();
const largeObjectCostMin = 1_000;

export const hostsAndBackends = "combinations of hosts, rules and backends";

/** The message completes a sentence whose subject is the referenced object. */
export class TooComplexError extends Error {}

/** Counts the work for one Gslb's reference. Only the work inside `inSteps` and `inOneStep` is counted. */
export class ResolutionCost {
  readonly #byCause = new Map<string, number>();
  #total = 0;
  /** The part of the total that another reference has done. It differs between replicas, so it affects only `isHigh`. */
  #reused = 0;
  #stepStart: number | undefined;
  #hasManyHosts = false;

  /** Whether the work takes too long to be done at once, however few hosts there are. */
  get isHigh(): boolean {
    return this.#total - this.#reused > unslicedCostMax;
  }

  get total(): number {
    return this.#total;
  }

  get isCounting(): boolean {
    return this.#stepStart !== undefined;
  }

  /**
   * @param what completes "has too many"
   * @throws TooComplexError
   */
  spend(cost: number, what: string): void {
    if (this.#stepStart === undefined) return;
    this.#total += cost;
    this.#byCause.set(what, (this.#byCause.get(what) ?? 0) + cost);
    if (this.#total - this.#stepStart > stepCostMax) throw overLimit(what, stepCostMax, "in one step");
    if (this.#total <= totalCostMax) return;
    const [largest] = [...this.#byCause].reduce((a, b) => (b[1] > a[1] ? b : a));
    throw overLimit(largest, totalCostMax, "in total");
  }

  /**
   * Counts the decoding of an object, or the lookup of a missing one.
   *
   * @throws TooComplexError
   */
  spendOnObject(object: KubeObject | undefined): void {
    if (!this.isCounting) return;
    if (object === undefined) return this.spend(decodingCost(object), "references to missing objects");
    const known = largeObjectCosts.get(object);
    const cost = known ?? decodingCost(object);
    if (known !== undefined) this.#reused += (1 - searchShare) * cost;
    else if (cost >= largeObjectCostMin) largeObjectCosts.set(object, cost);
    this.spend(
      cost,
      cost > stepCostMax / 4
        ? `fields in ${object.kind} ${objectKey(object.metadata)}, which it uses`
        : `fields in the ${object.kind} objects that it uses`,
    );
  }

  /** @throws TooComplexError for a name that no object can have, because every Gslb would keep a copy of it */
  checkName(name: string): void {
    if (this.isCounting && name.length > nameLengthMax)
      throw new TooComplexError(
        `contains a name with over ${counted(nameLengthMax, "character")} (${JSON.stringify(shortText(name, 60))})`,
      );
  }

  /** @throws TooComplexError */
  checkHostCount(count: number): void {
    if (this.isCounting && count > hostsMax)
      throw new TooComplexError(`has over ${counted(hostsMax, "host")}`);
  }

  setHostCount(count: number): void {
    this.#hasManyHosts = count > unslicedHostsMax;
  }

  /** Runs steps, and yields between them only once the reference has turned out to be large. */
  *inSteps<T>(steps: Steps<T>): Steps<T> {
    for (;;) {
      const step = this.#counted(() => steps.next());
      if (step.done === true) return step.value;
      if (this.#hasManyHosts || this.isHigh) yield;
    }
  }

  /** Returns the result of `work`, or that of `otherwise` if it exceeds the limit for one step. */
  inOneStep<T>(work: () => T, otherwise: (error: TooComplexError) => T): T {
    // A reference that has exceeded the total limit must still follow its addresses.
    const [total, reused] = [this.#total, this.#reused];
    this.#total = 0;
    try {
      return this.#counted(work);
    } catch (error) {
      if (error instanceof TooComplexError) return otherwise(error);
      throw error;
    } finally {
      [this.#total, this.#reused] = [total, reused];
    }
  }

  #counted<T>(work: () => T): T {
    this.#stepStart = this.#total;
    try {
      return work();
    } finally {
      this.#stepStart = undefined;
    }
  }
}

function overLimit(what: string, limit: number, scope: string): TooComplexError {
  return new TooComplexError(`has too many ${what} (over ${counted(limit, "operation")} ${scope})`);
}

export function textCost({ length }: string): number {
  return 1 + (length >> 5);
}

/** The cost of reading all of a JSON value. Iterative, because objects can be nested 10,000 levels deep. */
export function valueCost(value: unknown): number {
  let cost = 0;
  for (const open = [value]; open.length > 0;) {
    const next = open.pop();
    cost += typeof next === "string" ? textCost(next) : 1;
    if (typeof next === "object" && next !== null) for (const part of Object.values(next)) open.push(part);
  }
  return cost;
}

export function decodingCost(object: object | undefined): number {
  return itemCost + 4 * valueCost(object);
}
