import { isNewerSerial, type DnsClient, type DnsQuestion, type Verdict } from "@meridian/dns";
import type { Endpoint, Runtime } from "@meridian/runtime";
import { localTargetsZone } from "../decide/zone-names.ts";
import { GracePeriod } from "./grace-period.ts";
import { Heartbeat } from "./heartbeat.ts";
import { maxSilenceMs, maxStalls, stallMs, type Liveness } from "./liveness.ts";
import { NotifyThrottle } from "./notify-throttle.ts";
import { isReachable, isUnreachable, type Reachability } from "./reachability.ts";
import { announcedWindowSeconds } from "./restart-announcement.ts";
import { serialIn, soaIn } from "./soa-response.ts";

export interface PeerMonitorOptions {
  readonly zone: string;
  readonly geoTag: string;
  readonly heartbeatMs: number;
  readonly periodMs: number;
  /** The longest restart window that a peer is granted. */
  readonly maxRestartWindowSeconds: number;
  readonly dnsClient: Pick<DnsClient, "query" | "probe">;
  /** The peer's DNS servers, in order of preference. */
  readonly servers: () => readonly Endpoint[];
  /** What the session's own queries have shown. */
  readonly reachability: () => Reachability;
  /** Whether the peer is known or required to share the key. If so, only a signed restart announcement counts. */
  readonly isKeyed: () => boolean;
  readonly onServer: (server: Endpoint) => void;
  /** Called when `linkStatus` or `needsRelay` may have changed. */
  readonly onLinkChange: () => void;
  /** The peer is dead: all its hosts fail. */
  readonly onDead: (reason: string) => void;
  /** The peer has returned or responds differently, so its view must be fetched again. */
  readonly onRefresh: () => void;
  /** A heartbeat returned a newer serial than the one before. */
  readonly onSerial: (serial: number) => void;
  /** A heartbeat announced a restart, which a signed query must confirm. */
  readonly onUnsignedAnnouncement: () => void;
}

/** What the heartbeat shows, for `explain` and metrics. */
export interface HeartbeatReport {
  /** As in liveness.ts, except that a peer is not `dead` while it is `restarting` or another cluster reaches it. */
  readonly status: Liveness["status"] | "restarting";
  readonly roundTripMs: number | undefined;
  readonly suspicions: number;
  readonly verdicts: number;
}

export interface Absence {
  /** What remains of a restart window that the peer has announced to this cluster itself, or 0. */
  readonly announcedMs: number;
}

/** A link counts as lossy for about half a minute after one lost probe. */
const lossyRate = 0.005;
/** How often a failed query is repeated if the heartbeat suggests that the network was at fault. */
const maxRepeats = 2;
/** Announcements that are further apart than this are logged as separate restarts. */
const announcementGapMs = 10_000;
/** A starting peer answers NXDOMAIN for its view until it has stored the serial. One that does so for longer may be k8gb. */
const viewStartMs = 1_500;

/** The latest heartbeat response. */
interface LastResponse {
  /** The outcome of an answer, or the response code of an error. */
  readonly kind: string;
  /** When the responses began to be of this kind. */
  readonly sinceMs: number;
  readonly serial: number | undefined;
  /** The peer serves the zone without a view, as k8gb does. */
  readonly lacksView: boolean;
}

/**
 * Turns a peer's heartbeat into decisions for its session: when the peer is dead or restarting, and when to
 * fetch its view again. Heartbeats are unsigned and never supply targets, so a forged response can only delay a verdict
 * until the next poll.
 */
export class PeerMonitor {
  readonly #runtime: Pick<Runtime, "clock" | "log">;
  readonly #options: PeerMonitorOptions;
  readonly #heartbeat: Heartbeat;
  /** Limits `onRefresh` to one call per second. */
  readonly #refresh: NotifyThrottle;
  readonly #restartWindow: GracePeriod;
  /** Active while a relay's report shows that the peer is alive. */
  readonly #reachedIndirectly: GracePeriod;
  readonly #counts = { suspicions: 0, verdicts: 0 };
  /** `onDead` was called, and neither the peer nor a relay has shown since that the peer is alive. */
  #isDeclaredDead = false;
  #last: LastResponse | undefined;
  /** Set by an answer to one of the session's queries, and cleared when one fails while no other is answered. */
  #answersQueries = false;
  /** Set from the peer's return until the session has reached it: when to refresh again, and the delay after that. */
  #retry: { readonly atMs: number; readonly delayMs: number } | undefined;
  #lastHeardAtMs: number | undefined;
  /** Whether the restart window rests on another cluster's confirmation, and not on the peer's announcement. */
  #isWindowIndirect = false;
  #announcedAtMs = Number.NEGATIVE_INFINITY;
  #statusChangedAtMs = Number.NEGATIVE_INFINITY;

