import { objectKey } from "@meridian/kube";
import { hasNewCheck } from "../budget/settings-cost.ts";
import { recordDecisions, type LatestPlan } from "../decide/record-decisions.ts";
import type { DnsEndpoint } from "../resources/dns-endpoint.ts";
import type { Gslb, GslbStatus } from "../resources/gslb.ts";
import { decisionAnnotator } from "../status/decision-annotation.ts";
import { isUpToDate } from "../status/desired-dns-endpoint.ts";
import { isSameStatus } from "../status/same-status.ts";
import type { SlicedWork } from "../tasks/sliced-work.ts";
import { finish, type Steps } from "../tasks/steps.ts";
import { hasOutdatedEndpoint } from "../text/stored-messages.ts";
import type { DecodedObjects } from "./decoded-objects.ts";
import type { PlanSlicing } from "./plan-slicing.ts";

export interface StoredPlansOptions {
  readonly slices: SlicedWork;
  readonly slicing: PlanSlicing;
  readonly decoded: DecodedObjects;
  readonly latest: (key: string) => LatestPlan | undefined;
  readonly enqueue: (key: string) => void;
}

/** No version of the CRD prunes these. Planning reads hosts and last known addresses from them. */
const statusFields = ["servers", "loadBalancer", "serviceHealth", "healthyRecords"] as const;

/** Enqueues a Gslb whose status or DNSEndpoint differs from its plan, because another replica or a user has written it. */
export class StoredPlans {
  readonly #options: StoredPlansOptions;

  constructor(options: StoredPlansOptions) {
    this.#options = options;
  }

  checkStatus(old: Gslb, gslb: Gslb): void {
    const { slices, slicing, latest, enqueue } = this.#options;
    const key = objectKey(gslb.metadata);
    // This decides where an invalid Gslb's last valid strategy comes from.
    if (hasOutdatedEndpoint(old) !== hasOutdatedEndpoint(gslb)) enqueue(key);
    // The budget refuses new health checks before it stops running ones.
    if (hasNewCheck(old) !== hasNewCheck(gslb)) enqueue(key);
    const plan = latest(key)?.plan;
    const job = `${key} status`;
    // If the previous check is cancelled, the old status is unverified, so compare only with the plan.
    const known = slices.cancel(job) ? [plan?.status] : [plan?.status, old.status];
    const steps = this.#compareStatus(gslb, known);
    if (slicing.isSliced(plan?.hosts.length ?? 0)) slices.start(job, steps);
    else finish(steps);
  }

  checkEndpoint(gslb: Gslb, stored: DnsEndpoint): void {
    const { slices, slicing, enqueue } = this.#options;
    const key = objectKey(gslb.metadata);
    const latest = this.#options.latest(key);
    if (latest === undefined) return enqueue(key);
    const steps = this.#compareEndpoint(latest, gslb, stored);
    const job = `${key} stored`;
    slices.cancel(job);
    if (slicing.isPlanSliced(latest.plan)) slices.start(job, steps);
    else finish(steps);
  }

  *#compareStatus({ metadata, status }: Gslb, known: readonly (GslbStatus | undefined)[]): Steps {
    for (const each of known) if (yield* isSameStatus(each, status, statusFields)) return;
    this.#options.enqueue(objectKey(metadata));
  }

  *#compareEndpoint(latest: LatestPlan, gslb: Gslb, stored: DnsEndpoint): Steps {
    const { decoded, enqueue } = this.#options;
    const key = objectKey(gslb.metadata);
    const isAsPlanned = isUpToDate(stored, gslb, latest.plan.records);
    // The budget does not cover records that someone else has written.
    decoded.keep(key, { stored: isAsPlanned ? stored : undefined });
    if (!isAsPlanned) return enqueue(key);
    yield;
    const annotate = yield* decisionAnnotator(recordDecisions(latest));
    yield;
    if (annotate(stored) !== stored) enqueue(key);
  }
}
