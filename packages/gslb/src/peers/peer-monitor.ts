import type { DnsClient, DnsQueryOptions, Verdict } from "@meridian/dns";
import type { Clock } from "@meridian/runtime";
import { localTargetsZone } from "../names/zone-names.ts";
import { HeartbeatSender } from "./heartbeat-sender.ts";
import { maxSilenceMs } from "./liveness.ts";
import { NotifyThrottle } from "./notify-throttle.ts";
import {
  absenceOf,
  forwarderOf,
  heartbeatReport,
  initialMonitorState,
  isInGrace,
  isUnresponsive,
  mayBeStarting,
  needsRelay,
  restartMsLeft,
  type Absence,
  type HeartbeatReport,
  type MonitorState,
} from "./peer-monitor-state.ts";
import {
  monitorStep,
  type MonitorEffect,
  type MonitorInput,
  type MonitorTimer,
} from "./peer-monitor-step.ts";
import type { PeerSessionOptions } from "./peer-session-options.ts";
import { orderedServers, relayOf } from "./peer-session-state.ts";
import { afterAttempt, afterWait, type QueryAttempt, type Repeats } from "./query-repeats.ts";
import { isUnreachable } from "./reachability.ts";
import { queryThrough, type Forwarder } from "./relay/forwarded-query.ts";
import { QueryWindow } from "./relay/query-window.ts";
import { RelayClient, type Relay } from "./relay/relay-client.ts";
import type { RelayReport } from "./relay/relay-protocol.ts";
import type { SerialChecker } from "./serial-checker.ts";
import type { SessionContext } from "./session-context.ts";
import { SoaQueries } from "./soa-queries.ts";
import type { ViewFetcher } from "./view-fetcher.ts";

interface Fetching {
  readonly checker: Pick<SerialChecker, "canTransfer" | "isKeyed" | "isChecking">;
  readonly fetcher: Pick<ViewFetcher, "refresh" | "recheck" | "checkSoon" | "onNotifiedSerial">;
}

interface Parts extends Fetching {
  readonly dnsClient: Pick<DnsClient, "query" | "probe">;
  readonly heartbeatMs: number;
}

interface Attempt extends Pick<QueryAttempt, "sentAtMs" | "wasInGrace"> {
  readonly forwarder: Forwarder | undefined;
  readonly verdict: Verdict | "declined";
}

/**
 * Watches a peer between polls, with heartbeats, and with relays when it stops responding. This class holds the state
 * and the timers, and performs the effects of the transitions in peer-monitor-step.ts.
 */
export class PeerMonitor {
  readonly #context: SessionContext;
  readonly #parts: Parts;
  readonly #clock: Clock;
  readonly #sender: HeartbeatSender;
  readonly #soaQueries: SoaQueries;
  readonly #relayClient: RelayClient;
  /** Limits refreshes to one per second. */
  readonly #refresh: NotifyThrottle;
  readonly #cancelTimer: { [timer in MonitorTimer]?: () => void } = {};
  /** By the geo tag of the forwarder. */
  readonly #windows = new Map<string, QueryWindow>();
  #state: MonitorState;

  /** @returns `undefined` if heartbeats are disabled */
  static open(context: SessionContext, fetching: Fetching): PeerMonitor | undefined {
    const { dnsClient, heartbeatMs = 0 } = context.options;
    if (heartbeatMs === 0 || !canProbe(dnsClient)) return undefined;
    return new PeerMonitor(context, { ...fetching, dnsClient, heartbeatMs });
  }

