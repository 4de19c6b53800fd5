import { isNewerSerial, type DnsClient, type TsigKey } from "@meridian/dns";
import { formatEndpoint, type Clock, type Endpoint } from "@meridian/runtime";
import type { TaskScope } from "../../tasks/task-scope.ts";
import type { ViewChange } from "../transferred-view.ts";
import type { ViewTransfer } from "../view-transfer-client.ts";
import type { Forwarder } from "./forwarded-query.ts";
import { relayOrigin, reportIn, type RelayReport } from "./relay-protocol.ts";

/** A witness, or another peer of the zone that answers directly and shares the key. */
export interface Relay {
  readonly geoTag: string;
  readonly servers: readonly Endpoint[];
  /** How long this cluster tolerates silence from the relay. */
  readonly timeoutMs: number;
}

/** Evidence from a relay that the peer is alive. */
export interface RelayedContact {
  /** The relay's geo tag. */
  readonly via: string;
  /** How long from now the peer counts as alive without further evidence. */
  readonly validForMs: number;
  /** Whether the transferred view has the reported serial. If not, a transfer is under way or has failed. */
  readonly isViewCurrent: boolean;
  /** Present while the view cannot be transferred, and the peer is queried per host through a relay instead. */
  readonly forwarder?: Forwarder | undefined;
  /** The serial and the relay, for status messages. */
  readonly source: string;
}

export interface RelayClientOptions {
  readonly zone: string;
  /** The peer to report on. */
  readonly geoTag: string;
  readonly clock: Clock;
  readonly dnsClient: Pick<DnsClient, "query">;
  readonly tasks: TaskScope;
  readonly heartbeatMs: number;
  readonly deadlineMs: number;
  /** The longest restart window that the peer is granted. */
  readonly maxRestartMs: number;
  readonly transfer: Pick<ViewTransfer, "key" | "view" | "syncRelayed">;
  readonly relays: () => readonly Relay[];
  /** Whether the peer's targets are already dropped, so that there is no failover to prevent. */
  readonly isDown: () => boolean;
  readonly onContact: (contact: RelayedContact) => void;
  readonly onViewChange: (change: ViewChange, source: string) => void;
}

/** How many relays a round queries in parallel. */
const fanOut = 3;
/** Most suspicions are one lost probe, so the first round waits for this fraction of the heartbeat interval. */
const firstRoundFraction = 0.4;
/** A relay that has not heard from the peer for this many heartbeat intervals may have lost it too. */
const freshIntervals = 2;
/** Reports stop counting once the view has lagged behind them for this many query timeouts. */
const maxLagTimeouts = 3;
/** How long a single report can count because of the timeout that it states. */
const maxReportMs = 30_000;

/** A period in which the peer does not respond. Times are monotonic. */
interface Silence {
  readonly tasks: TaskScope;
  /** When the period began. Earlier contacts do not count, because the peer may have died after them. */
  readonly sinceMs: number;
  /** The relay in use, and when it last gave a fresh report. */
  current?: { readonly geoTag: string; readonly atMs: number } | undefined;
  forwarder?: Forwarder | undefined;
  /** Until when the reports so far show that the peer is alive. */
  validUntilMs: number;
  /** Extended by each report without a serial, because a lagging relay or replica still reports the outdated one. */
  ignoresSerialsUntilMs: number;
  /** When a relay first reported a serial that has not been transferred. */
  laggingSinceMs?: number | undefined;
  /** The relays whose last transfer failed. */
  readonly failed: Set<string>;
  /** The last failed transfer, and until when that relay's report shows that the peer is alive. */
  lastFailure?:
    { readonly via: string; readonly reason: string | undefined; readonly untilMs: number } | undefined;
  /** The running transfers. Retries have their own slot, or a faulty relay that responds first would block the others. */
  readonly transfers: Set<"first" | "retry">;
}

interface ReceivedReport extends RelayReport {
  readonly relay: Relay;
  readonly server: Endpoint;
  readonly key: TsigKey;
  readonly sentAtMs: number;
}

