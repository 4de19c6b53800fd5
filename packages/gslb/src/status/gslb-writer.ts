import type { Controller, EventNote, ReconcileResult } from "@meridian/controller";
import { findCondition, isNotFound, objectKey } from "@meridian/kube";
import { traced, type Runtime, type Span } from "@meridian/runtime";
import { backgroundClock } from "@meridian/runtime/internal";
import type { PlanChanges } from "../decide/cluster-change.ts";
import type { GslbPlan } from "../decide/plan-gslb.ts";
import { recordDecisions, type LatestPlan } from "../decide/record-decisions.ts";
import { overwriteProblem, staticRecordsIn } from "../decide/static-records.ts";
import type { DnsEndpoint, DnsEndpointRecord } from "../resources/dns-endpoint.ts";
import type { Gslb } from "../resources/gslb.ts";
import type { EndpointCache } from "../publish/indexed-endpoint.ts";
import { CacheLag } from "../cache/cache-lag.ts";
import { shortText, withClause } from "../text/short-text.ts";
import { desiredEndpoint, endpointProblem, hasEndpoint, withRecords } from "./desired-dns-endpoint.ts";
import { EndpointClient } from "./endpoint-client.ts";
import { clusterChangeEvents } from "./gslb-events.ts";
import { GslbClient, type GslbClientOptions } from "./gslb-client.ts";
import { isTooLargeWrite, isRejectedOrWebhookDown } from "./api-errors.ts";
import { smallerStatuses } from "./smaller-statuses.ts";
import { writeController, type WritingObservers } from "./write-controller.ts";

export interface GslbWriterOptions extends GslbClientOptions, WritingObservers {
  readonly cache: EndpointCache;
  /** Only the leader writes to the API server. */
  readonly isLeader: () => boolean;
  /** Whether any Gslb is queued for planning. */
  readonly isPlanning: () => boolean;
  /** Called when the API server starts or stops rejecting a Gslb's writes, so that its status can report it. */
  readonly onRejectionChange: (key: string) => void;
}

export interface PlannedGslb extends LatestPlan {
  readonly gslb: Omit<Gslb, "status">;
  readonly span: Span;
}

interface PendingWrite extends PlannedGslb {
  /** When the write stops waiting for a quiet period, in monotonic milliseconds. */
  readonly dueMs: number;
  /** When its plan last changed, in monotonic milliseconds. */
  readonly changedAtMs: number;
  /** Unrecorded events of this and earlier plans. A failover gets an event even if it ended before the write. */
  readonly notes: EventNote[];
}

/** Writes spend most of their time waiting for the API server, so several run in parallel. */
const concurrency = 8;
/**
 * Writes wait until no plan has changed for this long. That gives DNS answers and peer traffic priority, and skips
 * transient plans that a peer's next update replaces within about 100 ms.
 */
const quietMs = 150;
/** Without a quiet period, each worker proceeds after this long: a few changes are written soon, and a burst slowly. */
const trickleMs = 1_000;
/** Plans that have waited this long are written at full speed, provided that no Gslb is queued for planning. */
const waitMsMax = 10_000;
/** A plan that is still unwritten this long after its last change is held up by other Gslbs' churn, so the workers stop waiting. */
const starvedMs = 20_000;
/** How many earlier events are kept for a Gslb that keeps changing while nothing can be written. */
const earlierNotesMax = 16;

/**
 * Writes plans to the API server after the DNS answers have changed: first the DNSEndpoint, then the status, then
 * events, each only if it differs. Only the latest plan of a Gslb is written.
 */
export class GslbWriter {
  readonly controller: Controller;
  readonly #runtime: Pick<Runtime, "clock" | "log">;
  readonly #options: GslbWriterOptions;
  readonly #client: GslbClient;
  readonly #endpoints: EndpointClient;
  readonly #lag = new CacheLag();
  readonly #pending = new Map<string, PendingWrite>();
  readonly #rejections = new Map<string, string>();
  /** The Gslbs whose whole status is rejected for its size. */
  readonly #withLargeStatus = new Set<string>();
  /** The Gslbs whose status is rejected for another reason. No condition can report that, so each gets one event. */
  readonly #withRefusedStatus = new Set<string>();
  #quietAtMs = 0;
  /** No worker waits before this time, because the starved plans are queued behind the others. */
  #catchUpUntilMs = 0;
  #isDraining = false;

  constructor(runtime: Pick<Runtime, "clock" | "log">, options: GslbWriterOptions) {
    const { client, cache, events } = options;
    this.#runtime = runtime;
    this.#options = options;
    this.#client = new GslbClient(runtime.clock, { client, cache, events });
    this.#endpoints = new EndpointClient(client, runtime);
    this.controller = writeController(runtime, options, {
      name: "gslb-writer",
      concurrency,
      reconcile: (key, signal) => this.#reconcile(key, signal),
    });
  }

