import type { Clock, Runtime } from "@meridian/runtime";
import { Simulation, type SimLogLine, type SimNode } from "@meridian/runtime/sim";

/** Options for `testRuntime`. */
export interface TestRuntimeOptions {
  /** The seed for all randomness. Default 1. */
  readonly seed?: number;
  /** The initial wall-clock time, in epoch milliseconds. Default 2026-01-01T00:00:00Z. */
  readonly startTimeMs?: number;
}

/** A deterministic runtime whose time advances only when the test advances it. */
export interface TestRuntime {
  readonly runtime: Runtime;
  readonly clock: FakeClock;
  /** All log lines, oldest first. */
  readonly logged: readonly SimLogLine[];
}

/** Creates a test runtime with a fake clock, seeded randomness, a captured log, and an isolated network and disk. */
export function testRuntime(options: TestRuntimeOptions = {}): TestRuntime {
  const logged: SimLogLine[] = [];
  const simulation = new Simulation({
    seed: options.seed ?? 1,
    startTimeMs: options.startTimeMs,
    onLog: (line) => logged.push(line),
  });
  const node = simulation.node({ name: "test", addresses: ["10.0.0.1"] });
  return { runtime: node.runtime, clock: new FakeClock(simulation, node), logged };
}

/** A clock that advances only on request, jumping from timer to timer without real waiting. */
export class FakeClock implements Clock {
  readonly #simulation: Simulation;
  readonly #node: SimNode;
  #failure: Error | undefined;

  constructor(simulation: Simulation, node: SimNode) {
    this.#simulation = simulation;
    this.#node = node;
    simulation.onStep(() => {
      if (this.#failure !== undefined) throw this.#failure;
    });
  }

  now(): number {
    return this.#node.runtime.clock.now();
  }

  monotonicMs(): number {
    return this.#node.runtime.clock.monotonicMs();
  }

  sleep(ms: number, signal?: AbortSignal): Promise<void> {
    return this.#node.runtime.clock.sleep(ms, signal);
  }

  after(ms: number, callback: () => void): () => void {
    return this.#node.runtime.clock.after(ms, callback);
  }

  /** The number of pending timers. Assert that it is 0 after shutdown to detect leaks. */
  get pendingTimers(): number {
    return this.#simulation.pendingTimers;
  }

  /** Advances time by `ms`. Timers fire in order, and the promises that each triggers settle before the next. */
  advance(ms: number): Promise<void> {
    return this.#simulation.run({ untilMs: this.#simulation.nowMs + ms });
  }

  /** Advances time until the condition holds. @throws Error if that exceeds `withinMs` (default ten minutes) */
  until(
    condition: () => boolean,
    { withinMs = 600_000 }: { readonly withinMs?: number } = {},
  ): Promise<void> {
    return this.#simulation.run({ until: condition, untilMs: this.#simulation.nowMs + withinMs });
  }

  /** Advances time until the promise settles, and returns its result. */
  outcome<T>(promise: Promise<T>, { withinMs = 600_000 }: { readonly withinMs?: number } = {}): Promise<T> {
    return this.#simulation.complete(promise, { untilMs: this.#simulation.nowMs + withinMs });
  }

  /** Makes current and future calls that advance time reject with this error. Lets a fake fail a test early. */
  fail(error: Error): void {
    this.#failure ??= error;
  }

  /** Steps the wall clock forwards or backwards without affecting the monotonic clock. */
  jumpWall(ms: number): void {
    this.#node.skewMs += ms;
  }
}