  private constructor(context: SessionContext, parts: Parts) {
    const { runtime, options, tasks, transfer, state, dispatch } = context;
    const { zone, geoTag, deadlineMs, restartWindowSeconds = 0, relays = () => [] } = options;
    const { dnsClient, heartbeatMs } = parts;
    const clock = (this.#clock = runtime.clock);
    this.#context = context;
    this.#parts = parts;
    this.#state = initialMonitorState(clock.monotonicMs());
    this.#refresh = new NotifyThrottle(clock, () => this.#refreshNow());
    this.#sender = new HeartbeatSender({
      name: localTargetsZone(zone),
      dnsClient,
      onResponse: (response) => this.#dispatch({ seen: "heartbeat response", ...response }),
    });
    this.#soaQueries = new SoaQueries(dnsClient);
    this.#relayClient = new RelayClient({
      zone,
      geoTag,
      clock,
      dnsClient,
      tasks,
      transfer,
      heartbeatMs,
      deadlineMs,
      maxRestartMs: restartWindowSeconds * 1000,
      relays,
      isDown: () => isUnreachable(state().reachability),
      onContact: (contact) => this.#dispatch({ seen: "relayed contact", contact }),
      onViewChange: (change, source) => dispatch({ seen: "view change", change, source }),
    });
    tasks.signal.addEventListener("abort", () => this.#close(), { once: true });
  }

  get report(): HeartbeatReport {
    return heartbeatReport(this.#state);
  }

  /** See `SessionContext.isUnresponsive`. */
  get isUnresponsive(): boolean {
    return isUnresponsive(this.#state) && !this.isForwarding;
  }

  /** True already while the peer is suspect, unlike `PeerSessionState.forwardedVia`. */
  get isForwarding(): boolean {
    return forwarderOf(this.#state) !== undefined;
  }

  get absence(): Absence | undefined {
    return absenceOf(this.#state, this.#clock.monotonicMs());
  }

  /** This peer as a relay for the others, if it shares the key and answers heartbeats. */
  get asRelay(): Relay | undefined {
    const { options, transfer, state } = this.#context;
    const { liveness } = this.#state;
    const isResponsive = liveness.status === "alive" || liveness.status === "suspect";
    if (!isResponsive || transfer.sharedKey === undefined) return undefined;
    const timeoutMs = maxSilenceMs(liveness, this.#parts.heartbeatMs);
    return { geoTag: options.geoTag, servers: orderedServers(state()), timeoutMs };
  }

  /** The report for a cluster that cannot reach the peer. `undefined` unless the peer itself has signed a response. */
  get relayReport(): RelayReport | undefined {
    const session = this.#context.state();
    const signed = session.fetch.mode === "transfer" ? this.#context.transfer.view : session.signed;
    const { lastHeardAtMs, liveness } = this.#state;
    if (relayOf(session) !== undefined || signed === undefined || lastHeardAtMs === undefined)
      return undefined;
    const atMs = this.#clock.monotonicMs();
    const timeoutMs = maxSilenceMs(liveness, this.#parts.heartbeatMs);
    const { serial } = signed;
    return { serial, ageMs: atMs - lastHeardAtMs, timeoutMs, restartMs: restartMsLeft(this.#state, atMs) };
  }

  /**
   * Reports that another cluster or replica has seen the peer announce a restart. The window then lasts for at least `ms`.
   *
   * @returns false if this cluster grants no restart windows
   */
  confirmRestart(ms: number): boolean {
    if ((this.#context.options.restartWindowSeconds ?? 0) === 0) return false;
    this.#dispatch({ seen: "restart confirmed", ms });
    return true;
  }

  /** Starts or stops the heartbeat, depending on whether the peer has an address. */
  handleServersChange(): void {
    const { servers = [] } = this.#context.state();
    if (!this.#context.tasks.signal.aborted)
      this.#dispatch({ seen: "servers", hasAddress: servers.length > 0 });
    this.updateRelaying();
  }

  /** Queries relays while the peer does not respond, provided that it has an address and this cluster has the key. */
  updateRelaying(): void {
    const { servers = [] } = this.#context.state();
    if (needsRelay(this.#state) && servers.length > 0 && this.#parts.checker.canTransfer)
      this.#relayClient.start({ isSuspected: this.#state.liveness.status !== "unknown" });
    else {
      this.#relayClient.stop();
      this.#windows.clear();
    }
  }

  /** Sends one of the session's queries, and repeats it as query-repeats.ts decides. An answer counts as a sign of life. */
  async query(question: DnsQueryOptions): Promise<Verdict> {
    let repeats: Repeats = { losses: 0, stalls: 0 };
    let declinedMs = 0;
    while (true) {
      const { verdict, forwarder, ...sent } = await this.#attemptInTurn(question);
      if (verdict === "declined") {
        if (declinedMs >= this.#context.options.periodMs)
          return { state: "unreachable", reason: `${forwarder!.geoTag} does not forward the query` };
        await this.#clock.sleep(this.#parts.heartbeatMs, question.signal);
        if (forwarder!.reachesUntilMs > sent.sentAtMs) declinedMs += this.#parts.heartbeatMs;
        continue;
      }
      let decision = afterAttempt(
        this.#state,
        { ...sent, question, verdict, endedAtMs: this.#clock.monotonicMs() },
        repeats,
      );
      if (decision.do === "wait") {
        await this.#clock.sleep(this.#parts.heartbeatMs, question.signal);
        decision = afterWait(this.#state, this.#clock.monotonicMs(), repeats);
      }
      if (decision.do === "end restart window") this.#dispatch({ seen: "rolled back" });
      if (decision.do !== "repeat") return verdict;
      repeats = decision.repeats;
    }
  }

  /** Waits for room in the forwarder's window. The relay answers SOA queries itself, so they need none. */
  async #attemptInTurn(question: DnsQueryOptions): Promise<Attempt> {
    const via = forwarderOf(this.#state)?.geoTag;
    if (via === undefined || question.type === "SOA") return this.#attempt(question);
    const attempt = await this.#windows
      .getOrInsertComputed(via, () => new QueryWindow(this.#clock))
      .run(
        async () => (forwarderOf(this.#state)?.geoTag === via ? this.#attempt(question) : undefined),
        (result) =>
          result !== undefined && result.verdict !== "declined" && result.verdict.state === "answered",
      );
    return attempt ?? this.#attemptInTurn(question);
  }

  async #attempt(question: DnsQueryOptions): Promise<Attempt> {
    const forwarder = forwarderOf(this.#state);
    const sent = { forwarder, sentAtMs: this.#clock.monotonicMs(), wasInGrace: isInGrace(this.#state) };
    const verdict = await (forwarder === undefined
      ? this.#queryOnce(question)
      : queryThrough(forwarder, question, this.#parts.dnsClient));
    return { ...sent, verdict };
  }

  async #queryOnce(question: DnsQueryOptions): Promise<Verdict> {
    const sentAtMs = this.#clock.monotonicMs();
    const verdict = await (question.type === "SOA"
      ? this.#soaQueries.query({ ...question, signal: question.signal ?? this.#context.tasks.signal })
      : this.#parts.dnsClient.query(question));
    if (verdict.state === "answered") this.#dispatch({ seen: "answer", question, verdict });
    else this.#dispatch({ seen: "query failed", sentAtMs });
    return verdict;
  }

  #close(): void {
    this.#refresh.close();
    this.#dispatch({ seen: "closed" });
  }

  #dispatch(input: MonitorInput): void {
    const { periodMs, restartWindowSeconds = 0 } = this.#context.options;
    const { reachability, fetch } = this.#context.state();
    const { heartbeatMs, checker } = this.#parts;
    const atMs = this.#clock.monotonicMs();
    const facts = {
      atMs,
      heartbeatMs,
      periodMs,
      restartWindowSeconds,
      reachability,
      isKeyed: checker.isKeyed,
      isTransferred: fetch.mode === "transfer",
      isChecking: checker.isChecking,
      relayProblem: this.#relayClient.transferProblem,
    };
    const { state, effects } = monitorStep(this.#state, input, facts);
    this.#state = state;
    for (const effect of effects) this.#perform(effect, atMs);
    this.#reportForwarder();
  }

  /** While the peer is only suspect, it still counts as reached directly. */
  #reportForwarder(): void {
    const via = isUnresponsive(this.#state) ? forwarderOf(this.#state)?.geoTag : undefined;
    if (via !== this.#context.state().forwardedVia) this.#context.dispatch({ seen: "forwarder", via });
  }

  #perform(effect: MonitorEffect, atMs: number): void {
    const { runtime, options, transfer, recorder, state, dispatch, onSynced } = this.#context;
    const { zone, geoTag: peer, followsSerial = true } = options;
    switch (effect.do) {
      case "set timer": {
        const { timer, delayMs } = effect;
        this.#cancelTimer[timer]?.();
        if (delayMs === undefined) return;
        this.#cancelTimer[timer] = this.#clock.after(delayMs, () => this.#dispatch({ seen: "timer", timer }));
        return;
      }
      case "send probe":
        return this.#sender.send(orderedServers(state()), atMs, effect.unansweredAtMs);
      case "cancel probes":
        return this.#sender.cancel();
      case "resend SOA queries":
        return this.#soaQueries.resend();
      case "prefer server":
        return dispatch({ seen: "server responded", server: effect.server });
      case "declare dead":
        return dispatch({ seen: "peer dead", reason: effect.reason, order: recorder.nextOrder(), atMs });
      case "refresh":
        return this.#refresh.trigger();
      case "recheck":
        return this.#parts.fetcher.recheck();
      case "outdate poll":
        return this.#parts.fetcher.onNotifiedSerial(effect.serial);
      case "follow serial": {
        const isKnown = effect.serial === transfer.view.serial || effect.serial === state().polledSerial;
        return followsSerial && !isKnown ? this.#parts.fetcher.checkSoon() : undefined;
      }
      case "confirm restart":
        return this.#confirmAnnouncement();
      case "update relaying":
        return this.updateRelaying();
      case "use relayed view":
        dispatch({ seen: "relayed contact", via: effect.contact.via, source: effect.contact.source, atMs });
        return onSynced();
      case "log suspicion":
        return runtime.log.debug("peer missed a heartbeat", { zone, peer });
      case "log restart":
        return runtime.log.info("peer announced a restart", {
          zone,
          peer,
          windowSeconds: effect.windowSeconds,
        });
    }
  }

  #refreshNow(): void {
    const { checker, fetcher } = this.#parts;
    const isDown = isUnreachable(this.#context.state().reachability);
    // A peer that is still starting cannot authenticate yet. A poll would drop its view and query every host.
    const isStarting = !this.isForwarding && mayBeStarting(this.#state, this.#clock.monotonicMs());
    if (checker.isKeyed && isDown && isStarting) return;
    fetcher.refresh();
  }

  /** Sends a signed SOA query. It does not queue behind a serial check, because a check whose packets are lost outlasts the announcement. */
  #confirmAnnouncement(): void {
    const { tasks, transfer, state } = this.#context;
    const { key } = transfer;
    if (key === undefined) return;
    tasks.start("confirm a restart", async (signal) => {
      await this.#queryOnce(transfer.soaQuestion({ servers: orderedServers(state()), signal }, key));
    });
  }
}

function canProbe(client: PeerSessionOptions["dnsClient"]): client is Parts["dnsClient"] {
  return client.probe !== undefined;
}
