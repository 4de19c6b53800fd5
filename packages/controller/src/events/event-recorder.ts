import {
  isAlreadyExists,
  isNotFound,
  isStatusError,
  seriesEventType,
  type AcceptedObject,
  type SeriesEvent,
} from "@meridian/kube";
import { Wakeup, type Clock, type Logger, type Random } from "@meridian/runtime";
import type { KubeClient } from "../client/kube-client.ts";
import { deadlineSignal } from "../deadline-signal.ts";
import { EventCorrelator, referenceTo } from "./event-correlation.ts";
import type { EventNote, EventWrite, PendingWrite } from "./event-correlation.ts";
import { validateEvent } from "./validate-event.ts";

/** Options for an `EventRecorder`. */
export interface EventRecorderOptions {
  readonly client: Pick<KubeClient, "create" | "patch">;
  /** The Event's `reportingController`, such as `k8gb` or `example.com/widgets`. */
  readonly component: string;
  /** The Event's `reportingInstance`, such as the Pod name. Default: `component`. */
  readonly instance?: string;
}

/** Attempts to write one Event, and the delay between them. */
const attemptsMax = 12;
const retryMs = 10_000;
/** Timeout for flushing pending Events on shutdown. */
const flushMs = 2_000;

/**
 * Writes Events (events.k8s.io/v1) in the background. Repeats within 6 minutes become one series, whose count is
 * written immediately and then after 10 s, 20 s and so on, up to 6 minutes. More than ten similar messages are
 * combined. Each object gets a burst of 25 new Events, then one per five minutes.
 *
 * `record` never blocks or throws, so it cannot fail a reconcile. Invalid events are logged and ignored, as in
 * client-go, and events that cannot be written are dropped. Both are counted in `dropped`.
 */
export class EventRecorder {
  readonly #clock: Pick<Clock, "now" | "monotonicMs" | "after" | "sleep">;
  readonly #random: Pick<Random, "float">;
  readonly #log: Logger;
  readonly #client: EventRecorderOptions["client"];
  readonly #correlator: EventCorrelator;
  readonly #wakeup = new Wakeup();
  #dropped = 0;

  constructor(
    runtime: {
      readonly clock: Pick<Clock, "now" | "monotonicMs" | "after" | "sleep">;
      readonly random: Pick<Random, "bytes" | "float">;
      readonly log: Logger;
    },
    options: EventRecorderOptions,
  ) {
    this.#clock = runtime.clock;
    this.#random = runtime.random;
    this.#log = runtime.log.child({ recorder: options.component });
    this.#client = options.client;
    const { component, instance = component } = options;
    this.#correlator = new EventCorrelator({ component, instance }, () =>
      Buffer.from(runtime.random.bytes(8)).toString("hex"),
    );
  }

  /** The number of events dropped because they were invalid, rate-limited, over the queue limit, or failed to write. */
  get dropped(): number {
    return this.#dropped;
  }

  /** Records an event for an object. Never throws; invalid arguments are logged and counted in `dropped`. */
  record<Use extends string = "call">(about: AcceptedObject<Use>, note: EventNote): void {
    const problem = validateEvent(about, note);
    if (problem !== undefined) {
      this.#dropped++;
      this.#log.error("ignoring invalid event", { problem });
      return;
    }
    const timed = { ...note, about: referenceTo(about), atMs: this.#clock.now() };
    const isTaken = this.#correlator.add(timed, this.#clock.monotonicMs());
    if (isTaken) this.#wakeup.wake();
    else this.#dropped++;
  }

  /** Writes Events until the signal aborts, then flushes pending ones for up to 2 s. */
  async run(signal: AbortSignal): Promise<void> {
    while (!signal.aborted) {
      const pending = this.#correlator.next(this.#clock.monotonicMs());
      if (pending === undefined) await this.#untilDue(signal);
      else await this.#writeWithRetries(pending, signal);
    }
    await this.#flush();
  }

  /** Resolves when a write may be due, or the signal has aborted. */
  async #untilDue(signal: AbortSignal): Promise<void> {
    const { dueAtMs } = this.#correlator;
    const wake = (): void => this.#wakeup.wake();
    const cancel =
      dueAtMs === undefined ? undefined : this.#clock.after(dueAtMs - this.#clock.monotonicMs(), wake);
    await this.#wakeup.wait(signal);
    cancel?.();
  }

  /** Retries until the write succeeds, fails permanently or runs out of attempts. Never throws. */
  async #writeWithRetries(pending: PendingWrite, signal: AbortSignal): Promise<void> {
    for (let attempt = 1; ; attempt++) {
      try {
        return await this.#write(pending, signal);
      } catch (error) {
        if (signal.aborted) return;
        if (attempt >= attemptsMax || isPermanent(error)) return this.#drop(pending, error);
      }
      // Jitter spreads out the retries of all the recorders that an API server outage hit at once.
      await this.#clock.sleep(retryMs * (1 - this.#random.float() / 2), signal).catch(() => {});
      if (signal.aborted) return;
    }
  }

  async #write({ write, onWritten, onExpired }: PendingWrite, signal: AbortSignal): Promise<void> {
    try {
      await this.#send(write, signal);
    } catch (error) {
      // The API server deletes Events after an hour by default, so recreate this one.
      if (write.verb === "patch" && isNotFound(error)) return onExpired();
      // AlreadyExists means that an earlier attempt succeeded but its response was lost.
      if (!(write.verb === "create" && isAlreadyExists(error))) throw error;
    }
    onWritten();
  }

  async #send(write: EventWrite, signal: AbortSignal): Promise<void> {
    if (write.verb === "create")
      await this.#client.create<SeriesEvent>(seriesEventType, write.event, { signal });
    else await this.#client.patch(seriesEventType, write.ref, { type: "merge", body: write.body, signal });
  }

  async #flush(): Promise<void> {
    using deadline = deadlineSignal(this.#clock, { signal: undefined, ms: flushMs });
    while (!deadline.signal.aborted) {
      const pending = this.#correlator.next(Infinity);
      if (pending === undefined) return;
      try {
        await this.#write(pending, deadline.signal);
      } catch (error) {
        if (!isPermanent(error)) return;
        this.#drop(pending, error);
      }
    }
  }

  #drop({ about, onDropped }: PendingWrite, error: unknown): void {
    this.#dropped++;
    onDropped();
    const { kind, namespace, name } = about.regarding ?? {};
    this.#log.warn("failed to write event", { kind, namespace, name, reason: about.reason, error });
  }
}

/** Whether a retry would fail in the same way. */
function isPermanent(error: unknown): boolean {
  return isStatusError(error) && error.code >= 400 && error.code < 500 && error.code !== 429;
}
