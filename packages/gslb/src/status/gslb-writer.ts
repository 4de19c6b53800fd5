import type { Controller, EventNote, ReconcileResult } from "@meridian/controller";
import { deepEqual, objectKey } from "@meridian/kube";
import { traced, type Runtime, type Span } from "@meridian/runtime";
import type { GslbPlan } from "../decide/plan-gslb.ts";
import type { Gslb } from "../resources/gslb.ts";
import type { EndpointCache } from "../publish/indexed-endpoint.ts";
import { CacheLag } from "../cache/cache-lag.ts";
import { hasEndpoint } from "./endpoint-object.ts";
import { pickNotes } from "./gslb-events.ts";
import { GslbObjects, type GslbObjectsOptions } from "./gslb-objects.ts";
import { isWriteRejected } from "./write-rejection.ts";
import { writingController, type WritingObservers } from "./writing-controller.ts";

/** What plans are written with. */
export interface GslbWriterOptions extends GslbObjectsOptions, WritingObservers {
  readonly cache: EndpointCache;
  /** Whether what is decided is written here: of several replicas only one does. Default: it is. */
  readonly isWriting?: () => boolean;
  /** The API server refuses what is written for a Gslb, or takes it after all: its status is to say so. */
  readonly onRefusal: (key: string) => void;
}

/** A plan, the Gslb as it was made of it, and the span of that pass. */
export interface PlannedGslb {
  readonly gslb: Gslb;
  readonly plan: GslbPlan;
  readonly span: Span;
}

interface Unwritten extends PlannedGslb {
  /** From when on it waits for no calm any more, by the clock that only rises. */
  readonly dueMs: number;
  /** What is still to be told of the plans until this one: a failover is an event also where it was over before it was written. */
  readonly notes: EventNote[];
}

/** Gslbs that are written at once: what takes time is the API server. */
const concurrency = 8;
/**
 * Writing waits until nothing was decided for so long. Answers and peers come first, and what holds only until a peer's next
 * word, which follows within a tenth of a second, is never written.
 */
const calmMs = 150;
/** Where no calm comes, each of the writers goes on after this: a few changes are written soon, and a burst in a trickle. */
const trickleMs = 1_000;
/** What has waited for so long is written as fast as the API server takes it, while no Gslb waits to be planned. */
const waitMsMax = 10_000;
/** Of a Gslb that changes on and on while nothing can be written, the last events are kept. */
const earlierNotesMax = 16;

/**
 * Writes what was decided for Gslbs into the API server, behind the answers (ADR 22): the DNSEndpoint, the status
 * and events, in this order and only where they differ. Of several plans for one Gslb the last is written.
 */
export class GslbWriter {
  readonly controller: Controller;
  readonly #runtime: Pick<Runtime, "clock" | "log">;
  readonly #options: GslbWriterOptions;
  readonly #isDeciding: () => boolean;
  readonly #objects: GslbObjects;
  readonly #lag = new CacheLag();
  readonly #unwritten = new Map<string, Unwritten>();
  readonly #refusals = new Map<string, string>();
  #calmAtMs = 0;
  #isDraining = false;

  /** @param isDeciding whether Gslbs wait to be planned */
  constructor(
    runtime: Pick<Runtime, "clock" | "log">,
    options: GslbWriterOptions,
    isDeciding: () => boolean,
  ) {
    this.#isDeciding = isDeciding;
    this.#runtime = runtime;
    this.#options = options;
    this.#objects = new GslbObjects(options);
    this.controller = writingController(runtime, options, {
      name: "gslb-writer",
      concurrency,
      reconcile: (key, signal) => this.#reconcile(key, signal),
    });
  }

  /** A Gslb as it will be once everything is written; `undefined` where it is gone. */
  get(key: string): Gslb | undefined {
    const gslb = this.#objects.get(key);
    const unwritten = this.#unwritten.get(key);
    const isAhead =
      gslb !== undefined && unwritten !== undefined && gslb.metadata.uid === unwritten.gslb.metadata.uid;
    return isAhead ? { ...gslb, status: unwritten.plan.status } : gslb;
  }

  /** What the API server said when it began to refuse a Gslb's DNSEndpoint; `undefined` while it takes it. */
  refusal(key: string): string | undefined {
    return this.#refusals.get(key);
  }

