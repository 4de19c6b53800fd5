import type { Clock } from "@meridian/runtime";
import { replanRecords, type PlanOptions } from "../decide/plan-gslb.ts";
import { graceOf } from "../resources/deleted-gslb.ts";
import { namespaceOf } from "../tasks/namespace-of.ts";
import { areSameLists, unslicedHostsMax, type Steps } from "../tasks/steps.ts";
import type { GslbObserver } from "./gslb-observer.ts";
import type { PlanSlicing } from "./plan-slicing.ts";
import type { ReconcileOrder } from "./reconcile-order.ts";
import type { ReconcileScheduler } from "./reconcile-scheduler.ts";
import type { KnownPlan, ServedPlans } from "./served-plans.ts";
import type { SnapshotBuilder } from "./snapshot-builder.ts";

export interface EarlyAnswersOptions {
  readonly order: ReconcileOrder;
  readonly scheduler: ReconcileScheduler;
  readonly slicing: PlanSlicing;
  readonly plans: ServedPlans;
  readonly snapshots: SnapshotBuilder;
  readonly planOptions: PlanOptions;
  readonly observer: GslbObserver | undefined;
  readonly reconcile: (key: string) => void;
  /** Whether the Gslb has an unfinished plan. It is enqueued again after that. */
  readonly waitsForSlices: (key: string) => boolean;
  readonly continueInSlices: (key: string, steps: Steps) => void;
}

/** Bursts that follow each other for `runMs` are interrupted, or churn at a peer would block all other reconciles. */
const burstLimit = { runMs: 5_000, pauseMs: 1_000 };

/** Updates the answers of Gslbs that are still in the work queue: a few small ones, or all after a change in the fleet. */
export class EarlyAnswers {
  readonly #options: EarlyAnswersOptions;
  readonly #clock: Pick<Clock, "monotonicMs">;
  /** The time spent on bursts since the last gap between them of at least `pauseMs`. */
  #burstMs = 0;
  #burstEndedAtMs = -Infinity;

  constructor(clock: Pick<Clock, "monotonicMs">, options: EarlyAnswersOptions) {
    this.#clock = clock;
    this.#options = options;
  }

  get isInBurst(): boolean {
    return this.#options.order.outdated.isBurst && (this.#burstMs < burstLimit.runMs || this.#hasPaused);
  }

  get #hasPaused(): boolean {
    return this.#clock.monotonicMs() >= this.#burstEndedAtMs + burstLimit.pauseMs;
  }

  /** Only for a small, served Gslb in a namespace with few changes. For others, the wait is short compared with their own work. */
  expedite(key: string): void {
    const { order, plans, scheduler } = this.#options;
    const hostCount = plans.get(key)?.plan.hosts.length ?? 0;
    const isSmall = hostCount > 0 && hostCount <= unslicedHostsMax;
    if (isSmall && !order.outdated.hasBacklog(namespaceOf(key))) scheduler.expedite(key);
  }

  /** @returns false if the Gslb gives up a host, and must wait for the others */
  reconcile(key: string): boolean {
    const { order, reconcile } = this.#options;
    if (order.isMovedToBack(key)) return false;
    order.onEarlyReconcile(key);
    reconcile(key);
    return !order.isMovedToBack(key);
  }

  /** Serves new answers for all outdated Gslbs. Their reconciles add the statuses, events and logs later. */
  async answerBurst(): Promise<void> {
    const { order, scheduler } = this.#options;
    if (this.#hasPaused) this.#burstMs = 0;
    const startMs = this.#clock.monotonicMs();
    await order.outdated.answerAll((key, needsReconcile) =>
      scheduler.run(key, () => this.#answer(key, needsReconcile)),
    );
    this.#burstEndedAtMs = this.#clock.monotonicMs();
    this.#burstMs += this.#burstEndedAtMs - startMs;
  }

  #answer(key: string, needsReconcile: boolean): void {
    const { plans, slicing, waitsForSlices, continueInSlices } = this.#options;
    const latest = plans.get(key);
    // A deleted Gslb's own health depends on its peers.
    const needsPlan = needsReconcile || graceOf(latest?.gslb) !== undefined;
    if (needsPlan && this.reconcile(key)) return;
    if (latest === undefined || waitsForSlices(key)) return;
    const isSliced = slicing.isSliced(latest.plan.hosts.length);
    const answer = this.#replaceRecords(key, latest);
    const steps = isSliced ? answer : slicing.sliceIfLarge(answer, latest.plan.hosts.length);
    if (isSliced || steps.next().done !== true) continueInSlices(key, steps);
  }

  *#replaceRecords(key: string, latest: KnownPlan): Steps {
    const { plans, snapshots, planOptions, observer } = this.#options;
    const current = latest.planned;
    if (current === undefined) return;
    const records = yield* replanRecords(
      latest.plan,
      { current, snapshot: snapshots.ofFleet() },
      planOptions,
    );
    if (yield* areSameLists(records, current)) return;
    yield* plans.prepare(records);
    observer?.onAnswered?.(key);
    plans.replaceRecords(key, latest, records);
  }
}