  constructor(runtime: Pick<Runtime, "clock" | "log">, options: PeerMonitorOptions) {
    const { clock } = runtime;
    this.#runtime = runtime;
    this.#options = options;
    this.#heartbeat = new Heartbeat({
      name: localTargetsZone(options.zone),
      intervalMs: options.heartbeatMs,
      clock,
      dnsClient: options.dnsClient,
      servers: options.servers,
      onResponse: (verdict) => this.#onHeartbeat(verdict),
      onStatusChange: (previous) => this.#onStatusChange(previous),
    });
    this.#refresh = new NotifyThrottle(clock, () => this.#refreshNow());
    this.#restartWindow = new GracePeriod(clock, () => this.#onGraceExpired("its restart window has ended"));
    this.#reachedIndirectly = new GracePeriod(clock, () =>
      this.#onGraceExpired("no other cluster reaches it"),
    );
  }

  get report(): HeartbeatReport {
    return { status: this.#status, roundTripMs: this.#heartbeat.state.roundTrip?.meanMs, ...this.#counts };
  }

  /** Whether the heartbeat has given up on the peer, even if a grace period still postpones the verdict. */
  get isUnresponsive(): boolean {
    return this.#heartbeat.state.status === "dead";
  }

  /** When the peer itself last responded to a heartbeat or any other query, in monotonic milliseconds. */
  get lastHeardAtMs(): number | undefined {
    return this.#lastHeardAtMs;
  }

  /** The status of the direct link alone, without grace periods. */
  get linkStatus(): Liveness["status"] {
    return this.#heartbeat.state.status;
  }

  /** Whether the peer has stopped responding, or has not yet started. False for one that drops only heartbeats. */
  get needsRelay(): boolean {
    return this.linkStatus === "unknown" ? !this.#answersQueries : this.linkStatus !== "alive";
  }

  /** The longest time from the peer's last response to the verdict, outside a restart window. */
  get timeoutMs(): number {
    return maxSilenceMs(this.#heartbeat.state, this.#options.heartbeatMs);
  }

  /** What remains of the peer's restart window, or 0. */
  get restartMs(): number {
    return this.#restartWindow.remainingMs;
  }

  /** `undefined` unless the peer is silent or answers heartbeats with errors. */
  get absence(): Absence | undefined {
    const isFailing = this.#last?.serial === undefined && this.#last?.lacksView === false;
    if (!this.needsRelay && !isFailing) return undefined;
    return { announcedMs: this.#isWindowIndirect ? 0 : this.restartMs };
  }

  /**
   * Reports that another cluster has seen the peer announce a restart. The window then lasts for at least `ms`.
   *
   * @returns false if this cluster grants no restart windows
   */
  confirmRestart(ms: number): boolean {
    if (this.#options.maxRestartWindowSeconds === 0) return false;
    if (this.restartMs > ms) return true;
    this.#restartWindow.renew(ms);
    this.#isWindowIndirect = true;
    this.#isDeclaredDead = false;
    // A peer that has never responded must get a verdict too when the window ends.
    this.#heartbeat.handleLinkDown();
    return true;
  }

  /** Starts or stops the heartbeat, depending on whether the peer has an address. */
  handleServersChange(): void {
    if (this.#options.servers().length > 0) return this.#heartbeat.start();
    this.#heartbeat.stop();
    this.#answersQueries = false;
  }

  /** Reports that another cluster reaches the peer. For `ms` from now there is no verdict, and no query fails. */
  postponeVerdict(ms: number): void {
    this.#reachedIndirectly.renew(ms);
    this.#isDeclaredDead = false;
  }

  /** Reports that the view arrives through a relay. If the peer has not answered for two polls either, the link is cut. */
  handleRelayedView(): void {
    const sinceHeardMs = this.#runtime.clock.monotonicMs() - (this.#lastHeardAtMs ?? -Infinity);
    if (sinceHeardMs > 2 * this.#options.periodMs) this.#heartbeat.handleLinkDown();
  }

  /**
   * Sends one of the session's queries. An answer counts as a sign of life. The query is repeated while the peer is away
   * in a grace period, and a few times if packet loss, a short outage or a stall of this process explains its failure.
   */
  async query(question: DnsQuestion): Promise<Verdict> {
    const { clock } = this.#runtime;
    const { heartbeatMs } = this.#options;
    for (let repeats = 0, stalls = 0; ;) {
      const sentAtMs = clock.monotonicMs();
      const wasInGrace = this.#isInGrace;
      const verdict = await this.queryOnce(question);
      // A starting peer answers the SOA query before it has a view.
      const isUsable =
        question.type === "SOA" ? serialIn(verdict) !== undefined : verdict.state === "answered";
      if (isUsable || this.#isDeclaredDead) return verdict;
      const isTimeout = verdict.state === "unreachable";
      if (isTimeout && verdict.unproved === true && this.#last?.lacksView === true) {
        // With neither the key nor a view, the server is not the restarted replica: the peer was rolled back to k8gb.
        this.#restartWindow.cancel();
        return verdict;
      }
      const isStalled = clock.monotonicMs() - sentAtMs > question.deadlineMs + stallMs;
      if (isTimeout && isStalled && ++stalls <= maxStalls) continue;
      if (this.#restartWindow.isActive || (this.#isInGrace && isTimeout)) {
        await clock.sleep(heartbeatMs, question.signal);
        // Repeats count towards the limit only once the peer is back.
        if (!this.#isServing) continue;
      } else if (!wasInGrace && !this.#mayBeLost(verdict, sentAtMs)) return verdict;
      if (++repeats > maxRepeats) return verdict;
    }
  }

  /** Like `query`, without repeats. */
  async queryOnce(question: DnsQuestion): Promise<Verdict> {
    const sentAtMs = this.#runtime.clock.monotonicMs();
    const verdict = await this.#options.dnsClient.query(question);
    if (verdict.state === "answered") this.#onAnswer(question, verdict);
    else if ((this.#lastHeardAtMs ?? -Infinity) < sentAtMs) this.#setAnswersQueries(false);
    return verdict;
  }

  close(): void {
    this.#heartbeat.stop();
    this.#refresh.close();
    this.#restartWindow.cancel();
    this.#reachedIndirectly.cancel();
  }

  get #status(): HeartbeatReport["status"] {
    if (this.#restartWindow.isActive) return "restarting";
    return this.isUnresponsive && !this.#isDeclaredDead ? "suspect" : this.#heartbeat.state.status;
  }

  get #isInGrace(): boolean {
    return this.#restartWindow.isActive || this.#reachedIndirectly.isActive;
  }

  /** Whether the peer answers heartbeats with its view's SOA, and not with an error or NXDOMAIN. */
  get #isServing(): boolean {
    return this.#heartbeat.state.status === "alive" && this.#last?.serial !== undefined;
  }

  /** Whether the heartbeat responses are those of a replica that has not published its view yet. */
  get #mayBeStarting(): boolean {
    const last = this.#last;
    // A running peer answers SERVFAIL while it cannot store its serial, and can then be polled.
    if (last?.lacksView === true || last?.kind === "SERVFAIL")
      return this.#runtime.clock.monotonicMs() - last.sinceMs < viewStartMs;
    return last?.serial === undefined;
  }

  /** Whether packet loss may explain a failed query. On a clean link a timeout is the peer's fault, for example because its main thread hangs. */
  #mayBeLost(verdict: Verdict, sentAtMs: number): boolean {
    const { status, lossRate } = this.#heartbeat.state;
    if (verdict.state !== "unreachable" || verdict.unproved === true || status === "unknown") return false;
    return lossRate > lossyRate || status === "suspect" || this.#statusChangedAtMs >= sentAtMs;
  }

  #onAnswer({ type, key }: DnsQuestion, verdict: Verdict): void {
    this.#lastHeardAtMs = this.#runtime.clock.monotonicMs();
    if (type === "SOA") this.#readAnnouncement(verdict, { isSigned: key !== undefined });
    this.#heartbeat.handleOtherResponse();
    this.#setAnswersQueries(true);
  }

  #setAnswersQueries(answersQueries: boolean): void {
    if (answersQueries === this.#answersQueries) return;
    this.#answersQueries = answersQueries;
    this.#options.onLinkChange();
  }

  #onHeartbeat(verdict: Verdict | undefined): void {
    const { onServer, onSerial, onUnsignedAnnouncement } = this.#options;
    this.#lastHeardAtMs = this.#runtime.clock.monotonicMs();
    if (verdict === undefined || verdict.state === "unreachable") return;
    const previous = this.#last;
    const serial = serialIn(verdict);
    const kind = verdict.state === "answered" ? verdict.outcome : verdict.rcode;
    const sinceMs = previous?.kind === kind ? previous.sinceMs : this.#lastHeardAtMs;
    this.#last = { kind, sinceMs, serial, lacksView: verdict.state === "answered" && serial === undefined };
    if (verdict.state === "answered") onServer(verdict.server);
    if (this.#readAnnouncement(verdict, { isSigned: false }) === "unconfirmed") onUnsignedAnnouncement();
    if (previous !== undefined && previous.kind !== kind) return this.#refreshUntilReachable();
    if (serial !== undefined && previous?.serial !== undefined && isNewerSerial(serial, previous.serial))
      onSerial(serial);
    this.#retryRefresh();
  }

  /** Any SOA without an announcement ends the restart window: it comes from a replica that is not shutting down. */
  #readAnnouncement(verdict: Verdict, { isSigned }: { readonly isSigned: boolean }): "unconfirmed" | void {
    const { maxRestartWindowSeconds, isKeyed } = this.#options;
    const soa = soaIn(verdict);
    if (soa === undefined) return;
    const windowSeconds = Math.min(announcedWindowSeconds(soa), maxRestartWindowSeconds);
    if (windowSeconds === 0) return this.#restartWindow.cancel();
    if (!isSigned && isKeyed()) return "unconfirmed";
    // During a rollout, responses with and without the announcement alternate.
    const nowMs = this.#runtime.clock.monotonicMs();
    if (nowMs - this.#announcedAtMs > announcementGapMs)
      this.#runtime.log.info("peer announced a restart", { ...this.#logFields, windowSeconds });
    this.#announcedAtMs = nowMs;
    this.#isWindowIndirect = false;
    this.#restartWindow.renew(windowSeconds * 1000);
  }

  #onStatusChange(previous: Liveness["status"]): void {
    const { clock, log } = this.#runtime;
    const { status } = this.#heartbeat.state;
    this.#statusChangedAtMs = clock.monotonicMs();
    if (status === "suspect") {
      this.#counts.suspicions++;
      log.debug("peer missed a heartbeat", this.#logFields);
    } else if (status === "dead") {
      if (!this.#isInGrace) this.#declareDead("no response to heartbeats");
    } else if (previous === "dead" || this.#isDeclaredDead) {
      // A dead peer's status is `unknown` if it had no address for a while.
      this.#isDeclaredDead = false;
      this.#refreshUntilReachable();
    } else if (previous === "unknown") {
      this.#retry ??= { atMs: clock.monotonicMs(), delayMs: this.#options.heartbeatMs };
      this.#retryRefresh();
    }
    this.#options.onLinkChange();
  }

  #onGraceExpired(reason: string): void {
    if (this.#isInGrace) return;
    if (this.isUnresponsive) this.#declareDead(`no response to heartbeats, and ${reason}`);
    else if (!this.#isServing) this.#refreshUntilReachable();
  }

  #declareDead(reason: string): void {
    this.#isDeclaredDead = true;
    this.#counts.verdicts++;
    this.#options.onDead(reason);
  }

  #refreshUntilReachable(): void {
    const { heartbeatMs } = this.#options;
    this.#retry = { atMs: this.#runtime.clock.monotonicMs() + heartbeatMs, delayMs: heartbeatMs };
    this.#refresh.trigger();
  }

  #refreshNow(): void {
    const { isKeyed, reachability, onRefresh } = this.#options;
    // A peer that is still starting cannot authenticate yet. A poll would drop its view and query every host.
    const isStarting = isKeyed() && isUnreachable(reachability()) && this.#mayBeStarting;
    if (!isStarting) onRefresh();
  }

  /** Backs off, because a peer may answer heartbeats and yet fail every poll. */
  #retryRefresh(): void {
    const { periodMs, reachability } = this.#options;
    const nowMs = this.#runtime.clock.monotonicMs();
    const retry = this.#retry;
    if (retry === undefined || nowMs < retry.atMs) return;
    if (isReachable(reachability()) || retry.delayMs >= periodMs) this.#retry = undefined;
    else if (isUnreachable(reachability())) {
      this.#retry = { atMs: nowMs + retry.delayMs, delayMs: 2 * retry.delayMs };
      this.#refresh.trigger();
    }
  }

  get #logFields(): { readonly zone: string; readonly peer: string } {
    return { zone: this.#options.zone, peer: this.#options.geoTag };
  }
}
