import type { Controller } from "@meridian/controller";
import { deepEqual, objectKey } from "@meridian/kube";
import { silentTracer, type Runtime, type Span, type Tracer } from "@meridian/runtime";
import { serversOf } from "../budget/gslb-admission.ts";
import type { OverBudget } from "../budget/over-budget.ts";
import { comparePlans } from "../decide/cluster-change.ts";
import { parseGslbPolicy } from "../decide/gslb-policy.ts";
import type { GslbSnapshot, ServiceRef } from "../decide/gslb-snapshot.ts";
import { storedHosts } from "../decide/host-records.ts";
import { planInSteps, usableAddresses, type PlanOptions } from "../decide/plan-gslb.ts";
import type { EmbeddedIngressController } from "../ingresses/embedded-ingress-controller.ts";
import { canonicalName, zoneOf } from "../names/dns-name.ts";
import { balancedHostProblem } from "../protocol/local-targets-name.ts";
import type { ResolutionCost } from "../references/resolution-cost.ts";
import {
  pendingReference,
  resolveInSteps,
  resolveReference,
  type ResolvedReference,
} from "../references/resolve-reference.ts";
import { graceOf } from "../resources/deleted-gslb.ts";
import type { DnsEndpointRecord } from "../resources/dns-endpoint.ts";
import type { Gslb, GslbServer, GslbStatus } from "../resources/gslb.ts";
import type { GslbWriter } from "../status/gslb-writer.ts";
import type { KeyTimers } from "../tasks/key-timers.ts";
import type { SlicedWork } from "../tasks/sliced-work.ts";
import { areSameLists, finish, type Steps } from "../tasks/steps.ts";
import type { DecodedObjects } from "./decoded-objects.ts";
import { withCompleteStatus, withInheritedStatus, withoutRemovedHosts } from "./fallback-status.ts";
import type { GslbControllerOptions } from "./gslb-controller-options.ts";
import type { HostClaims } from "./host-claims.ts";
import { HostReleases } from "./host-releases.ts";
import { withLastValidStrategy, type GslbWithStrategy } from "./last-valid-strategy.ts";
import type { PlanSlicing } from "./plan-slicing.ts";
import type { ReconcileOrder } from "./reconcile-order.ts";
import type { ReconcileScheduler } from "./reconcile-scheduler.ts";
import type { ReferenceIndex } from "./reference-index.ts";
import { ResolutionSlots } from "./resolution-slots.ts";
import type { ServedPlans, KnownPlan } from "./served-plans.ts";
import type { ResolvedGslb } from "./snapshot-builder.ts";
import { StartupAllowance } from "./startup-allowance.ts";
import type { TrackedHosts } from "./tracked-hosts.ts";

/** The queue and the state that the reconciler shares with `GslbController`. */
export interface ControllerParts {
  readonly controller: Controller;
  readonly order: ReconcileOrder;
  readonly scheduler: ReconcileScheduler;
  readonly timers: KeyTimers;
  readonly slices: SlicedWork;
  readonly slicing: PlanSlicing;
  readonly claims: HostClaims;
  readonly index: ReferenceIndex;
  readonly decoded: DecodedObjects;
  readonly trackedHosts: TrackedHosts;
  readonly plans: ServedPlans;
  readonly planOptions: PlanOptions;
  readonly writer: GslbWriter;
  readonly ingresses: EmbeddedIngressController;
}

/** The delay before a Gslb is planned again after a slice threw. */
const sliceRetryMs = 5_000;
/** The delay after it found no free slot in `ResolutionSlots`. */
const slotRetryMs = 1_000;
/** The delay before the budget is checked again for hosts that are served although the stored status refuses them. */
const refusalRecheckMs = 30_000;

/** If the Gslb exceeds the budget, `gslb.status` and `resolved` have only the hosts that it may keep. */
interface AdmittedGslb extends ResolvedGslb, GslbWithStrategy {
  readonly requested: ResolvedGslb;
  readonly overBudget: OverBudget | undefined;
}

/**
 * Plans the DNS answers of each Gslb. A reconcile resolves the reference, builds a snapshot, calls `planGslb` and
 * publishes the plan. It reads only in-memory state and never waits for I/O: other components query the network, and a
 * `GslbWriter` writes the plan to the API server afterwards.
 */
