import type { Controller } from "@meridian/controller";
import { canonicalName } from "../names/dns-name.ts";
import type { SlicedWork } from "../tasks/sliced-work.ts";
import type { Steps } from "../tasks/steps.ts";
import type { HostClaims } from "./host-claims.ts";
import type { PlanSlicing } from "./plan-slicing.ts";
import type { ReconcileOrder } from "./reconcile-order.ts";
import type { ReconcileScheduler } from "./reconcile-scheduler.ts";
import type { TrackedHosts } from "./tracked-hosts.ts";

export interface HostReleasesOptions {
  readonly controller: Controller;
  readonly order: ReconcileOrder;
  readonly slices: SlicedWork;
  readonly slicing: PlanSlicing;
  readonly claims: HostClaims;
  readonly trackedHosts: TrackedHosts;
  readonly scheduler: ReconcileScheduler;
  readonly exists: (key: string) => boolean;
  readonly releaseHosts: (key: string) => void;
  readonly forget: (key: string) => void;
}

/** Delays an edited or deleted Gslb that gives up a host, so that the next owner claims it first and it keeps its answer. */
export class HostReleases {
  readonly #options: HostReleasesOptions;

  constructor(options: HostReleasesOptions) {
    this.#options = options;
  }

  /**
   * Call it before a Gslb's claims are replaced with `keptHosts`.
   *
   * @returns `requeued` if the Gslb has been moved behind the queued ones, which happens once; `slices` if it must wait for an
   *   unfinished large Gslb of its namespace
   */
  delayRelease(key: string, keptHosts: readonly string[]): "requeued" | "slices" | undefined {
    const { controller, order, slices } = this.#options;
    const mayRequeue = !order.isMovedToBack(key) && controller.counts.queued > 0;
    const hasSlicesAhead = !slices.has(key) && slices.isBusyWithNamespaceOf(key);
    if (!(mayRequeue || hasSlicesAhead) || !this.#givesUpHost(key, keptHosts)) return undefined;
    if (!mayRequeue) return "slices";
    order.moveToBack(key);
    return "requeued";
  }

  onDeleted(key: string): void {
    const { slices, forget } = this.#options;
    slices.cancel(key);
    const wait = this.delayRelease(key, []);
    if (wait === "requeued") return;
    const job = `${key} deleted`;
    if (wait === undefined && !this.#isLarge(key)) forget(key);
    else if (!slices.has(job)) slices.start(job, this.#forgetUnlessRecreated(key));
  }

  #givesUpHost(key: string, keptHosts: readonly string[]): boolean {
    const kept = new Set(keptHosts.map(canonicalName));
    return this.#options.claims.ownedBy(key).some((host) => !kept.has(host));
  }

  #isLarge(key: string): boolean {
    return this.#options.slicing.isSliced(this.#options.trackedHosts.countOf(key));
  }

  *#forgetUnlessRecreated(key: string): Steps {
    const { exists, releaseHosts, trackedHosts, forget, scheduler } = this.#options;
    yield;
    // A large Gslb's records stay until peer-only records can replace them.
    // If it is recreated meanwhile, its plan is queued behind this job.
    if (!exists(key) && this.#isLarge(key)) {
      releaseHosts(key);
      yield* trackedHosts.retain(key, new Set());
    }
    if (!exists(key)) forget(key);
    scheduler.publishBatch();
  }
}
