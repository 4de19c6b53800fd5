import type { SimLogLine } from "@meridian/runtime/sim";
import { Fleet } from "./fleet/fleet.ts";
import type { FleetSettings } from "./fleet/fleet-settings.ts";
import type { FaultHooks } from "./fleet/fault-hooks.ts";
import { ConsistentSelection } from "./invariants/consistent-selection.ts";
import { AnsweredHosts } from "./invariants/answered-hosts.ts";
import { HealthyTargets } from "./invariants/healthy-targets.ts";
import { AccessControl } from "./invariants/access-control.ts";
import { FailureDetection } from "./invariants/failure-detection.ts";
import { ServedChallenges } from "./invariants/served-challenges.ts";
import { FreshViews } from "./invariants/fresh-views.ts";
import type { Invariant } from "./invariants/invariant.ts";
import { DurableWrites } from "./invariants/durable-writes.ts";
import { ReportedErrors } from "./invariants/reported-errors.ts";
import { InformerConsistency } from "./invariants/informer-consistency.ts";
import { mayBeTruncated } from "./k8gb/k8gb-exceptions.ts";
import type { Feature } from "./observation/feature-counts.ts";
import { FleetObserver } from "./observation/fleet-observer.ts";
import { generalFamily, type Family } from "./scenario/families.ts";
import type { Step } from "./scenario/step.ts";

export interface RunSeedOptions {
  /** Default: `generalFamily`. */
  readonly family?: Family | undefined;
  readonly plant?: FaultHooks;
  /** Overrides the fleet settings that the seed selects. */
  readonly settings?: Partial<FleetSettings> | undefined;
  /** Ignores violations of every invariant except this one. */
  readonly only?: number;
  readonly onLog?: (line: SimLogLine) => void;
  readonly onStep?: (atMs: number, text: string) => void;
}

export interface Violation {
  readonly invariant: number;
  readonly message: string;
  readonly atMs: number;
}

export interface RunResult {
  readonly seed: number;
  readonly violation: Violation | undefined;
  /** Equal for equal seeds. */
  readonly traceHash: string;
  readonly virtualMs: number;
  readonly steps: number;
  /** The number of checks made, by invariant number. */
  readonly checkCounts: ReadonlyMap<number, number>;
  /** The number of checks that depended on each feature. */
  readonly featureCounts: ReadonlyMap<Feature, number>;
}

/** In the order of the invariants' numbers. */
const checkers = [
  HealthyTargets,
  AnsweredHosts,
  ConsistentSelection,
  FreshViews,
  InformerConsistency,
  DurableWrites,
  ReportedErrors,
  AccessControl,
  FailureDetection,
  ServedChallenges,
];

/** The check interval while nothing changes. A time limit can expire without any change. */
const checkEveryMs = 200;

/** Runs one whole scenario under a seed, and checks every invariant after each step of it. */
export async function runSeed(seed: number, options: RunSeedOptions = {}): Promise<RunResult> {
  const run = new SeedRun(seed, options);
  const violation = await run.run();
  const { simulation } = run.fleet;
  return {
    seed,
    violation,
    traceHash: simulation.traceHash,
    virtualMs: simulation.nowMs,
    steps: simulation.steps,
    checkCounts: new Map(run.invariants.map((invariant) => [invariant.number, invariant.checkCount])),
    featureCounts: run.observer?.features.counts ?? new Map(),
  };
}

class SeedRun {
  readonly fleet: Fleet;
  invariants: readonly Invariant[] = [];
  observer: FleetObserver | undefined;
  readonly #options: RunSeedOptions;
  readonly #family: Family;
  #violation: Violation | undefined;
  #checkedAtMs = 0;

  constructor(seed: number, options: RunSeedOptions) {
    this.#options = options;
    this.#family = options.family ?? generalFamily;
    this.fleet = new Fleet({
      seed,
      plant: options.plant ?? {},
      settings: { ...this.#family.settings(seed), ...options.settings },
      onViolation: (invariant, message) => this.#report(invariant, message),
      onLog: options.onLog,
    });
  }

  async run(): Promise<Violation | undefined> {
    try {
      await this.#runScenario();
    } catch (error) {
      if (this.#violation === undefined) throw error;
    }
    return this.#violation;
  }

  async #runScenario(): Promise<void> {
    const { simulation } = this.fleet;
    await simulation.complete(this.fleet.start());

    const scenario = this.#family.scenario(this.fleet);
    this.fleet.ingress.start(scenario.applications);
    const observer = new FleetObserver(this.fleet, scenario.applications);
    this.observer = observer;
    for (const step of scenario.initial) this.#take(step);
    this.invariants = this.#checkersOf(observer);
    simulation.onStep(() => this.#observe(observer));
    const startMs = simulation.nowMs;
    for (const step of scenario.steps) simulation.schedule(startMs + step.atMs, () => this.#take(step));

    const repairMs = startMs + scenario.repairMs;
    await simulation.run({ untilMs: repairMs });
    this.#options.onStep?.(simulation.nowMs, "clear all faults");
    this.fleet.repair();
    await simulation.run({
      untilMs: repairMs + this.#family.quietMs(this.fleet.settings, observer.seenMsMax),
    });

    this.#checkRecovered(observer);
    for (const invariant of this.invariants) invariant.finish?.();
    this.#stopAtViolation();
  }

  #take(step: Step): void {
    this.#options.onStep?.(this.fleet.simulation.nowMs, step.text);
    step.act(this.fleet);
  }

  #checkersOf(observer: FleetObserver): readonly Invariant[] {
    return this.#family.invariants.map(
      (number) => new checkers[number - 1]!(observer, (message) => this.#report(number, message)),
    );
  }

  #observe(observer: FleetObserver): void {
    const { nowMs } = this.fleet.simulation;
    const isChanged = observer.update();
    if (isChanged || nowMs >= this.#checkedAtMs + checkEveryMs) {
      this.#checkedAtMs = nowMs;
      for (const invariant of this.invariants) invariant.check();
    } else if (observer.isWritten) {
      for (const invariant of this.invariants) if (invariant.followsWrites === true) invariant.check();
    }
    this.#stopAtViolation();
  }

  /** Checkers skip uncertain states, so without this check a fleet that never recovers would pass. */
  #checkRecovered(observer: FleetObserver): void {
    for (const tag of this.fleet.tags) {
      if (!this.fleet.member(tag).user.idle)
        this.#report(4, `${tag} still rejects writes after all faults were cleared`);
      for (const facts of observer.facts(tag).applications) {
        const isWanted = facts.strategy.value !== null;
        const isExempt =
          this.fleet.member(tag).kind === "k8gb" &&
          this.fleet
            .peersOf(tag)
            .some((peer) => mayBeTruncated(observer.sameIn(peer, facts).published.value));
        if (isWanted && !isExempt && observer.expectation(tag, facts)?.isComplete !== true)
          this.#report(4, `${tag} has not recovered enough to check ${facts.application.host}`);
      }
    }
  }

  #report(invariant: number, message: string): void {
    const { only } = this.#options;
    if (this.#violation !== undefined || (only !== undefined && only !== invariant)) return;
    this.#violation = { invariant, message, atMs: this.fleet.simulation.nowMs };
  }

  #stopAtViolation(): void {
    if (this.#violation !== undefined) throw new Error(this.#violation.message);
  }
}