/**
 * Follows a peer through other peers while it does not answer heartbeats (SWIM's indirect probe).
 *
 * A round queries only the relay in use if that gave a fresh report in the last heartbeat interval, and otherwise `fanOut`
 * relays in rotation. Rounds overlap, so a dead relay costs one interval and not a timeout.
 *
 * A relay forwards queries if its transfer has failed, or if the peer has no serial. After a failed transfer, the rounds
 * still look for one that can transfer the view.
 */
export class RelayClient {
  readonly #options: RelayClientOptions;
  readonly #origin: string;
  #silence: Silence | undefined;
  /** The sequence number of the last query to each relay. */
  readonly #lastQueried = new Map<string, number>();
  #queries = 0;

  constructor(options: RelayClientOptions) {
    this.#options = options;
    this.#origin = relayOrigin(options.geoTag, options.zone);
  }

  /** Why the peer cannot be followed although a relay reaches it, if that is the case. */
  get transferProblem(): string | undefined {
    const failure = this.#silence?.lastFailure;
    if (failure === undefined || failure.untilMs <= this.#options.clock.monotonicMs()) return undefined;
    const reasonText = failure.reason === undefined ? "" : ` (${failure.reason})`;
    return `its zone cannot be transferred from ${failure.via}, which reaches it${reasonText}`;
  }

  /**
   * Starts querying relays, unless it has started already.
   *
   * @param isSuspected whether the heartbeat has just lost the peer. If so, only a relay's later contact with it counts.
   */
  start({ isSuspected }: { readonly isSuspected: boolean }): void {
    if (this.#silence !== undefined) return;
    const { clock, tasks, heartbeatMs } = this.#options;
    const sinceMs = isSuspected ? clock.monotonicMs() : -Infinity;
    const silence: Silence = {
      tasks: tasks.child(),
      sinceMs,
      validUntilMs: 0,
      ignoresSerialsUntilMs: -Infinity,
      failed: new Set(),
      transfers: new Set(),
    };
    this.#silence = silence;
    silence.tasks.start("relay rounds", async (signal) => {
      await clock.sleep(heartbeatMs * (isSuspected ? firstRoundFraction : 1), signal);
      await this.#runRounds(silence);
    });
  }

  stop(): void {
    this.#silence?.tasks.abort(new Error("no relay is needed"));
    this.#silence = undefined;
  }

  async #runRounds(silence: Silence): Promise<void> {
    const { clock, heartbeatMs, isDown } = this.#options;
    while (true) {
      this.#startRound(silence);
      await clock.sleep(heartbeatMs / 2, silence.tasks.signal);
      // The verdict is near, so do not wait for a whole interval.
      if (!isDown() && !this.#hasFreshReport(silence)) continue;
      await clock.sleep(heartbeatMs / 2, silence.tasks.signal);
    }
  }

  #startRound(silence: Silence): void {
    const { relays, isDown } = this.#options;
    const rank = ({ geoTag }: Relay): number =>
      geoTag === silence.current?.geoTag ? -1 : (this.#lastQueried.get(geoTag) ?? 0);
    const queue = relays().toSorted((a, b) => rank(a) - rank(b));
    for (const first of queue.splice(0, this.#hasFreshReport(silence) ? 1 : fanOut))
      silence.tasks.start("relay query", async () => {
        let relay: Relay | undefined = first;
        // Replace a relay that has no recent contact at once, without waiting for the next round.
        while (relay !== undefined && (await this.#query(relay, silence)) === "cannot help")
          relay = isDown() || this.#hasFreshReport(silence) ? undefined : queue.shift();
      });
  }

  #hasFreshReport({ current }: Silence): boolean {
    return this.#options.clock.monotonicMs() - (current?.atMs ?? -Infinity) <= this.#options.heartbeatMs;
  }

  async #query(relay: Relay, silence: Silence): Promise<"cannot help" | void> {
    const { clock, dnsClient, deadlineMs, heartbeatMs, transfer } = this.#options;
    const { key } = transfer;
    const { signal } = silence.tasks;
    const { servers, geoTag } = relay;
    this.#lastQueried.set(geoTag, ++this.#queries);
    const sentAtMs = clock.monotonicMs();
    const verdict = await dnsClient.query({
      name: this.#origin,
      type: "SOA",
      servers,
      deadlineMs,
      key,
      signal,
    });
    if (verdict.state === "unreachable" || key === undefined || key !== transfer.key || signal.aborted)
      return;
    const report = reportIn(verdict, this.#origin);
    // A recent report shows that the relay reaches the peer. A fresh one also postdates this cluster's loss of it.
    const isRecent =
      report !== undefined && (report.ageMs <= freshIntervals * heartbeatMs || report.restartMs > 0);
    const isFresh = isRecent && (sentAtMs - report.ageMs > silence.sinceMs || report.restartMs > 0);
    // Keep the relay in use while it works, because only it has the history for an IXFR.
    if (geoTag === silence.current?.geoTag || !this.#hasFreshReport(silence))
      silence.current =
        isFresh && !silence.failed.has(geoTag) ? { geoTag, atMs: clock.monotonicMs() } : undefined;
    if (report === undefined) return "cannot help";
    if (report.serial === undefined)
      silence.ignoresSerialsUntilMs = clock.monotonicMs() + freshIntervals * heartbeatMs + deadlineMs;
    await this.#accept({ ...report, relay, server: verdict.server, key, sentAtMs }, silence);
    if (!isRecent) return "cannot help";
  }

  /** Removes the serial while serials are ignored. The report then counts as a NOTIFY, because the peer may have changed. */
  #withoutIgnoredSerial(report: ReceivedReport, { ignoresSerialsUntilMs }: Silence): ReceivedReport {
    const isIgnored =
      report.serial !== undefined && this.#options.clock.monotonicMs() < ignoresSerialsUntilMs;
    return isIgnored ? { ...report, serial: undefined, notifiedMs: 0 } : report;
  }

  async #accept(report: ReceivedReport, silence: Silence): Promise<void> {
    const { clock, deadlineMs, transfer, onViewChange } = this.#options;
    if (this.#validUntilMs(report, silence) <= clock.monotonicMs()) return;
    this.#reportContact(report, silence);
    const { serial, server, relay, lacksZone = false } = this.#withoutIgnoredSerial(report, silence);
    const slot = silence.failed.has(relay.geoTag) ? "retry" : "first";
    if (serial === undefined || silence.transfers.has(slot)) return;
    silence.transfers.add(slot);
    const result = await transfer
      .syncRelayed({ origin: this.#origin, serial, server, lacksZone }, silence.tasks.signal)
      .finally(() => silence.transfers.delete(slot));
    const isOverdue = clock.monotonicMs() - (silence.laggingSinceMs ?? Infinity) > deadlineMs;
    silence.failed.delete(relay.geoTag);
    if ("failure" in result || (result.isBehind && isOverdue)) {
      // Let another relay try.
      silence.failed.add(relay.geoTag);
      // An oversized zone is not requested again at once, so later attempts have no reason of their own.
      const earlier = silence.lastFailure?.via === relay.geoTag ? silence.lastFailure.reason : undefined;
      const reason = ("failure" in result ? result.failure : undefined) ?? earlier;
      silence.lastFailure = { via: relay.geoTag, reason, untilMs: this.#validUntilMs(report, silence) };
      if (relay.geoTag === silence.current?.geoTag) silence.current = undefined;
      if (report.forwards && !silence.tasks.signal.aborted) this.#reportContact(report, silence);
    } else if (result.change !== undefined) {
      silence.laggingSinceMs = silence.lastFailure = undefined;
      onViewChange(result.change, sourceOf(report));
      this.#reportContact(report, silence);
    }
  }

  /** Until when a report shows that the peer is alive. Both links get the tolerance of their own failure detector. */
  #validUntilMs({ sentAtMs, ageMs, timeoutMs, restartMs, relay }: ReceivedReport, silence: Silence): number {
    const { heartbeatMs, maxRestartMs } = this.#options;
    // Counting from the query keeps a delayed response from making the contact look more recent.
    const heardAtMs = sentAtMs - ageMs;
    if (heardAtMs <= silence.sinceMs) return -Infinity;
    const restartWindowMs = restartMs > 0 ? Math.min(ageMs + restartMs, maxRestartMs) : 0;
    const toleranceMs = Math.max(timeoutMs, relay.timeoutMs, restartWindowMs);
    // A restart window lasts only while the relay confirms it.
    const confirmedMs = Math.max(Math.min(timeoutMs, maxReportMs), relay.timeoutMs);
    return heartbeatMs + Math.min(heardAtMs + toleranceMs, sentAtMs + confirmedMs);
  }

  #reportContact(received: ReceivedReport, silence: Silence): void {
    const { clock, deadlineMs, transfer, onContact } = this.#options;
    // The peer may have lost its serial during this report's transfer.
    const report = this.#withoutIgnoredSerial(received, silence);
    const nowMs = clock.monotonicMs();
    const viewHas = (serial: number | undefined): boolean =>
      serial !== undefined &&
      transfer.view.serial !== undefined &&
      !isNewerSerial(serial, transfer.view.serial);
    // A lagging relay must not bring back a view that is older than the forwarded answers.
    const isViewCurrent = viewHas(report.serial) && viewHas(silence.forwarder?.serial ?? report.serial);
    const cannotTransfer = report.serial === undefined || silence.failed.has(report.relay.geoTag);
    const isForwarding = !isViewCurrent && report.forwards && cannotTransfer;
    if (isViewCurrent) silence.forwarder = undefined;
    else if (isForwarding) silence.forwarder = this.#nextForwarder(report, silence.forwarder);
    const isLagging = !isViewCurrent && report.serial !== undefined;
    silence.laggingSinceMs = isLagging ? (silence.laggingSinceMs ?? nowMs) : undefined;
    if (!isForwarding && nowMs - (silence.laggingSinceMs ?? nowMs) > maxLagTimeouts * deadlineMs) return;
    silence.validUntilMs = Math.max(silence.validUntilMs, this.#validUntilMs(report, silence));
    const validForMs = silence.validUntilMs - nowMs;
    const { current, forwarder } = silence;
    const via = current?.geoTag ?? report.relay.geoTag;
    if (validForMs > 0) onContact({ via, validForMs, isViewCurrent, forwarder, source: sourceOf(report) });
  }

  /** Keeps the forwarder in use until it no longer reaches the peer, and another does. */
  #nextForwarder(report: ReceivedReport, inUse: Forwarder | undefined): Forwarder {
    const { clock, heartbeatMs } = this.#options;
    const { relay, server, key, sentAtMs, ageMs, restartMs, notifiedMs = Infinity } = report;
    const known = inUse?.serial;
    const isLagging = known !== undefined && isNewerSerial(known, report.serial ?? known);
    const serial = isLagging ? known : report.serial;
    const reachesUntilMs = restartMs > 0 ? -Infinity : sentAtMs - ageMs + freshIntervals * heartbeatMs;
    const nowMs = clock.monotonicMs();
    const isKept = inUse !== undefined && (inUse.reachesUntilMs > nowMs || reachesUntilMs <= nowMs);
    if (isKept && inUse.geoTag !== relay.geoTag) return inUse;
    const notifiedAtMs = nowMs - notifiedMs;
    return { geoTag: relay.geoTag, server, origin: this.#origin, key, serial, notifiedAtMs, reachesUntilMs };
  }
}

function sourceOf({ serial, relay, server }: ReceivedReport): string {
  return `${serial === undefined ? "no serial," : `serial ${serial}`} through ${relay.geoTag} at ${formatEndpoint(server)}`;
}