  /** Returns a Gslb with its pending status applied, or `undefined` if it has been deleted. */
  get(key: string): Gslb | undefined {
    const gslb = this.#client.get(key);
    const pending = this.#pending.get(key);
    const isAhead =
      gslb !== undefined && pending !== undefined && gslb.metadata.uid === pending.gslb.metadata.uid;
    return isAhead ? { ...gslb, status: pending.plan.status } : gslb;
  }

  /** The API server's message when it first rejected the Gslb's DNSEndpoint, or `undefined` if writes succeed. */
  rejection(key: string): string | undefined {
    return this.#rejections.get(key);
  }

  /** Whether the API server has rejected the Gslb's whole status for its size. */
  isStatusTooLarge(key: string): boolean {
    return this.#withLargeStatus.has(key);
  }

  /** Queues a plan for writing, replacing any pending plan of the same Gslb. */
  write(planned: PlannedGslb, changes: PlanChanges): void {
    const key = objectKey(planned.gslb.metadata);
    if (!this.#options.isLeader()) return this.forget(key);
    const nowMs = this.#runtime.clock.monotonicMs();
    // Most reconciles change nothing, such as after a Pod is added, and a large cluster has a steady stream of them.
    if (changes.needsWrite) this.#quietAtMs = nowMs + quietMs;
    const before = this.#pending.get(key);
    const { dueMs = nowMs + waitMsMax, notes = [] } = before ?? {};
    const changedAtMs = before === undefined || changes.needsWrite ? nowMs : before.changedAtMs;
    const unrecorded = [...notes.slice(-earlierNotesMax), ...clusterChangeEvents(changes)];
    this.#pending.set(key, { dueMs, changedAtMs, notes: unrecorded, ...planned });
    this.controller.enqueue(key);
  }

  /** Stops waiting for quiet periods. Resolves when only failed writes are left. */
  drain(): Promise<void> {
    this.#isDraining = true;
    return this.controller.idle();
  }

  /** Drops the state of a Gslb that was deleted, or that another replica now writes. */
  forget(key: string): void {
    this.#pending.delete(key);
    this.#rejections.delete(key);
    this.#withLargeStatus.delete(key);
    this.#withRefusedStatus.delete(key);
    this.#lag.caughtUp(key);
    this.#client.forget(key);
    this.#endpoints.forget(key);
  }

  async #reconcile(key: string, signal: AbortSignal): Promise<ReconcileResult> {
    await this.#waitForQuiet(key, signal);
    const planned = this.#pending.get(key);
    const gslb = this.#client.get(key);
    // If the Gslb was deleted or its spec has changed, another reconcile will follow.
    if (planned === undefined || gslb === undefined || !isSameSpec(gslb, planned.gslb)) return undefined;
    if (!this.#options.isLeader()) return this.forget(key);
    try {
      return await this.#write(gslb, planned, signal);
    } finally {
      if (this.#client.get(key) === undefined) this.forget(key);
    }
  }

  /** Always yields to the event loop, so that thousands of plans that need no write do not delay network I/O. */
  async #waitForQuiet(key: string, signal: AbortSignal): Promise<void> {
    const clock = backgroundClock(this.#runtime.clock);
    const { dueMs = 0, changedAtMs = Infinity } = this.#pending.get(key) ?? {};
    const latestMs = clock.monotonicMs() + trickleMs;
    const isRejected = this.#rejections.has(key) || this.#withLargeStatus.has(key);
    if (clock.monotonicMs() >= changedAtMs + starvedMs && !isRejected) this.#catchUpUntilMs = latestMs;
    const remainingMs = (): number => {
      const nowMs = clock.monotonicMs();
      if (this.#isDraining || nowMs < this.#catchUpUntilMs) return 0;
      const untilMs = this.#options.isPlanning() ? nowMs + quietMs : Math.min(this.#quietAtMs, dueMs);
      return Math.max(0, Math.round(Math.min(untilMs, latestMs) - nowMs));
    };
    do await clock.sleep(remainingMs(), signal);
    while (remainingMs() > 0);
  }

  async #write(gslb: Gslb, planned: PendingWrite, signal: AbortSignal): Promise<ReconcileResult> {
    const key = objectKey(gslb.metadata);
    const { plan } = planned;
    await this.#writeEndpoint(gslb, planned, signal);
    if (this.#rejections.delete(key)) return this.#options.onRejectionChange(key);
    const isWritten = await this.#writeStatus(gslb, plan, signal);
    if (!isWritten) return this.#lag.behind(key);
    this.#lag.caughtUp(key);
    const next = this.#pending.get(key);
    if (next === planned || next === undefined) this.#pending.delete(key);
    else this.#pending.set(key, { ...next, dueMs: this.#runtime.clock.monotonicMs() + waitMsMax });
    return undefined;
  }

  /** Writes a plan's status and records pending events. @returns false if the Gslb was changed or deleted meanwhile */
  async #writeStatus(gslb: Gslb, plan: GslbPlan, signal: AbortSignal): Promise<boolean> {
    const key = objectKey(gslb.metadata);
    try {
      const isWritten = await this.#client.writeStatus(gslb, plan.status, signal);
      if (isWritten && this.#withLargeStatus.delete(key)) this.#options.onRejectionChange(key);
      this.#withRefusedStatus.delete(key);
      this.#recordNotes(gslb);
      return isWritten;
    } catch (error) {
      if (isTooLargeWrite(error)) await this.#writeSmallerStatus(gslb, plan, signal);
      else if (isRejectedOrWebhookDown(error))
        this.#reportRefusedStatus(gslb, error.status.message ?? error.message);
      throw error;
    }
  }

  #reportRefusedStatus(gslb: Gslb, cause: string): void {
    const key = objectKey(gslb.metadata);
    if (this.#withRefusedStatus.has(key)) return;
    this.#withRefusedStatus.add(key);
    const effect =
      "DNS answers still follow health, but the status is out of date; check admission policies and RBAC permissions";
    const message = withClause(`the API server rejected the status: ${cause}`, effect);
    this.#options.events.record(gslb, { type: "Warning", reason: "StatusRefused", message });
  }

  async #writeSmallerStatus(gslb: Gslb, plan: GslbPlan, signal: AbortSignal): Promise<void> {
    const key = objectKey(gslb.metadata);
    if (!this.#withLargeStatus.has(key)) {
      this.#withLargeStatus.add(key);
      this.#options.onRejectionChange(key);
    }
    if (!reportsProblem(plan)) return;
    for (const status of smallerStatuses(plan.status, gslb.status))
      try {
        await this.#client.writeStatus(gslb, status, signal);
        return this.#recordNotes(gslb);
      } catch (error) {
        if (!isTooLargeWrite(error)) throw error;
      }
  }

  #recordNotes(gslb: Gslb): void {
    const notes = this.#pending.get(objectKey(gslb.metadata))?.notes.splice(0) ?? [];
    for (const note of notes) this.#options.events.record(gslb, note);
  }

  async #writeEndpoint(gslb: Gslb, planned: PlannedGslb, signal: AbortSignal): Promise<void> {
    const { plan, span } = planned;
    const key = objectKey(gslb.metadata);
    const { log } = this.#runtime;
    const { records } = plan;
    const stored = this.#options.cache.endpoints.lister.get(key);
    if (records === undefined || !hasEndpoint(gslb, stored)) return;
    try {
      if (stored === undefined) log.info("Creating a new DNSEndpoint", { gslb: key });
      await traced(span.child("SaveDNSEndpoint"), () =>
        this.#endpoints.write({
          desired: desiredEndpoint(gslb, records),
          mutate: (current) => this.#withRecordsIfFree(current, gslb, records),
          current: stored,
          decisions: recordDecisions(planned),
          signal,
        }),
      );
    } catch (error) {
      if (!signal.aborted) log.warn("Failed to update DNSEndpoint", { gslb: key, error });
      const cause = blockingCause(error);
      if (cause === undefined) throw error;
      // A retry is unlikely to succeed soon, so the next plan reports the rejection in the status. A retry can come before that plan.
      if (!this.#rejections.has(key)) {
        this.#rejections.set(key, cause);
        this.#options.onRejectionChange(key);
      } else if (reportsProblem(plan)) await this.#writeStatus(gslb, plan, signal);
      throw error;
    }
  }

  /** Repeats the plan's checks, because the cache may have lacked this version. Throws, so that no status reports a write. */
  #withRecordsIfFree(current: DnsEndpoint, gslb: Gslb, records: readonly DnsEndpointRecord[]): DnsEndpoint {
    const staticRecords = staticRecordsIn(current, () => gslb);
    const message = endpointProblem(current, gslb) ?? overwriteProblem(gslb, staticRecords, records);
    if (message === undefined) return withRecords(current, gslb, records);
    this.#options.events.record(gslb, { type: "Warning", reason: "DNSEndpointNotOwned", message });
    throw new Error(message);
  }
}

/** Why a DNSEndpoint cannot be written until someone intervenes. `undefined` for any other failure. */
function blockingCause(error: unknown): string | undefined {
  if (isNotFound(error)) return "its CRD or namespace does not exist";
  return isRejectedOrWebhookDown(error) ? shortText(error.status.message ?? error.message) : undefined;
}

/** False for a plan that was made before its write was rejected. */
function reportsProblem({ status }: GslbPlan): boolean {
  return findCondition(status.conditions, "Programmed")?.status !== "True";
}

function isSameSpec(a: Gslb, b: Gslb): boolean {
  return a.metadata.uid === b.metadata.uid && a.metadata.generation === b.metadata.generation;
}
