import { Controller, type ControllerMeter, type Lister, type ReconcileResult } from "@meridian/controller";
import { deepEqual, findCondition, objectKey, type Ingress } from "@meridian/kube";
import { traced, type Runtime, type Span } from "@meridian/runtime";
import { withConditions } from "../decide/gslb-conditions.ts";
import type { ReferenceOutcome } from "../decide/gslb-snapshot.ts";
import type { GslbPlan } from "../decide/plan-gslb.ts";
import type { Gslb, GslbStatus } from "../resources/gslb.ts";
import type { EndpointCopies } from "../zones/booked-endpoint.ts";
import { CopyLag } from "./copy-lag.ts";
import { writeEmbeddedIngress } from "./embedded-ingress-writer.ts";
import { hasEndpoint } from "./endpoint-object.ts";
import { pickNotes } from "./gslb-events.ts";
import { GslbObjects, type GslbObjectsOptions } from "./gslb-objects.ts";
import { isRefusal, refusedMs } from "./refusal.ts";

/** What plans are written with. */
export interface GslbWriterOptions extends GslbObjectsOptions {
  readonly copies: EndpointCopies & { readonly ingresses: { readonly lister: Pick<Lister<Ingress>, "get"> } };
  readonly meter?: ControllerMeter;
  /** Whether what is decided is written here: of several replicas only one does. Default: it is. */
  readonly isWriting?: () => boolean;
  /** A plan was made from what does not hold: the API server refuses the embedded Ingress, or takes it after all. */
  readonly onOutdated: (key: string) => void;
  /** A write failed, and is tried again. */
  readonly onFailure: (key: string) => void;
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
}

interface RefusedIngress {
  /** Whose spec it was. */
  readonly gslb: Gslb;
  readonly outcome: ReferenceOutcome;
  readonly retryAtMs: number;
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
/** What has waited for so long is written as fast as the API server takes it. */
const waitMsMax = 10_000;

/**
 * Writes what was decided for Gslbs into the API server, behind the answers (ADR 22): the embedded Ingress, the DNSEndpoint,
 * the status and events, in this order and only where they differ. Of several plans for one Gslb the last is written.
 */
export class GslbWriter {
  readonly controller: Controller;
  readonly #runtime: Pick<Runtime, "clock" | "log">;
  readonly #options: GslbWriterOptions;
  readonly #objects: GslbObjects;
  readonly #lag = new CopyLag();
  readonly #unwritten = new Map<string, Unwritten>();
  /** The plan of each Gslb that was last written, here or by the replica that leads. */
  readonly #written = new Map<string, GslbPlan>();
  readonly #refusedIngresses = new Map<string, RefusedIngress>();
  #calmAtMs = 0;
  #isDraining = false;