  /** Has a plan written soon, in place of any earlier one that is not yet. */
  write(planned: PlannedGslb, before: GslbPlan | undefined): void {
    const key = objectKey(planned.gslb.metadata);
    if (!this.#isWriting) return this.forget(key);
    const nowMs = this.#runtime.clock.monotonicMs();
    // Most passes change nothing, as for one Pod more or less, and a large cluster has no end of them.
    if (!isSamePlan(planned.plan, before)) this.#calmAtMs = nowMs + calmMs;
    const { dueMs = nowMs + waitMsMax, notes = [] } = this.#unwritten.get(key) ?? {};
    const untold = [...notes.slice(-earlierNotesMax), ...pickNotes(before, planned.plan)];
    this.#unwritten.set(key, { dueMs, notes: untold, ...planned });
    this.controller.enqueue(key);
  }

  /** Waits for no calm from now on; resolves when nothing is left to write but what has failed. */
  drain(): Promise<void> {
    this.#isDraining = true;
    return this.controller.idle();
  }

  /** The Gslb is gone, or another replica's to write. */
  forget(key: string): void {
    this.#unwritten.delete(key);
    this.#refusals.delete(key);
    this.#lag.caughtUp(key);
    this.#objects.forget(key);
  }

  get #isWriting(): boolean {
    return this.#options.isWriting?.() ?? true;
  }

  async #reconcile(key: string, signal: AbortSignal): Promise<ReconcileResult> {
    await this.#untilCalm(key, signal);
    const planned = this.#unwritten.get(key);
    const gslb = this.#objects.get(key);
    // For one that is gone, or has another spec by now, a pass is due.
    if (planned === undefined || gslb === undefined || !isSameSpec(gslb, planned.gslb)) return undefined;
    if (!this.#isWriting) return this.forget(key);
    try {
      return await this.#write(gslb, planned, signal);
    } finally {
      if (this.#objects.get(key) === undefined) this.forget(key);
    }
  }

  /** Always waits a turn: thousands of plans that need no write must not keep sockets waiting. */
  async #untilCalm(key: string, signal: AbortSignal): Promise<void> {
    const { clock } = this.#runtime;
    const dueMs = this.#unwritten.get(key)?.dueMs ?? 0;
    const latestMs = clock.monotonicMs() + trickleMs;
    const restMs = (): number => {
      if (this.#isDraining) return 0;
      const nowMs = clock.monotonicMs();
      const untilMs = this.#isDeciding() ? nowMs + calmMs : Math.min(this.#calmAtMs, dueMs);
      return Math.max(0, Math.round(Math.min(untilMs, latestMs) - nowMs));
    };
    do await clock.sleep(restMs(), signal);
    while (restMs() > 0);
  }

  async #write(gslb: Gslb, planned: Unwritten, signal: AbortSignal): Promise<ReconcileResult> {
    const key = objectKey(gslb.metadata);
    const { plan } = planned;
    await this.#writeEndpoint(gslb, planned, signal);
    if (this.#refusals.delete(key)) return this.#options.onRefusal(key);
    const isWritten = await this.#writeStatus(gslb, plan, signal);
    if (!isWritten) return this.#lag.behind(key);
    this.#lag.caughtUp(key);
    const next = this.#unwritten.get(key);
    if (next === planned || next === undefined) this.#unwritten.delete(key);
    else this.#unwritten.set(key, { ...next, dueMs: this.#runtime.clock.monotonicMs() + waitMsMax });
    return undefined;
  }

  /** Writes a plan's status, and the events that are due. @returns false where somebody else wrote the Gslb first */
  async #writeStatus(gslb: Gslb, { status }: GslbPlan, signal: AbortSignal): Promise<boolean> {
    const isWritten = await this.#objects.writeStatus(gslb, status, signal);
    const notes = this.#unwritten.get(objectKey(gslb.metadata))?.notes.splice(0) ?? [];
    for (const note of notes) this.#options.events.record(gslb, note);
    return isWritten;
  }

  async #writeEndpoint(gslb: Gslb, { plan, span }: PlannedGslb, signal: AbortSignal): Promise<void> {
    const key = objectKey(gslb.metadata);
    const { log } = this.#runtime;
    const { records } = plan;
    const stored = this.#options.cache.endpoints.lister.get(key);
    if (records === undefined || !hasEndpoint(gslb, stored)) return;
    try {
      if (stored === undefined) log.info("Creating a new DNSEndpoint", { gslb: key });
      await traced(span.child("SaveDNSEndpoint"), () =>
        this.#objects.writeEndpoint(gslb, stored, { records, signal }),
      );
    } catch (error) {
      if (!signal.aborted) log.warn("Failed to update DNSEndpoint", { gslb: key, error });
      if (!isWriteRejected(error)) throw error;
      // Trying again will hardly help, so the Gslb's user is told, by the next plan.
      if (this.#refusals.has(key)) await this.#writeStatus(gslb, plan, signal);
      else {
        this.#refusals.set(key, error.status.message ?? error.message);
        this.#options.onRefusal(key);
      }
      throw error;
    }
  }
}

function isSamePlan(a: GslbPlan, b: GslbPlan | undefined): boolean {
  return deepEqual(a.records, b?.records) && deepEqual(a.status, b?.status);
}

function isSameSpec(a: Gslb, b: Gslb): boolean {
  return a.metadata.uid === b.metadata.uid && a.metadata.generation === b.metadata.generation;
}
