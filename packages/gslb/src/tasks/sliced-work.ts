import { Controller } from "@meridian/controller";
import type { Runtime } from "@meridian/runtime";
import { namespaceOf } from "./namespace-of.ts";
import type { Steps } from "./steps.ts";

/** A slice lasts as long as other work ran before it, within these limits, so that a busy event loop cannot starve it. */
const sliceMs = { min: 5, max: 10 };
/** Ends a slice on a virtual clock, which stands still meanwhile. */
export const sliceStepsMax = 200;
/** A namespace whose slices have run for longer waits during garbage collections. Shorter work may be a small failover. */
const foregroundMsMax = 50;

interface Job {
  readonly steps: Steps;
  onEnd?: () => void;
}

/**
 * Runs the work for large objects in slices, and yields to the event loop before each. Namespaces take turns. Within a
 * namespace one object is finished before the next starts, which limits the memory for partial results.
 */
export class SlicedWork {
  readonly #controller: Controller;
  readonly #clock: Runtime["clock"];
  /** By namespace and then by object key, oldest first. */
  readonly #jobs = new Map<string, Map<string, Job>>();
  /** How long each namespace's slices have run since it last had no jobs. */
  readonly #usedMs = new Map<string, number>();

  constructor(runtime: Pick<Runtime, "clock" | "log">, name: string) {
    this.#clock = runtime.clock;
    this.#controller = new Controller(runtime, {
      name,
      reconcile: async (namespace, signal) => {
        const pausedAtMs = runtime.clock.monotonicMs();
        await runtime.clock.sleep(0, signal);
        if (this.#waitsForCollection(namespace)) return;
        const waitedMs = runtime.clock.monotonicMs() - pausedAtMs;
        this.#runSlice(namespace, Math.min(Math.max(sliceMs.min, waitedMs), sliceMs.max));
      },
    });
  }

  run(signal: AbortSignal): Promise<void> {
    return this.#controller.run(signal);
  }

  get isRunning(): boolean {
    return this.#controller.hasSynced;
  }

  /** Queues the work for an object that has none. */
  start(key: string, steps: Steps): void {
    this.#jobs.getOrInsertComputed(namespaceOf(key), () => new Map<string, Job>()).set(key, { steps });
    this.#controller.enqueue(namespaceOf(key));
  }

  /** Replaces an object's work. The first steps run at once, so that small work never waits. */
  replace(key: string, steps: Steps): void {
    this.cancel(key);
    for (let count = 0; count < sliceStepsMax || !this.isRunning; count += 1)
      if (steps.next().done === true) return;
    this.start(key, steps);
  }

  has(key: string): boolean {
    return this.#jobOf(key) !== undefined;
  }

  isBusyWithNamespaceOf(key: string): boolean {
    return this.#jobs.has(namespaceOf(key));
  }

  /** Sets the function to call when an object's work ends in any way. @returns false if it has no work */
  afterwards(key: string, onEnd: () => void): boolean {
    const job = this.#jobOf(key);
    if (job !== undefined) job.onEnd = onEnd;
    return job !== undefined;
  }

  /** Drops an object's remaining steps. @returns false if it has no work */
  cancel(key: string): boolean {
    const job = this.#jobOf(key);
    if (job === undefined) return false;
    const jobs = this.#jobs.get(namespaceOf(key));
    if (jobs?.delete(key) === true && jobs.size === 0) {
      this.#jobs.delete(namespaceOf(key));
      this.#usedMs.delete(namespaceOf(key));
    }
    job.steps.return();
    job.onEnd?.();
    return true;
  }

  #jobOf(key: string): Job | undefined {
    return this.#jobs.size === 0 ? undefined : this.#jobs.get(namespaceOf(key))?.get(key);
  }

  #waitsForCollection(namespace: string): boolean {
    // Jobs without a namespace plan the peer-only hosts of all tenants.
    if (namespace === "" || (this.#usedMs.get(namespace) ?? 0) <= foregroundMsMax) return false;
    const collection = this.#clock.garbageCollection?.();
    void collection?.then(() => this.#controller.enqueue(namespace));
    return collection !== undefined;
  }

  #runSlice(namespace: string, durationMs: number): void {
    const [oldest] = this.#jobs.get(namespace) ?? [];
    if (oldest === undefined) return;
    const [key, { steps }] = oldest;
    const startMs = this.#clock.monotonicMs();
    const isOver = (count: number): boolean => {
      const elapsedMs = this.#clock.monotonicMs() - startMs;
      return elapsedMs === 0 ? count >= sliceStepsMax : elapsedMs >= durationMs;
    };
    // If a step throws, the controller logs the error and retries, which finds the steps done.
    for (let count = 0; !isOver(count); count += 1)
      if (steps.next().done === true) {
        this.cancel(key);
        break;
      }
    const usedMs = (this.#usedMs.get(namespace) ?? 0) + this.#clock.monotonicMs() - startMs;
    if (this.#jobs.has(namespace)) this.#usedMs.set(namespace, usedMs);
    this.#controller.enqueue(namespace);
  }
}
