import type { Controller } from "@meridian/controller";
import type { Clock } from "@meridian/runtime";
import { KeyTimers } from "../tasks/key-timers.ts";
import { namespaceOf } from "../tasks/namespace-of.ts";
import { OutdatedAnswers } from "./outdated-answers.ts";

/** Everything else has the default priority, 0. */
const promoted = { priority: 1 };
const demoted = { priority: -1 };
/** The removal of a host waits for at most this many possible next owners, so that another namespace's bulk change cannot hold it up. */
const claimantsMax = 64;

/** Orders the Gslb controller's work queue, so that a failover does not wait for one reconcile of every namespace. */
export class ReconcileOrder {
  readonly outdated: OutdatedAnswers = new OutdatedAnswers();
  readonly #queue: Pick<Controller, "enqueue" | "enqueueAfter">;
  readonly #demoted = new Set<string>();
  readonly #movedToBack = new Set<string>();
  /** The Gslbs that may be the next owner of a host, in the order of their latest changes. */
  readonly #claimants = new Set<string>();
  /** Gslbs that were reconciled while still queued. `moveToBack` cannot move them until they are taken. */
  readonly #reconciledEarly = new Set<string>();
  /** The flows of the Gslbs that may be failing over, from when they leave the queue until their planning starts. */
  readonly #takenFlows = new Map<string, string>();
  readonly #retries: KeyTimers;

  constructor(clock: Pick<Clock, "after">, queue: Pick<Controller, "enqueue" | "enqueueAfter">) {
    this.#queue = queue;
    this.#retries = new KeyTimers(clock, (key) => {
      const flow = this.#takenFlows.get(key);
      if (flow !== undefined) this.#enqueueIn(flow, key);
    });
  }

  /** @param namespace that of the changed object */
  enqueueUrgent(key: string, namespace: string): void {
    if (namespace === namespaceOf(key)) return this.#enqueueIn(namespace, key);
    if (this.#demoted.has(key) && this.outdated.hasLocalChange(key)) return;
    // One Service can affect every namespace. Its readers share one flow, and wait for other work until they are promoted.
    this.outdated.onLocalChange(key, `readers of ${namespace}`);
    this.#demoted.add(key);
    this.#queue.enqueue(key, demoted);
  }

  /** An edit is rarely a failover. All edits share one flow, so that a health change does not wait for a rollout to every namespace. */
  enqueueEdited(key: string): void {
    this.#enqueueIn("all edits", key);
  }

  /** Retries a Gslb that could not be planned yet. It keeps its flow. */
  enqueueAfter(key: string, ms: number): void {
    if (this.#takenFlows.has(key)) this.#retries.set(key, ms);
    else this.#queue.enqueueAfter(key, ms);
  }

  /** Requeues the Gslb that is being reconciled behind the others. No failover promotes it until its claims are replaced. */
  moveToBack(key: string): void {
    // Any demoted Gslb may be the next owner of its host, so they all get the default priority back.
    for (const other of this.#demoted) this.#queue.enqueue(other);
    this.#demoted.clear();
    this.#movedToBack.add(key);
    this.#promoteClaimants(key);
    this.#queue.enqueue(key);
  }

  isMovedToBack(key: string): boolean {
    return this.#movedToBack.has(key);
  }

  /** Records that a queued Gslb may have new hosts. */
  addClaimant(key: string): void {
    // This change may give up another host, and a Gslb is moved to the back only once.
    if (this.isMovedToBack(key)) this.#promoteClaimants(key);
    this.#claimants.delete(key);
    this.#claimants.add(key);
    const [oldest] = this.#claimants;
    if (this.#claimants.size > claimantsMax) this.#claimants.delete(oldest!);
  }

  onClaimsReplaced(key: string): void {
    this.#claimants.delete(key);
    this.#movedToBack.delete(key);
  }

  onEarlyReconcile(key: string): void {
    this.#reconciledEarly.add(key);
  }

  /** Called when a Gslb leaves the queue. Chooses the next one. */
  onTaken(key: string): void {
    const flow = this.outdated.flowOf(key);
    if (flow !== undefined) this.#takenFlows.set(key, flow);
    this.outdated.delete(key);
    this.#demoted.delete(key);
    if (this.#reconciledEarly.delete(key)) this.#movedToBack.delete(key);
    const next = this.outdated.nextToPromote(key);
    if (next !== undefined && !this.isMovedToBack(next)) this.#queue.enqueue(next, promoted);
  }

  onPlanningStarted(key: string): void {
    this.#takenFlows.delete(key);
    // An expedited Gslb stays queued, but needs no promotion any more.
    this.outdated.deleteLocalChange(key);
  }

  stop(): void {
    this.#retries.stop();
  }

  /** The queue is round robin by namespace, so even a Gslb at the back would overtake most of a busy namespace. */
  #promoteClaimants(releasing: string): void {
    for (const key of this.#claimants) if (key !== releasing) this.#queue.enqueue(key, promoted);
    this.#claimants.clear();
  }

  #enqueueIn(flow: string, key: string): void {
    this.outdated.onLocalChange(key, flow);
    this.#queue.enqueue(key);
  }
}
