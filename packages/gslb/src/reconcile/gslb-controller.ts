import { EventEmitter } from "node:events";
import { Controller, type ControllerMeter, type Lister } from "@meridian/controller";
import { deepEqual, objectKey } from "@meridian/kube";
import { silentTracer, type Runtime, type Span, type Tracer } from "@meridian/runtime";
import { serversOf, type GslbAdmission, type OverBudget } from "../budget/gslb-admission.ts";
import type { GslbsWithGrace } from "../cache/gslbs-with-grace.ts";
import { comparePlans } from "../decide/cluster-change.ts";
import { parseGslbPolicy } from "../decide/gslb-policy.ts";
import type { GslbSnapshot, ServiceRef } from "../decide/gslb-snapshot.ts";
import { storedHosts } from "../decide/host-records.ts";
import { planInSteps, type PlanOptions } from "../decide/plan-gslb.ts";
import type { LatestPlan } from "../decide/record-decisions.ts";
import { SharedValues } from "../decide/shared-values.ts";
import {
  EmbeddedIngressController,
  type EmbeddedIngressOptions,
} from "../ingresses/embedded-ingress-controller.ts";
import { canonicalName, zoneOf } from "../names/dns-name.ts";
import { balancedHostProblem } from "../protocol/local-targets-name.ts";
import { gslbRecordSource, type IndexedEndpoint } from "../publish/indexed-endpoint.ts";
import type { ReferenceSource } from "../references/reference-source.ts";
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
import type { HostStates } from "../standing/host-states.ts";
import { desiredEndpoint } from "../status/desired-dns-endpoint.ts";
import { GslbWriter, type GslbWriterOptions } from "../status/gslb-writer.ts";
import { KeyTimers } from "../tasks/key-timers.ts";
import { namespaceOf } from "../tasks/namespace-of.ts";
import { SlicedWork } from "../tasks/sliced-work.ts";
import { finish, unslicedHostsMax, type Steps } from "../tasks/steps.ts";
import { DecodedObjects } from "./decoded-objects.ts";
import { EarlyAnswers } from "./early-answers.ts";
import type { GslbObserver } from "./gslb-observer.ts";
import { HostClaims } from "./host-claims.ts";
import { HostReleases } from "./host-releases.ts";
import { PlanSlicing } from "./plan-slicing.ts";
import { ReconcileOrder } from "./reconcile-order.ts";
import { ReconcileScheduler } from "./reconcile-scheduler.ts";
import { ReferenceIndex } from "./reference-index.ts";
import { ResolutionSlots } from "./resolution-slots.ts";
import { ServedPlans, type KnownPlan } from "./served-plans.ts";
import type { ResolvedGslb, SnapshotBuilder } from "./snapshot-builder.ts";
import { StartupAllowance } from "./startup-allowance.ts";
import { StoredPlans } from "./stored-plans.ts";
import { TrackedHosts, type HostTracker } from "./tracked-hosts.ts";

export interface GslbControllerOptions {
  readonly client: GslbWriterOptions["client"];
  readonly cache: GslbWriterOptions["cache"] &
    EmbeddedIngressOptions["cache"] &
    ReferenceSource & {
      readonly gslbs: Partial<Pick<GslbsWithGrace, "setStatus">> & {
        readonly lister: Pick<Lister<Gslb>, "keys">;
      };
    };
  readonly events: GslbWriterOptions["events"];
  readonly snapshots: SnapshotBuilder;
  readonly peers: HostTracker;
  readonly hostStates?: Pick<HostStates, "set">;
  /** Default: there is no memory budget. */
  readonly admission?: Pick<GslbAdmission, "reserve" | "setAddresses" | "check" | "forget"> | undefined;
  /** The load-balanced zones that are currently served. */
  readonly zones: () => readonly string[];
  /** Only the leader writes to the API server. Default: this replica is the leader. */
  readonly isLeader?: () => boolean;
  readonly observer?: GslbObserver;
  readonly tracer?: Tracer | undefined;
  readonly meter?: ControllerMeter | undefined;
}

