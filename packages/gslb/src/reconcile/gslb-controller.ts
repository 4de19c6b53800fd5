import { EventEmitter } from "node:events";
import { Controller } from "@meridian/controller";
import { objectKey } from "@meridian/kube";
import type { Runtime } from "@meridian/runtime";
import type { PlanOptions } from "../decide/plan-gslb.ts";
import type { LatestPlan } from "../decide/record-decisions.ts";
import { SharedValues } from "../decide/shared-values.ts";
import { EmbeddedIngressController } from "../ingresses/embedded-ingress-controller.ts";
import { gslbRecordSource, type IndexedEndpoint } from "../publish/indexed-endpoint.ts";
import type { Gslb } from "../resources/gslb.ts";
import { desiredEndpoint } from "../status/desired-dns-endpoint.ts";
import { GslbWriter } from "../status/gslb-writer.ts";
import { KeyTimers } from "../tasks/key-timers.ts";
import { namespaceOf } from "../tasks/namespace-of.ts";
import { SlicedWork } from "../tasks/sliced-work.ts";
import { unslicedHostsMax } from "../tasks/steps.ts";
import { DecodedObjects } from "./decoded-objects.ts";
import { EarlyAnswers } from "./early-answers.ts";
import type { GslbControllerOptions } from "./gslb-controller-options.ts";
import { GslbReconciler } from "./gslb-reconciler.ts";
import { HostClaims } from "./host-claims.ts";
import { PlanSlicing } from "./plan-slicing.ts";
import { QueueBarriers } from "./queue-barriers.ts";
import { ReconcileOrder } from "./reconcile-order.ts";
import { ReconcileScheduler } from "./reconcile-scheduler.ts";
import { ReferenceIndex } from "./reference-index.ts";
import { ServedPlans } from "./served-plans.ts";
import { StoredPlans } from "./stored-plans.ts";
import { TrackedHosts } from "./tracked-hosts.ts";

interface GslbControllerEvents {
  /** A Gslb's planned records may have changed. */
  records: [key: string];
}

/** Queues Gslbs for the `GslbReconciler`, and offers the planned records to the zone publisher. */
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
  readonly #options: GslbControllerOptions;
  readonly #scheduler: ReconcileScheduler;
  readonly #slicing: PlanSlicing;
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
  readonly #reconciler: GslbReconciler;
  readonly #early: EarlyAnswers;
  readonly #order: ReconcileOrder;
  readonly #barriers = new QueueBarriers();

  constructor(runtime: Pick<Runtime, "clock" | "log">, options: GslbControllerOptions) {
    super();
    const { client, cache, events, observer, meter, isLeader = () => true } = options;
    this.#options = options;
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
      exists: (key) => this.#reconciler.activeGslb(key) !== undefined,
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
    this.#reconciler = new GslbReconciler(runtime, options, {
      controller: this.controller,
      order: this.#order,
      scheduler: this.#scheduler,
      timers: this.#timers,
      slices: this.slices,
      slicing: this.#slicing,
      claims: this.claims,
      index: this.index,
      decoded: this.decoded,
      trackedHosts: this.#trackedHosts,
      plans: this.#plans,
      planOptions: this.#planOptions,
      writer: this.#writer,
      ingresses: this.#ingresses,
    });
    this.#early = new EarlyAnswers(runtime.clock, {
      order: this.#order,
      scheduler: this.#scheduler,
      slicing: this.#slicing,
      plans: this.#plans,
      snapshots: options.snapshots,
      planOptions: this.#planOptions,
      observer,
      reconcile: (key) => this.#reconciler.reconcile(key),
      waitsForSlices: (key) => this.#reconciler.waitsForSlices(key),
      continueInSlices: (key, steps) => this.#reconciler.continueInSlices(key, steps),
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
    if (key !== undefined && !this.#reconciler.isAboutToPlan(key)) this.#enqueueOutdated(key);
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

  /** Resolves once the queued Gslbs have been reconciled, apart from throttled ones. */
  async caughtUp(): Promise<void> {
    const queued = (): readonly string[] =>
      [...this.#options.cache.gslbs.lister.keys()].filter((key) => this.controller.isQueued(key));
    await this.#barriers.waitFor(queued());
    // Those reconciles can enqueue others, such as a host's next owner. Health changes since then are not waited for.
    await this.#barriers.waitFor(queued().filter((key) => !this.#order.outdated.hasLocalChange(key)));
    this.#scheduler.publishBatch();
  }

  awaitsFirstReconcile(key: string): boolean {
    if (this.#scheduler.hasReconciled(key)) return false;
    return this.controller.counts.queued > 0 && this.#reconciler.activeGslb(key) !== undefined;
  }

  /** Whether many answers are outdated after a change in the fleet, and go before all other work. */
  get isInBurst(): boolean {
    return this.#early.isInBurst;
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
    this.#reconciler.register(gslb);
    // Startup registers the oldest first. Reconciling in another order would allocate a full budget again for each new Gslb.
    this.controller.enqueue(objectKey(gslb.metadata));
  }

  #schedule(key: string): Promise<void> {
    this.#order.onTaken(key);
    this.#barriers.onTaken(key);
    return this.#scheduler.run(key, () => this.#reconciler.reconcile(key));
  }

  #enqueueOutdated(key: string): void {
    if (this.#plans.latest.has(key)) this.#order.outdated.onFleetChange(key);
    this.controller.enqueue(key);
    this.#early.expedite(key);
  }
}
