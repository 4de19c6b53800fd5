import { formatEndpoint, type Endpoint, type Runtime } from "@meridian/runtime";
import type { DnsClient } from "../client/dns-client.ts";
import type { TsigKey } from "../tsig/tsig-key.ts";
import type { ZoneDelta } from "../zone/wire-record.ts";
import type { ZoneSoa } from "../zone/zone-apex.ts";

/** A server that receives NOTIFY messages. */
export interface NotifyTarget extends Endpoint {
  /** TSIG key that signs the NOTIFY. */
  readonly key?: TsigKey | undefined;
}

/** The parts of a zone that {@link ZoneNotifier} uses. */
export interface NotifiedZone {
  readonly origin: string;
  readonly soa: ZoneSoa;
  readonly ready: boolean;
  observe(listener: (delta: ZoneDelta) => void): Disposable;
}

/** Cumulative counters of outgoing NOTIFY messages. */
export interface NotifierCounters {
  /** NOTIFY messages sent, excluding retries. */
  sent: number;
  /** Responses with NOERROR. `rejected` counts the other response codes. */
  acknowledged: number;
  rejected: number;
  /** NOTIFY messages with no response after the last retry. */
  unanswered: number;
}

interface Notification {
  readonly zone: NotifiedZone;
  readonly target: NotifyTarget;
  state: "idle" | "delayed" | "queued" | "sending";
  sentMs: number;
  /** Cancels the current delay, or the retries for an outdated serial. */
  cancel: () => void;
}

/** Minimum interval between NOTIFY messages per zone and target. Changes within it are coalesced. */
const notifyIntervalMs = 1_000;

/**
 * Sends NOTIFY (RFC 1996) whenever the serial of a followed zone changes. Retries after 1, 2, 4, 8 and 15 s until the
 * target responds. Messages are rate limited across all zones.
 */
export class ZoneNotifier implements AsyncDisposable {
  readonly counters: NotifierCounters = { sent: 0, acknowledged: 0, rejected: 0, unanswered: 0 };
  readonly #runtime: Runtime;
  readonly #client: DnsClient;
  readonly #sendIntervalMs: number;
  readonly #queue = new Set<Notification>();
  readonly #sending = new Set<Promise<void>>();
  readonly #followed = new Set<Disposable>();
  #nextMs = 0;
  #cancelPump: (() => void) | undefined;

  /** @param options.perSecondMax limit on messages per second, excluding retries. Default 100. */
  constructor(runtime: Runtime, options: { readonly client: DnsClient; readonly perSecondMax?: number }) {
    this.#runtime = runtime;
    this.#client = options.client;
    this.#sendIntervalMs = 1_000 / (options.perSecondMax ?? 100);
  }

  /** Notifies the targets now and after each change to the zone, until the result is disposed. */
  follow(zone: NotifiedZone, targets: readonly NotifyTarget[]): Disposable {
    const notifications = targets.map((target): Notification => ({
      zone,
      target,
      state: "idle",
      sentMs: Number.NEGATIVE_INFINITY,
      cancel: () => {},
    }));
    const schedule = (): void => {
      for (const notification of notifications) this.#schedule(notification);
    };
    const observing = zone.observe(schedule);
    const following = {
      [Symbol.dispose]: () => {
        observing[Symbol.dispose]();
        this.#followed.delete(following);
        for (const notification of notifications) {
          this.#queue.delete(notification);
          notification.cancel();
        }
      },
    };
    this.#followed.add(following);
    schedule();
    return following;
  }

  /** Stops following all zones and cancels pending retries. */
  async [Symbol.asyncDispose](): Promise<void> {
    for (const following of this.#followed) following[Symbol.dispose]();
    this.#cancelPump?.();
    await Promise.all(this.#sending);
  }

  #schedule(notification: Notification): void {
    if (notification.state === "delayed" || notification.state === "queued") return;
    if (notification.state === "sending") notification.cancel();
    const { clock } = this.#runtime;
    notification.state = "delayed";
    // Use a timer even for no delay, so that a change to many zones completes before the first message.
    notification.cancel = clock.after(
      Math.max(0, notification.sentMs + notifyIntervalMs - clock.monotonicMs()),
      () => {
        notification.state = "queued";
        this.#queue.add(notification);
        this.#pump();
      },
    );
  }

  #pump(): void {
    if (this.#cancelPump !== undefined || this.#queue.size === 0) return;
    const { clock } = this.#runtime;
    this.#nextMs = Math.max(this.#nextMs, clock.monotonicMs());
    this.#cancelPump = clock.after(this.#nextMs - clock.monotonicMs(), () => {
      this.#cancelPump = undefined;
      const [next] = this.#queue;
      if (next === undefined) return;
      this.#queue.delete(next);
      this.#nextMs += this.#sendIntervalMs;
      if (next.zone.ready) this.#track(this.#send(next));
      else next.state = "idle";
      this.#pump();
    });
  }

  #track(sending: Promise<void>): void {
    this.#sending.add(sending);
    void sending.finally(() => this.#sending.delete(sending));
  }

  async #send(notification: Notification): Promise<void> {
    const { zone, target } = notification;
    const stop = new AbortController();
    const cancel = (): void => stop.abort(new Error("the NOTIFY was cancelled"));
    notification.state = "sending";
    notification.sentMs = this.#runtime.clock.monotonicMs();
    notification.cancel = cancel;
    this.counters.sent++;
    try {
      const [result] = await this.#client.notify({
        zone: zone.origin,
        soa: zone.soa,
        servers: [target],
        key: target.key,
        signal: stop.signal,
      });
      if (result?.acknowledged !== true) this.counters.unanswered++;
      else if (result.rcode === "NOERROR") this.counters.acknowledged++;
      else this.counters.rejected++;
      if (result?.rcode !== "NOERROR") {
        this.#runtime.log.debug("NOTIFY was not acknowledged", {
          zone: zone.origin,
          server: formatEndpoint(target),
          rcode: result?.rcode,
        });
      }
    } catch (error) {
      if (!stop.signal.aborted) this.#runtime.log.warn("failed to send NOTIFY", { zone: zone.origin, error });
    }
    // If `cancel` was replaced, a newer notification owns the state.
    if (notification.cancel === cancel) notification.state = "idle";
  }
}