export class GslbReconciler {
  readonly #clock: Runtime["clock"];
  readonly #options: GslbControllerOptions;
  readonly #parts: ControllerParts;
  readonly #tracer: Tracer;
  readonly #startup: StartupAllowance;
  readonly #releases: HostReleases;
  readonly #slots = new ResolutionSlots();
  /** The Gslbs whose sliced plan was cancelled. Their next plan is never cancelled, so that churn cannot starve them. */
  readonly #interrupted = new Set<string>();
  /** The Gslb whose hosts are being registered with the peers. It is planned next, so it need not be enqueued. */
  #aboutToPlan: string | undefined;

  constructor(
    runtime: Pick<Runtime, "clock" | "log">,
    options: GslbControllerOptions,
    parts: ControllerParts,
  ) {
    this.#clock = runtime.clock;
    this.#options = options;
    this.#parts = parts;
    this.#tracer = options.tracer ?? silentTracer;
    this.#startup = new StartupAllowance(runtime);
    this.#releases = new HostReleases({
      ...parts,
      exists: (key) => this.activeGslb(key) !== undefined,
      releaseHosts: (key) => this.#releaseHosts(key),
      forget: (key) => this.#forget(key),
    });
  }

  /** See `GslbController.register`. */
  register(gslb: Gslb): void {
    const resolvedGslb = finish(this.#resolve(gslb));
    this.#claim(resolvedGslb);
    finish(this.#trackHosts(resolvedGslb));
    this.#options.snapshots.warmUp(resolvedGslb);
  }

  reconcile(key: string): void {
    const { order, slices } = this.#parts;
    if (this.waitsForSlices(key)) return;
    order.onPlanningStarted(key);
    const gslb = this.activeGslb(key);
    if (gslb === undefined) return this.#releases.onDeleted(key);
    try {
      const steps = this.#resolveAndPlan(gslb);
      if (!slices.isRunning) return finish(steps);
      if (steps.next().done === true) return;
      // Any number of Gslbs can wait for their turn, so they start again then, and hold no partial result meanwhile.
      const mustWait = slices.isBusyWithNamespaceOf(key);
      if (mustWait) steps.return();
      this.continueInSlices(key, mustWait ? this.#planLatest(key) : steps);
    } catch (error) {
      this.#options.observer?.onFailure(key);
      throw error;
    }
  }

  /** A Gslb is never planned twice at a time, so an older plan cannot replace a newer one. It is enqueued again instead. */
  waitsForSlices(key: string): boolean {
    // The delay lets other work run between publishing a large plan and resolving the next.
    const enqueue = (): void => this.#parts.order.enqueueAfter(key, 1);
    return this.#parts.slices.afterwards(key, enqueue) && this.activeGslb(key) !== undefined;
  }

  /** A terminating Gslb releases its hosts once its DNSEndpoint is garbage collected, even if finalizers remain. */
  activeGslb(key: string): Gslb | undefined {
    const gslb = this.#parts.writer.get(key);
    const isDeleted = gslb?.metadata.deletionTimestamp !== undefined && graceOf(gslb) === undefined;
    return isDeleted && this.#options.cache.endpoints.lister.get(key) === undefined ? undefined : gslb;
  }

  /** Runs a plan's remaining steps in slices, and then publishes it. */
  continueInSlices(key: string, steps: Steps): void {
    this.#parts.slices.start(key, this.#thenPublish(key, steps));
  }

  isAboutToPlan(key: string): boolean {
    return key === this.#aboutToPlan;
  }

  *#planLatest(key: string): Steps {
    const gslb = this.activeGslb(key);
    if (gslb !== undefined) yield* this.#resolveAndPlan(gslb);
  }

  /** Yields only for a Gslb that is or was large, or to wait for one. */
  *#resolveAndPlan(gslb: Gslb): Steps {
    const { trackedHosts, controller, claims, slices, index, order, scheduler, slicing } = this.#parts;
    const key = objectKey(gslb.metadata);
    const resolve = (): Steps<AdmittedGslb | undefined> =>
      this.#slots.run(trackedHosts.countOf(key), (cost) => this.#resolve(gslb, cost));
    let admitted = yield* resolve();
    if (admitted === undefined) return controller.enqueueAfter(key, slotRetryMs);
    const wait = this.#releases.delayRelease(key, hostsOf(serversOf(admitted.gslb, admitted.resolved)));
    // It may also be the next owner of a host, so it claims its new ones now.
    if (wait === "requeued") return this.#claim(admitted, claims.ownedBy(key));
    if (wait === "slices") yield;
    // An object that was read in an earlier slice, and was no dependency yet, may have changed without a trigger.
    const isUntracked = ({ resolved }: ResolvedGslb): boolean =>
      slices.has(key) && !index.covers(key, resolved.reads);
    if (isUntracked(admitted)) {
      this.#indexDependencies(admitted.gslb, admitted.resolved);
      admitted = yield* resolve();
      if (admitted === undefined) return controller.enqueueAfter(key, slotRetryMs);
      if (isUntracked(admitted)) controller.enqueue(key);
    }
    order.onClaimsReplaced(key);
    this.#claim(admitted);
    const hostCount = serversOf(admitted.gslb, admitted.resolved).length;
    // Throttle before planning, so that a failing Gslb is throttled too.
    scheduler.throttle(key, hostCount);
    const isSliced =
      slicing.isSliced(Math.max(hostCount, trackedHosts.countOf(key))) || admitted.resolved.reads.cost.isHigh;
    if (isSliced) yield;
    const span = this.#tracer.start("Reconcile", { "k8gb.gslb": key });
    const steps = tracedSteps(span, this.#planAndPublish(admitted, span));
    yield* isSliced ? steps : slicing.sliceIfLarge(steps, hostCount);
  }

  *#thenPublish(key: string, steps: Steps): Steps {
    try {
      yield* steps;
    } catch (error) {
      this.#options.observer?.onFailure(key);
      this.#parts.controller.enqueueAfter(key, sliceRetryMs);
      throw error;
    }
    yield;
    this.#parts.scheduler.publishBatch();
  }

  /** Checks the budget before any host is claimed, tracked or planned. Yields only for a large Gslb. */
  *#resolve(stored: Gslb, cost?: ResolutionCost): Steps<AdmittedGslb> {
    const { cache } = this.#options;
    const key = objectKey(stored.metadata);
    const inherited = withInheritedStatus(stored, () => cache.legacyGslbs?.get(key));
    const { gslb: current, strategyProblems } = withLastValidStrategy(
      withCompleteStatus(inherited, this.#latest(stored)?.plan.status),
      { readEndpoint: () => cache.endpoints.lister.get(key), planned: this.#parts.plans.get(key)?.gslb },
    );
    const resolved = this.#parts.slices.isRunning
      ? yield* resolveInSteps(current, cache, cost)
      : this.#resolveAtStartup(current);
    const gslb = withoutRemovedHosts(current, resolved);
    const requested = { gslb, resolved };
    const isSliced = this.#parts.slicing.isSliced(serversOf(gslb, requested.resolved).length);
    if (isSliced) yield;
    const overBudget = this.#checkBudget(requested);
    const admitted = {
      ...(overBudget?.limit(requested) ?? requested),
      requested,
      overBudget,
      strategyProblems,
    };
    if (isSliced) yield;
    return admitted;
  }

  #resolveAtStartup(gslb: Gslb): ResolvedReference {
    const { cache } = this.#options;
    const resolved = this.#startup.run(gslb, () => resolveReference(gslb, cache));
    if (resolved !== undefined) return resolved;
    // Slices run once the zones are served.
    const key = objectKey(gslb.metadata);
    if (!this.#parts.slices.has(`${key} deferred`))
      this.#parts.slices.start(`${key} deferred`, this.#enqueueInSlice(key));
    return pendingReference(gslb, cache);
  }

  *#enqueueInSlice(key: string): Steps {
    yield this.#parts.controller.enqueue(key);
  }

  #checkBudget(requested: ResolvedGslb, planned?: GslbStatus): OverBudget | undefined {
    const { gslb } = requested;
    // The last plan may be that of a deleted Gslb with the same name, whose hosts keep their room.
    const status = planned ?? gslb.status ?? this.#parts.plans.get(objectKey(gslb.metadata))?.plan.status;
    return this.#options.admission?.check({ ...requested, status, stored: () => this.#currentRecords(gslb) });
  }

  *#planAndPublish(admitted: AdmittedGslb, span: Span): Steps {
    const { plans, ingresses, planOptions, slices, controller, writer, timers } = this.#parts;
    const { gslb, resolved, requested, overBudget } = admitted;
    const key = objectKey(gslb.metadata);
    const servePlan = plans.beforePlan(key);
    yield* this.#trackHosts({ gslb, resolved }, key);
    if (resolved.target.by === "embedded") ingresses.controller.enqueue(key);

    yield;
    const snapshot = this.#snapshot(admitted);
    if (snapshot === undefined) return;
    yield;
    const startedMs = this.#clock.monotonicMs();
    const steps = planInSteps(snapshot, this.#latest(gslb)?.plan, planOptions);
    const plan = yield* tracedSteps(span.child("gslbDNSEndpoint"), steps);
    yield;

    const { servers, loadBalancer } = requested.gslb.status ?? {};
    const hasSameServers = yield* areSameLists(servers, plan.status.servers);
    if (!hasSameServers || !deepEqual(loadBalancer, plan.status.loadBalancer)) {
      yield;
      // The verdict may have changed between two slices, and the ledger sends no event for one that it has returned.
      if (slices.has(key) && this.#checkBudget(requested)?.message !== overBudget?.message) {
        controller.enqueue(key);
        if (overBudget === undefined) return;
      }
      // The planned hosts now count as served and owned. Writing the status causes no reconcile that would record it.
      this.#checkBudget(requested, plan.status);
      // If the leader goes on refusing them, the status does not change, so no event would withdraw them here.
      if (!hasSameServers && (gslb.status?.overBudgetHosts ?? 0) > 0)
        controller.enqueueAfter(key, refusalRecheckMs);
      yield;
      this.#claim({ gslb: { ...gslb, status: plan.status }, resolved });
    }
    this.#options.cache.budget?.setPlanned({ ...gslb, status: plan.status });
    const changes = yield* comparePlans(plans.get(key)?.plan, plan);
    yield* plans.prepare(plan.records);
    yield;
    this.#options.observer?.onReconciled(key, changes);
    // The stored status is most of the object, and the plan has a newer one.
    const { status: _stored, ...withoutStatus } = gslb;
    const latest = { gslb: withoutStatus, plan, exposed: snapshot.exposed, at: snapshot.now };
    this.#interrupted.delete(key);
    servePlan({ ...latest, planned: plan.records });
    this.#options.cache.gslbs.setLastValidStrategy?.(key, admitted.strategyProblems && gslb.spec?.strategy);
    if (graceOf(gslb) === undefined) writer.write({ ...latest, span }, changes);
    else {
      writer.forget(key);
      this.#options.cache.gslbs.setStatus?.(key, plan.status);
    }
    timers.set(key, plan.afterMs && startedMs + plan.afterMs - this.#clock.monotonicMs());
  }

  /** Returns `undefined` if the Gslb must be reconciled again first, as when its reference waits for an informer. */
  #snapshot(admitted: AdmittedGslb): GslbSnapshot | undefined {
    const { gslb, resolved, requested, overBudget, strategyProblems } = admitted;
    const { ingresses, claims, plans, writer, controller } = this.#parts;
    const key = objectKey(gslb.metadata);
    const reference = ingresses.rejection(key) ?? resolved.outcome;
    if (reference.kind === "pending") return undefined;
    const readCount = resolved.reads.size;
    const state = {
      reference,
      claims,
      strategyProblems,
      stored: this.#currentRecords(gslb),
      previousExposed: plans.get(key)?.exposed,
      endpointRefusal: writer.rejection(key),
      isStatusTooLarge: writer.isStatusTooLarge(key),
    };
    const snapshot = this.#options.snapshots.build({ gslb, resolved: requested.resolved }, state);
    if (resolved.reads.size > readCount) this.#indexDependencies(gslb, resolved);
    // The addresses are known only now, and can change the verdict.
    const hasNewCount = this.#options.admission?.setAddresses(gslb, snapshot.exposed) === true;
    if (hasNewCount && (this.#checkBudget(requested) ?? overBudget) !== undefined) {
      controller.enqueue(key);
      return undefined;
    }
    if (overBudget === undefined) return snapshot;
    return {
      ...snapshot,
      overBudget: overBudget.message,
      exposed: overBudget.limitAddresses(snapshot.exposed, usableAddresses(snapshot)),
    };
  }

  /** Records a Gslb's host claims and dependencies. It also goes on claiming the hosts in `kept`. */
  #claim({ gslb, resolved }: ResolvedGslb, kept: readonly string[] = []): void {
    this.#indexDependencies(gslb, resolved);
    const affected = this.#parts.claims.set(objectKey(gslb.metadata), {
      since: gslb.metadata.creationTimestamp ?? "",
      isCanary: resolved.outcome.kind === "resolved" && resolved.outcome.isCanary === true,
      ...(graceOf(gslb) && { deletedAt: gslb.metadata.deletionTimestamp }),
      hosts: hostsOf(serversOf(gslb, resolved)).concat(kept),
      held: hostsOf((gslb.status ?? this.#latest(gslb)?.plan.status)?.servers ?? []),
    });
    this.#replan(affected);
    this.#parts.plans.publishHandovers();
  }

  /** Enqueues Gslbs that have gained or lost a host. An unfinished plan has the wrong hosts, and is replaced without delay. */
  #replan(keys: Iterable<string>): void {
    const { slices, scheduler, controller } = this.#parts;
    for (const key of keys) {
      if (!this.#interrupted.has(key) && slices.cancel(key)) {
        this.#interrupted.add(key);
        scheduler.throttle(key, 0);
      }
      controller.enqueue(key);
    }
  }

  #latest({ metadata }: Gslb): KnownPlan | undefined {
    const latest = this.#parts.plans.get(objectKey(metadata));
    return latest?.gslb.metadata.uid === metadata.uid ? latest : undefined;
  }

  /** Prefers the last plan's records, because the stored DNSEndpoint may lag behind them. */
  #currentRecords(gslb: Gslb): readonly DnsEndpointRecord[] | undefined {
    const key = objectKey(gslb.metadata);
    const planned = this.#latest(gslb)?.planned;
    if (planned !== undefined && planned.length > 0) return planned;
    const stored = this.#options.cache.endpoints.lister.get(key);
    return stored && (planned ?? stored.spec?.endpoints ?? []);
  }

  /** Makes changes to the objects that were read for this Gslb trigger its reconcile. */
  #indexDependencies(gslb: Gslb, resolved: ResolvedReference): void {
    this.#parts.index.set(objectKey(gslb.metadata), resolved.reads, {
      services: servicesOf({ gslb, resolved }),
      addressCount: gslb.status?.loadBalancer?.exposedIps?.length ?? 0,
    });
  }

  /**
   * Tracks peers' targets for exactly the hosts that the Gslb owns in a served zone. If the Gslb is invalid and a host
   * never had answers, the host is left out, so that it is served as a peer-only host.
   */
  *#trackHosts({ gslb, resolved }: ResolvedGslb, aboutToPlan?: string): Steps {
    const { claims, trackedHosts } = this.#parts;
    const key = objectKey(gslb.metadata);
    const { policy } = parseGslbPolicy(gslb);
    const zones = this.#options.zones();
    const stored = policy === undefined ? storedHosts(this.#currentRecords(gslb) ?? []) : undefined;
    const held = new Set<string>();
    for (const host of hostsOf(serversOf(gslb, resolved))) {
      const zone = zoneOf(host, zones);
      const isHeld = claims.holder(host) === key && zone !== undefined;
      const isBalanced = stored === undefined || stored(host).answers.length > 0;
      if (!isHeld || !isBalanced || balancedHostProblem(host, zone) !== undefined) continue;
      held.add(canonicalName(host));
      this.#aboutToPlan = aboutToPlan;
      trackedHosts.add(key, canonicalName(host), policy);
      this.#aboutToPlan = undefined;
      yield;
    }
    yield* trackedHosts.retain(key, held);
  }

  /** Lets other Gslbs, or the peers' declarations, take over the hosts and their share of the budget. */
  #releaseHosts(key: string): void {
    this.#replan(this.#parts.claims.remove(key));
    this.#options.admission?.forget(key);
  }

  #forget(key: string): void {
    const { slices, order, decoded, trackedHosts, index, scheduler, timers, writer, plans } = this.#parts;
    slices.cancel(key);
    this.#interrupted.delete(key);
    order.onClaimsReplaced(key);
    decoded.release(key);
    this.#options.observer?.onDeleted(key);
    this.#releaseHosts(key);
    trackedHosts.remove(key);
    index.remove(key);
    this.#options.snapshots.forget(key);
    this.#options.cache.gslbs.setLastValidStrategy?.(key, undefined);
    scheduler.forget(key);
    timers.set(key, undefined);
    writer.forget(key);
    this.#parts.ingresses.forget(key);
    plans.delete(key);
  }
}

/** Ends the span when the steps finish, throw or are cancelled. */
function* tracedSteps<T>(span: Span, steps: Steps<T>): Steps<T> {
  let failure: unknown;
  try {
    return yield* steps;
  } catch (error) {
    failure = error;
    throw error;
  } finally {
    span.end(failure);
  }
}

function servicesOf({ gslb, resolved }: ResolvedGslb): readonly ServiceRef[] {
  const services = new Set<ServiceRef>();
  for (const server of serversOf(gslb, resolved))
    for (const service of server.services ?? []) services.add(service);
  return [...services];
}

function hostsOf(servers: readonly GslbServer[]): readonly string[] {
  return servers.map(({ host = "" }) => host).filter((host) => host !== "");
}