/** The delay before a Gslb is planned again after a slice threw. */
const sliceRetryMs = 5_000;
/** The delay after it found no free slot in `ResolutionSlots`. */
const slotRetryMs = 1_000;

/** If the Gslb exceeds the budget, `gslb.status` and `resolved` have only the hosts that it may keep. */
interface AdmittedGslb extends ResolvedGslb {
  readonly requested: ResolvedGslb;
  readonly overBudget: OverBudget | undefined;
}

interface GslbControllerEvents {
  /** A Gslb's planned records may have changed. */
  records: [key: string];
}

/**
 * Plans the DNS answers of each Gslb. A reconcile resolves the reference, builds a snapshot, calls `planGslb` and
 * publishes the plan. It reads only in-memory state and never waits for I/O: other components query the network, and a
 * `GslbWriter` writes the plan to the API server afterwards.
 */
export class GslbController extends EventEmitter<GslbControllerEvents> {
  readonly claims: HostClaims = new HostClaims((move) => this.#plans.move(move));
  readonly index: ReferenceIndex = new ReferenceIndex();
  readonly controller: Controller;
  /** Plans large Gslbs. Until it runs, they are planned at once, so that an idle `controller` means that all have plans. */
  readonly slices: SlicedWork;
  readonly decoded: DecodedObjects = new DecodedObjects(
    (key) => this.#trackedHosts.countOf(key) > unslicedHostsMax,
  );
  readonly stored: StoredPlans;
  readonly #clock: Runtime["clock"];
  readonly #options: GslbControllerOptions;
  readonly #tracer: Tracer;
  readonly #scheduler: ReconcileScheduler;
  readonly #slicing: PlanSlicing;
  readonly #startup: StartupAllowance;
  readonly #writer: GslbWriter;
  readonly #ingresses: EmbeddedIngressController;
  readonly #trackedHosts: TrackedHosts;
  readonly #plans = new ServedPlans({
    holder: (host) => this.claims.holder(host),
    addToBatch: (key) => this.#scheduler.addToBatch(key),
    publishNow: (key) => this.#scheduler.publishNow(key),
  });
  readonly #planOptions: PlanOptions = {
    shared: new SharedValues(),
    // Runs before the records are published, so that peers never see a host's new targets with its old standing.
    onHost: (plan, { policy }) => {
      const { host, standing } = plan;
      this.#slicing.onHostPlanned(plan, policy);
      if (standing !== undefined) this.#options.hostStates?.set(host, standing, policy);
    },
  };
  /** A plan changes by itself when a failback delay, a grace period or the split-brain threshold ends. */
  readonly #timers: KeyTimers;
  readonly #releases: HostReleases;
  readonly #slots = new ResolutionSlots();
  readonly #early: EarlyAnswers;
  readonly #order: ReconcileOrder;
  /** The Gslbs whose sliced plan was cancelled. Their next plan is never cancelled, so that churn cannot starve them. */
  readonly #interrupted = new Set<string>();
  /** The Gslb whose hosts are being registered with the peers. It is planned next, so it need not be enqueued. */
  #aboutToPlan: string | undefined;

  constructor(runtime: Pick<Runtime, "clock" | "log">, options: GslbControllerOptions) {
    super();
    const { client, cache, events, observer, meter, isLeader = () => true } = options;
    this.#options = options;
    this.#clock = runtime.clock;
    this.slices = new SlicedWork(runtime, "gslb-slices");
    this.#slicing = new PlanSlicing(runtime.clock, this.slices);
    this.stored = new StoredPlans({
      slices: this.slices,
      slicing: this.#slicing,
      decoded: this.decoded,
      latest: (key) => this.#plans.get(key),
      enqueue: (key) => this.controller.enqueue(key),
    });
    this.#timers = new KeyTimers(runtime.clock, (key) => this.enqueueUrgent(key));
    this.#startup = new StartupAllowance(runtime);
    this.#tracer = options.tracer ?? silentTracer;
    const isQueueEmpty = (): boolean => this.controller.counts.queued === 0;
    const onRejectionChange = (key: string): void => this.controller.enqueue(key);
    const onFailure = (key: string): void => {
      if (cache.gslbs.lister.get(key) !== undefined) observer?.onFailure(key);
    };
    const writerOptions = { client, cache, meter, isLeader, onRejectionChange, onFailure };
    this.#writer = new GslbWriter(runtime, { ...writerOptions, events, isPlanning: () => !isQueueEmpty() });
    this.#ingresses = new EmbeddedIngressController(runtime, writerOptions);
    this.#trackedHosts = new TrackedHosts(options.peers, this.claims);
    this.#scheduler = new ReconcileScheduler(runtime.clock, {
      isQueueEmpty,
      hasWaitingFailover: () => this.#order.outdated.hasWaitingFailover,
      enqueueAfter: (key, ms) => this.#order.enqueueAfter(key, ms),
      exists: (key) => this.#activeGslb(key) !== undefined,
      hostCount: (key) => {
        const count = this.#plans.get(key)?.plan.hosts.length ?? 0;
        return this.#slicing.isSliced(count) ? 0 : count;
      },
      reconcileEarly: (key) => void this.#early.reconcile(key),
      publish: (key) => this.emit("records", key),
    });
    this.controller = new Controller(runtime, {
      name: "gslb",
      retryMsMax: 30_000,
      meter,
      reconcile: (key) =>
        this.isInBurst ? this.#early.answerBurst().then(() => this.#schedule(key)) : this.#schedule(key),
    });
    this.#order = new ReconcileOrder(runtime.clock, this.controller);
    this.#early = new EarlyAnswers({
      order: this.#order,
      scheduler: this.#scheduler,
      slicing: this.#slicing,
      plans: this.#plans,
      snapshots: options.snapshots,
      planOptions: this.#planOptions,
      observer,
      reconcile: (key) => this.#reconcile(key),
      waitsForSlices: (key) => this.#waitsForSlices(key),
      continueInSlices: (key, steps) => this.slices.start(key, this.#thenPublish(key, steps)),
    });
    this.#releases = new HostReleases({
      order: this.#order,
      controller: this.controller,
      slices: this.slices,
      slicing: this.#slicing,
      claims: this.claims,
      trackedHosts: this.#trackedHosts,
      scheduler: this.#scheduler,
      exists: (key) => this.#activeGslb(key) !== undefined,
      releaseHosts: (key) => this.#releaseHosts(key),
      forget: (key) => this.#forget(key),
    });
  }

  async run(signal: AbortSignal): Promise<void> {
    signal.addEventListener("abort", () => {
      this.#timers.stop();
      this.#order.stop();
    });
    await Promise.all([this, this.#writer, this.#ingresses].map(({ controller }) => controller.run(signal)));
  }

  get plans(): ReadonlyMap<string, LatestPlan> {
    return this.#plans.latest;
  }

  /** Enqueues every Gslb, without decoding any. */
  enqueueAll(): void {
    for (const key of this.#options.cache.gslbs.lister.keys()) this.#enqueueOutdated(key);
  }

  /** Matches each Gslb as it was last planned, to avoid decoding them all. An unfinished plan may have a newer spec. */
  enqueueWhere(matches: (gslb: Gslb) => boolean): void {
    for (const key of this.#options.cache.gslbs.lister.keys()) {
      const planned = this.slices.has(key) ? undefined : this.#plans.get(key)?.gslb;
      if (planned === undefined || matches(planned)) this.controller.enqueue(key);
    }
  }

  /**
   * Enqueues a Gslb that may be failing over for a local reason. It goes ahead of reconciles that have other causes.
   *
   * @param namespace that of the changed object. For fair queuing, the reconcile is charged to it.
   */
  enqueueUrgent(key: string, namespace: string = namespaceOf(key)): void {
    this.#order.enqueueUrgent(key, namespace);
    if (namespace === namespaceOf(key)) this.#early.expedite(key);
  }

  /** Enqueues a Gslb whose spec or route has been edited. */
  enqueueEdited(key: string): void {
    this.#order.enqueueEdited(key);
    this.#early.expedite(key);
  }

  /** Call it before enqueuing a Gslb that may have new hosts. The latest ones go before a Gslb that gives up a host. */
  addClaimant(key: string): void {
    this.#order.addClaimant(key);
  }

  /** Enqueues the Gslb that owns a host, and returns its key. */
  enqueueHost(host: string): string | undefined {
    const key = this.claims.holder(host);
    if (key !== undefined && key !== this.#aboutToPlan) this.#enqueueOutdated(key);
    return key;
  }

  /** For shutdown: resolves when every pending write has been attempted. */
  drain(): Promise<void> {
    return this.#writer.drain();
  }

  /** The number of finished writes, and whether any are pending. Planning never blocks, so only writes can hang. */
  get progress(): { readonly ended: number; readonly isDue: boolean } {
    const { succeeded, failed, running, queued } = this.#writer.controller.counts;
    return { ended: succeeded + failed, isDue: running + queued > 0 };
  }

  awaitsFirstReconcile(key: string): boolean {
    if (this.#scheduler.hasReconciled(key)) return false;
    return this.controller.counts.queued > 0 && this.#activeGslb(key) !== undefined;
  }

  /** Whether many answers are outdated after a change in the fleet. */
  get isInBurst(): boolean {
    return this.#order.outdated.isBurst;
  }

  /** The planned records of a Gslb. `undefined` if there are none, in which case the stored DNSEndpoint is served. */
  read(key: string): IndexedEndpoint | undefined {
    const latest = this.#plans.served(key);
    if (latest === undefined) return undefined;
    const { gslb, plan, records } = latest;
    if (records === undefined) return undefined;
    const { lister } = this.#options.cache.endpoints;
    return {
      source: gslbRecordSource(gslb, records, plan.policy.policy),
      // Only events need it, and decoding it costs more than deciding the answer.
      get object() {
        return lister.get(key) ?? desiredEndpoint(gslb, records);
      },
    };
  }

  /** Counts a Gslb's served hosts in the memory budget. Startup does so for every Gslb before it registers any. */
  reserve(gslb: Gslb): void {
    this.#options.admission?.reserve(gslb);
  }

  /**
   * Records a Gslb's host claims, and starts the peer queries and informers that its reconcile will need. Startup
   * registers every Gslb before the first reconcile, so that host ownership does not depend on reconcile order.
   */
  register(gslb: Gslb): void {
    const resolvedGslb = finish(this.#resolve(gslb));
    this.#claim(resolvedGslb);
    finish(this.#trackHosts(resolvedGslb));
    this.#options.snapshots.warmUp(resolvedGslb);
    // Startup registers the oldest first. Reconciling in another order would allocate a full budget again for each new Gslb.
    this.controller.enqueue(objectKey(gslb.metadata));
  }

  #schedule(key: string): Promise<void> {
    this.#order.onTaken(key);
    return this.#scheduler.run(key, () => this.#reconcile(key));
  }

  #enqueueOutdated(key: string): void {
    if (this.#plans.latest.has(key)) this.#order.outdated.onFleetChange(key);
    this.controller.enqueue(key);
    this.#early.expedite(key);
  }

  #reconcile(key: string): void {
    if (this.#waitsForSlices(key)) return;
    this.#order.onPlanningStarted(key);
    const gslb = this.#activeGslb(key);
    if (gslb === undefined) return this.#releases.onDeleted(key);
    try {
      const steps = this.#resolveAndPlan(gslb);
      if (!this.slices.isRunning) return finish(steps);
      if (steps.next().done === true) return;
      // Any number of Gslbs can wait for their turn, so they start again then, and hold no partial result meanwhile.
      const mustWait = this.slices.isBusyWithNamespaceOf(key);
      if (mustWait) steps.return();
      this.slices.start(key, this.#thenPublish(key, mustWait ? this.#planLatest(key) : steps));
    } catch (error) {
      this.#options.observer?.onFailure(key);
      throw error;
    }
  }

  *#planLatest(key: string): Steps {
    const gslb = this.#activeGslb(key);
    if (gslb !== undefined) yield* this.#resolveAndPlan(gslb);
  }

  /** Yields only for a Gslb that is or was large, or to wait for one. */
  *#resolveAndPlan(gslb: Gslb): Steps {
    const key = objectKey(gslb.metadata);
    const resolve = (): Steps<AdmittedGslb | undefined> =>
      this.#slots.run(this.#trackedHosts.countOf(key), (cost) => this.#resolve(gslb, cost));
    let admitted = yield* resolve();
    if (admitted === undefined) return this.controller.enqueueAfter(key, slotRetryMs);
    const wait = this.#releases.delayRelease(key, hostsOf(serversOf(admitted.gslb, admitted.resolved)));
    // It may also be the next owner of a host, so it claims its new ones now.
    if (wait === "requeued") return this.#claim(admitted, this.claims.ownedBy(key));
    if (wait === "slices") yield;
    // An object that was read in an earlier slice, and was no dependency yet, may have changed without a trigger.
    const isUntracked = ({ resolved }: ResolvedGslb): boolean =>
      this.slices.has(key) && !this.index.covers(key, resolved.reads);
    if (isUntracked(admitted)) {
      this.#indexDependencies(admitted.gslb, admitted.resolved);
      admitted = yield* resolve();
      if (admitted === undefined) return this.controller.enqueueAfter(key, slotRetryMs);
      if (isUntracked(admitted)) this.controller.enqueue(key);
    }
    this.#order.onClaimsReplaced(key);
    this.#claim(admitted);
    const hostCount = serversOf(admitted.gslb, admitted.resolved).length;
    // Throttle before planning, so that a failing Gslb is throttled too.
    this.#scheduler.throttle(key, hostCount);
    const isSliced =
      this.#slicing.isSliced(Math.max(hostCount, this.#trackedHosts.countOf(key))) ||
      admitted.resolved.reads.cost.isHigh;
    if (isSliced) yield;
    const span = this.#tracer.start("Reconcile", { "k8gb.gslb": key });
    const steps = tracedSteps(span, this.#planAndPublish(admitted, span));
    yield* isSliced ? steps : this.#slicing.sliceIfLarge(steps, hostCount);
  }

  /** A Gslb is never planned twice at a time, so an older plan cannot replace a newer one. It is enqueued again instead. */
  #waitsForSlices(key: string): boolean {
    // The delay lets other work run between publishing a large plan and resolving the next.
    const enqueue = (): void => this.#order.enqueueAfter(key, 1);
    return this.slices.afterwards(key, enqueue) && this.#activeGslb(key) !== undefined;
  }

  *#thenPublish(key: string, steps: Steps): Steps {
    try {
      yield* steps;
    } catch (error) {
      this.#options.observer?.onFailure(key);
      this.controller.enqueueAfter(key, sliceRetryMs);
      throw error;
    }
    yield;
    this.#scheduler.publishBatch();
  }

  /** Checks the budget before any host is claimed, tracked or planned. Yields only for a large Gslb. */
  *#resolve(gslb: Gslb, cost?: ResolutionCost): Steps<AdmittedGslb> {
    const resolved = this.slices.isRunning
      ? yield* resolveInSteps(gslb, this.#options.cache, cost)
      : this.#resolveAtStartup(gslb);
    const requested = { gslb, resolved };
    const isSliced = this.#slicing.isSliced(serversOf(gslb, requested.resolved).length);
    if (isSliced) yield;
    const overBudget = this.#checkBudget(requested);
    const admitted = { ...(overBudget?.limit(requested) ?? requested), requested, overBudget };
    if (isSliced) yield;
    return admitted;
  }

  #resolveAtStartup(gslb: Gslb): ResolvedReference {
    const { cache } = this.#options;
    const resolved = this.#startup.run(gslb, () => resolveReference(gslb, cache));
    if (resolved !== undefined) return resolved;
    // Slices run once the zones are served.
    const key = objectKey(gslb.metadata);
    if (!this.slices.has(`${key} deferred`)) this.slices.start(`${key} deferred`, this.#enqueueInSlice(key));
    return pendingReference(gslb, cache);
  }

  *#enqueueInSlice(key: string): Steps {
    yield this.controller.enqueue(key);
  }

  #checkBudget(requested: ResolvedGslb, planned?: GslbStatus): OverBudget | undefined {
    const { gslb } = requested;
    const status = planned ?? gslb.status ?? this.#latest(gslb)?.plan.status;
    return this.#options.admission?.check({ ...requested, status, stored: () => this.#currentRecords(gslb) });
  }

  *#planAndPublish(admitted: AdmittedGslb, span: Span): Steps {
    const { gslb, resolved, requested, overBudget } = admitted;
    const key = objectKey(gslb.metadata);
    const servePlan = this.#plans.beforePlan(key);
    yield* this.#trackHosts({ gslb, resolved }, key);
    if (resolved.target.by === "embedded") this.#ingresses.controller.enqueue(key);

    yield;
    const snapshot = this.#snapshot(admitted);
    if (snapshot === undefined) return;
    yield;
    const startedMs = this.#clock.monotonicMs();
    const steps = planInSteps(snapshot, this.#latest(gslb)?.plan, this.#planOptions);
    const plan = yield* tracedSteps(span.child("gslbDNSEndpoint"), steps);
    yield;

    const { servers, loadBalancer } = requested.gslb.status ?? {};
    if (!deepEqual([servers, loadBalancer], [plan.status.servers, plan.status.loadBalancer])) {
      yield;
      // The verdict may have changed between two slices, and the ledger sends no event for one that it has returned.
      if (this.slices.has(key) && this.#checkBudget(requested)?.message !== overBudget?.message) {
        this.controller.enqueue(key);
        if (overBudget === undefined) return;
      }
      // The planned hosts now count as served and owned. Writing the status causes no reconcile that would record it.
      this.#checkBudget(requested, plan.status);
      yield;
      this.#claim({ gslb: { ...gslb, status: plan.status }, resolved });
    }
    const changes = yield* comparePlans(this.#plans.get(key)?.plan, plan);
    yield* this.#plans.prepare(plan.records);
    yield;
    this.#options.observer?.onReconciled(key, changes);
    // The stored status is most of the object, and the plan has a newer one.
    const { status: _stored, ...withoutStatus } = gslb;
    const latest = { gslb: withoutStatus, plan, exposed: snapshot.exposed, at: snapshot.now };
    this.#interrupted.delete(key);
    servePlan({ ...latest, planned: plan.records });
    if (graceOf(gslb) === undefined) this.#writer.write({ ...latest, span }, changes);
    else {
      this.#writer.forget(key);
      this.#options.cache.gslbs.setStatus?.(key, plan.status);
    }
    this.#timers.set(key, plan.afterMs && startedMs + plan.afterMs - this.#clock.monotonicMs());
  }

  /** Returns `undefined` if the Gslb must be reconciled again first, as when its reference waits for an informer. */
  #snapshot({ gslb, resolved, requested, overBudget }: AdmittedGslb): GslbSnapshot | undefined {
    const key = objectKey(gslb.metadata);
    const reference = this.#ingresses.rejection(key) ?? resolved.outcome;
    if (reference.kind === "pending") return undefined;
    const readCount = resolved.reads.size;
    const state = {
      reference,
      claims: this.claims,
      stored: this.#currentRecords(gslb),
      previousExposed: this.#plans.get(key)?.exposed,
      endpointRefusal: this.#writer.rejection(key),
    };
    const snapshot = this.#options.snapshots.build({ gslb, resolved: requested.resolved }, state);
    if (resolved.reads.size > readCount) this.#indexDependencies(gslb, resolved);
    // The addresses are known only now, and can change the verdict.
    const hasNewCount = this.#options.admission?.setAddresses(gslb, snapshot.exposed) === true;
    if (hasNewCount && (this.#checkBudget(requested) ?? overBudget) !== undefined) {
      this.controller.enqueue(key);
      return undefined;
    }
    if (overBudget === undefined) return snapshot;
    return {
      ...snapshot,
      overBudget: overBudget.message,
      exposed: overBudget.limitAddresses(snapshot.exposed),
    };
  }

  /** A terminating Gslb releases its hosts once its DNSEndpoint is garbage collected, even if finalizers remain. */
  #activeGslb(key: string): Gslb | undefined {
    const gslb = this.#writer.get(key);
    const isDeleted = gslb?.metadata.deletionTimestamp !== undefined && graceOf(gslb) === undefined;
    return isDeleted && this.#options.cache.endpoints.lister.get(key) === undefined ? undefined : gslb;
  }

  /** Records a Gslb's host claims and dependencies. It also goes on claiming the hosts in `kept`. */
  #claim({ gslb, resolved }: ResolvedGslb, kept: readonly string[] = []): void {
    this.#indexDependencies(gslb, resolved);
    const affected = this.claims.set(objectKey(gslb.metadata), {
      since: gslb.metadata.creationTimestamp ?? "",
      isCanary: resolved.outcome.kind === "resolved" && resolved.outcome.isCanary === true,
      ...(graceOf(gslb) && { isDeleted: true }),
      hosts: hostsOf(serversOf(gslb, resolved)).concat(kept),
      held: hostsOf((gslb.status ?? this.#latest(gslb)?.plan.status)?.servers ?? []),
    });
    this.#replan(affected);
    this.#plans.publishHandovers();
  }

  /** Enqueues Gslbs that have gained or lost a host. An unfinished plan has the wrong hosts, and is replaced without delay. */
  #replan(keys: Iterable<string>): void {
    for (const key of keys) {
      if (!this.#interrupted.has(key) && this.slices.cancel(key)) {
        this.#interrupted.add(key);
        this.#scheduler.throttle(key, 0);
      }
      this.controller.enqueue(key);
    }
  }

  #latest({ metadata }: Gslb): KnownPlan | undefined {
    const latest = this.#plans.get(objectKey(metadata));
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
    this.index.set(objectKey(gslb.metadata), resolved.reads, {
      services: servicesOf({ gslb, resolved }),
      addressCount: gslb.status?.loadBalancer?.exposedIps?.length ?? 0,
    });
  }

  /**
   * Tracks peers' targets for exactly the hosts that the Gslb owns in a served zone. If the Gslb is invalid and a host
   * never had answers, the host is left out, so that it is served as a peer-only host.
   */
  *#trackHosts({ gslb, resolved }: ResolvedGslb, aboutToPlan?: string): Steps {
    const key = objectKey(gslb.metadata);
    const { policy } = parseGslbPolicy(gslb);
    const zones = this.#options.zones();
    const stored = policy === undefined ? storedHosts(this.#currentRecords(gslb) ?? []) : undefined;
    const held = new Set<string>();
    for (const host of hostsOf(serversOf(gslb, resolved))) {
      const zone = zoneOf(host, zones);
      const isHeld = this.claims.holder(host) === key && zone !== undefined;
      const isBalanced = stored === undefined || stored(host).answers.length > 0;
      if (!isHeld || !isBalanced || balancedHostProblem(host, zone) !== undefined) continue;
      held.add(canonicalName(host));
      this.#aboutToPlan = aboutToPlan;
      this.#trackedHosts.add(key, canonicalName(host), policy);
      this.#aboutToPlan = undefined;
      yield;
    }
    yield* this.#trackedHosts.retain(key, held);
  }

  /** Lets other Gslbs, or the peers' declarations, take over the hosts and their share of the budget. */
  #releaseHosts(key: string): void {
    this.#replan(this.claims.remove(key));
    this.#options.admission?.forget(key);
  }

  #forget(key: string): void {
    this.slices.cancel(key);
    this.#interrupted.delete(key);
    this.#order.onClaimsReplaced(key);
    this.decoded.release(key);
    this.#options.observer?.onDeleted(key);
    this.#releaseHosts(key);
    this.#trackedHosts.remove(key);
    this.index.remove(key);
    this.#options.snapshots.forget(key);
    this.#scheduler.forget(key);
    this.#timers.set(key, undefined);
    this.#writer.forget(key);
    this.#plans.delete(key);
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
