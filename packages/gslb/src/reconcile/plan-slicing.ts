import type { Clock } from "@meridian/runtime";
import type { GslbPolicy } from "../decide/gslb-policy.ts";
import type { HostPlan } from "../decide/host-plan.ts";
import type { GslbPlan } from "../decide/plan-gslb.ts";
import { publishedPolicyText } from "../protocol/policy-text.ts";
import type { SlicedWork } from "../tasks/sliced-work.ts";
import { unslicedHostsMax, type Steps } from "../tasks/steps.ts";
import { unthrottledHosts } from "./reconcile-scheduler.ts";

/** A plan of few hosts continues in slices once their `sizeOf` exceeds this, which takes a few milliseconds. */
const unslicedSizeMax = 2_000;
/** So does a plan of dozens of hosts after this long. New hosts take several times longer than known ones. */
const unslicedMsMax = 20;

/** Decides which work on a Gslb's plan is done in slices. None is until the slices run. */
export class PlanSlicing {
  readonly #clock: Pick<Clock, "monotonicMs">;
  readonly #slices: Pick<SlicedWork, "isRunning">;
  /** The size of the hosts that were planned since `sliceIfLarge` last began. */
  #plannedSize = 0;

  constructor(clock: Pick<Clock, "monotonicMs">, slices: Pick<SlicedWork, "isRunning">) {
    this.#clock = clock;
    this.#slices = slices;
  }

  isSliced(hostCount: number): boolean {
    return hostCount > unslicedHostsMax && this.#slices.isRunning;
  }

  /** Like `isSliced`, for a finished plan, whose size is known. */
  isPlanSliced({ hosts, policy }: GslbPlan): boolean {
    if (this.isSliced(hosts.length)) return true;
    const size = hosts.reduce((sum, host) => sum + sizeOf(host, policy.policy), 0);
    return size > unslicedSizeMax && this.#slices.isRunning;
  }

  onHostPlanned(plan: HostPlan, policy: GslbPolicy | undefined): void {
    this.#plannedSize += sizeOf(plan, policy);
  }

  /** Does not yield until the plan turns out to be large or slow. That also depends on peers, and on what has changed. */
  *sliceIfLarge(steps: Steps, hostCount: number): Steps {
    this.#plannedSize = 0;
    const deadlineMs = this.#clock.monotonicMs() + unslicedMsMax;
    const isLarge = (): boolean =>
      this.#plannedSize > unslicedSizeMax ||
      (hostCount > unthrottledHosts && this.#clock.monotonicMs() > deadlineMs);
    while (!isLarge() || !this.#slices.isRunning) if (steps.next().done === true) return;
    yield* steps;
  }
}

/** The work of planning a host, in addresses. A policy counts by its length. */
function sizeOf({ exposed, filteredOut = [], views }: HostPlan, policy: GslbPolicy | undefined): number {
  let size =
    exposed.A.length + exposed.AAAA.length + filteredOut.length + publishedPolicyText(policy).length / 16;
  for (const { targets, policyText = "" } of views) size += targets.length + policyText.length / 64;
  return size;
}