  constructor(runtime: Pick<Runtime, "clock" | "log">, options: GslbWriterOptions) {
    this.#runtime = runtime;
    this.#options = options;
    this.#objects = new GslbObjects(options);
    this.controller = new Controller(runtime, {
      name: "gslb-writer",
      concurrency,
      retryMsMax: 30_000,
      ...(options.meter === undefined ? {} : { meter: options.meter }),
      reconcile: (key, signal) =>
        this.#reconcile(key, signal).catch((error: unknown) => {
          if (!signal.aborted) options.onFailure(key);
          throw error;
        }),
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

  /** Why the API server did not take a Gslb's embedded Ingress when that was last tried. */
  refusedIngress(gslb: Gslb): ReferenceOutcome | undefined {
    return this.#refusalOf(gslb)?.outcome;
  }

  /** Has a plan written soon, in place of any earlier one that is not yet. */
  write(planned: PlannedGslb): void {
    const key = objectKey(planned.gslb.metadata);
    if (!this.#isWriting) return this.#leaveToLeader(key, planned);
    const nowMs = this.#runtime.clock.monotonicMs();
    // Most passes change nothing, as for one Pod more or less, and a large cluster has no end of them.
    const isNews = !isSamePlan(planned.plan, this.#unwritten.get(key)?.plan ?? this.#written.get(key));
    if (isNews && !this.#isDraining) this.#calmAtMs = nowMs + calmMs;
    this.#unwritten.set(key, { ...planned, dueMs: this.#unwritten.get(key)?.dueMs ?? nowMs + waitMsMax });
    this.controller.enqueue(key);
  }

  /** Waits for no calm from now on; resolves when nothing is left to write but what has failed. */
  drain(): Promise<void> {
    this.#isDraining = true;
    return this.controller.idle();
  }

  /** The Gslb is gone. */
  forget(key: string): void {
    this.#unwritten.delete(key);
    this.#written.delete(key);
    this.#refusedIngresses.delete(key);
    this.#lag.caughtUp(key);
    this.#objects.forget(key);
  }

  get #isWriting(): boolean {
    return this.#options.isWriting?.() ?? true;
  }

  #leaveToLeader(key: string, { plan }: PlannedGslb): void {
    this.forget(key);
    this.#written.set(key, plan);
  }

  async #reconcile(key: string, signal: AbortSignal): Promise<ReconcileResult> {
    await this.#untilCalm(key, signal);
    const planned = this.#unwritten.get(key);
    const gslb = this.#objects.get(key);
    // For one that is gone, or has another spec by now, a pass is due.
    if (planned === undefined || gslb === undefined || !isSameSpec(gslb, planned.gslb)) return undefined;
    if (!this.#isWriting) return this.#leaveToLeader(key, planned);
    try {
      return await this.#write(gslb, planned, signal);
    } finally {
      if (this.#objects.get(key) === undefined) this.forget(key);
    }
  }

  /** Always waits a turn: thousands of plans that need no write must not keep sockets waiting. */
  async #untilCalm(key: string, signal: AbortSignal): Promise<void> {
    const { clock } = this.#runtime;
    const dueMs = Math.min(this.#unwritten.get(key)?.dueMs ?? 0, clock.monotonicMs() + trickleMs);
    const restMs = (): number =>
      Math.max(0, Math.round(Math.min(this.#calmAtMs, dueMs) - clock.monotonicMs()));
    do await clock.sleep(restMs(), signal);
    while (restMs() > 0);
  }

  async #write(gslb: Gslb, planned: Unwritten, signal: AbortSignal): Promise<ReconcileResult> {
    const key = objectKey(gslb.metadata);
    const { plan } = planned;
    if (await this.#writeIngress(gslb, signal)) {
      this.#unwritten.delete(key);
      return this.#options.onOutdated(key);
    }
    await this.#writeEndpoint(gslb, planned, signal);
    const isWritten = await this.#objects.writeStatus(gslb, plan.status, signal);
    for (const note of pickNotes(this.#written.get(key), plan)) this.#options.events.record(gslb, note);
    this.#written.set(key, plan);
    // Somebody else wrote it first.
    if (!isWritten) return this.#lag.behind(key);
    this.#lag.caughtUp(key);
    const next = this.#unwritten.get(key);
    if (next === planned || next === undefined) this.#unwritten.delete(key);
    else this.#unwritten.set(key, { ...next, dueMs: this.#runtime.clock.monotonicMs() + waitMsMax });
    return undefined;
  }

  /** @returns whether the API server has just refused it, or taken what it refused: the plan is then made anew */
  async #writeIngress(gslb: Gslb, signal: AbortSignal): Promise<boolean> {
    const key = objectKey(gslb.metadata);
    const { clock, log } = this.#runtime;
    const { client, copies } = this.#options;
    const before = this.#refusalOf(gslb);
    if (before !== undefined && clock.monotonicMs() < before.retryAtMs) return false;
    const outcome = await writeEmbeddedIngress(gslb, { client, copies, log, signal });
    if (outcome === undefined) this.#refusedIngresses.delete(key);
    else this.#refusedIngresses.set(key, { gslb, outcome, retryAtMs: clock.monotonicMs() + refusedMs });
    return outcome !== undefined || before !== undefined;
  }

  #refusalOf(gslb: Gslb): RefusedIngress | undefined {
    const refusal = this.#refusedIngresses.get(objectKey(gslb.metadata));
    return refusal !== undefined && isSameSpec(refusal.gslb, gslb) ? refusal : undefined;
  }

  async #writeEndpoint(gslb: Gslb, { plan, span }: PlannedGslb, signal: AbortSignal): Promise<void> {
    const key = objectKey(gslb.metadata);
    const { log, clock } = this.#runtime;
    const { records } = plan;
    const stored = this.#options.copies.endpoints.lister.get(key);
    if (records === undefined || !hasEndpoint(gslb, stored)) return;
    try {
      if (stored === undefined) log.info("Creating a new DNSEndpoint", { gslb: key });
      await traced(span.child("SaveDNSEndpoint"), () =>
        this.#objects.writeEndpoint(gslb, stored, { records, signal }),
      );
    } catch (error) {
      if (!signal.aborted) log.warn("Failed to update DNSEndpoint", { gslb: key, error });
      // Trying again will hardly help, so the Gslb's user is told.
      if (isRefusal(error)) {
        const refusal = { why: error.status.message ?? error.message, now: clock.now() };
        await this.#objects.writeStatus(gslb, withRefusal(gslb, plan.status, refusal), signal);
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

/** A planned status that says that the DNSEndpoint is refused, since the moment that the stored one first did. */
function withRefusal(
  stored: Gslb,
  status: GslbStatus,
  { why, now }: { readonly why: string; readonly now: number },
): GslbStatus {
  const type = "Programmed";
  const message = `the API server refuses the DNSEndpoint: ${why}`;
  const before = findCondition(stored.status?.conditions, type);
  const conditions = withConditions(
    status.conditions?.map((each) => (each.type === type ? (before ?? each) : each)),
    [{ type, status: "False", reason: "WriteRefused", message }],
    { generation: status.observedGeneration, now },
  );
  return { ...status, conditions };
}
