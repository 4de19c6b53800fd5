import type { DnsClient, DnsQueryOptions, TsigKey, Verdict } from "@meridian/dns";
import type { Clock, Endpoint, Runtime } from "@meridian/runtime";
import type { PeerAuthentication, PeerLinkState } from "../state/cluster-state.ts";
import type { TaskScope } from "../tasks/task-scope.ts";
import { DeclaredHosts } from "./declared-hosts.ts";
import type { ThrottledNotify } from "./notify-throttle.ts";
import type { Absence, HeartbeatReport } from "./peer-monitor-state.ts";
import { PeerMonitor } from "./peer-monitor.ts";
import { PeerSessionLog } from "./peer-session-log.ts";
import type { PeerSessionOptions } from "./peer-session-options.ts";
import {
  initialPeerSessionState,
  orderedServers,
  peerSessionStep,
  relayOf,
  type PeerSessionEffect,
  type PeerSessionInput,
} from "./peer-session-state.ts";
import { isReachable, lastResponseMs } from "./reachability.ts";
import type { Relay } from "./relay/relay-client.ts";
import type { RelayReport } from "./relay/relay-protocol.ts";
import { SerialChecker } from "./serial-checker.ts";
import type { SessionContext } from "./session-context.ts";
import type { TransferredView } from "./transferred-view.ts";
import { ViewFetcher, type CopiedAnswer } from "./view-fetcher.ts";
import { ViewRecorder } from "./view-recorder.ts";
import { ViewTransfer } from "./view-transfer-client.ts";

/** The session's state as reported in metrics. */
export interface PeerContact {
  readonly isUp: boolean;
  /** When the peer last responded, in monotonic milliseconds. */
  readonly lastResponseAtMs: number | undefined;
  /** The fetch mode: `nothing` is undecided, `copy` is zone transfer, and `questions` is per-host polling. */
  readonly mode: "nothing" | "copy" | "questions";
  /** The cluster that relays the peer's view, or forwards queries to it. Absent unless the peer is up and does not answer directly. */
  readonly via?: string;
}

const skippedReason = "not queried because queries for other hosts failed";
/** Any older NOTIFY is reported as this old. */
const maxNotifiedMs = 3_600_000;
const contactModes = { undecided: "nothing", transfer: "copy", polling: "questions" } as const;

/**
 * Keeps one peer's view of one zone up to date. Each session has its own loop, so an unreachable peer delays no other.
 *
 * This class holds the state and performs the effects of its transitions, which are in peer-session-state.ts. The inputs
 * come from three parts:
 *
 * - `ViewFetcher` polls the peer, and reacts to NOTIFYs and new hosts.
 * - `SerialChecker` checks the serial and transfers the view.
 * - `PeerMonitor` detects failures between polls, with heartbeats and relays.
 */
export class PeerSession {
  readonly zone: string;
  readonly geoTag: string;
  /** Resolves once the view has been transferred or found not to be transferable, or the session is closed. */
  readonly synced: Promise<void>;
  readonly declaredHosts: DeclaredHosts;
  readonly #options: PeerSessionOptions;
  readonly #clock: Clock;
  readonly #tasks: TaskScope;
  readonly #log: PeerSessionLog;
  readonly #recorder: ViewRecorder;
  readonly #transfer: ViewTransfer;
  readonly #checker: SerialChecker;
  readonly #fetcher: ViewFetcher;
  /** Absent if heartbeats are disabled. */
  readonly #monitor: PeerMonitor | undefined;
  readonly #synced = Promise.withResolvers<void>();
  /** Why the last heartbeat or serial check failed. */
  #lastFailure = "query timed out";
  /** When the last signed NOTIFY arrived, in monotonic milliseconds. */
  #notifiedAtMs = -Infinity;
  #state = initialPeerSessionState;

  constructor(runtime: Pick<Runtime, "clock" | "random" | "log">, options: PeerSessionOptions) {
    const { zone, geoTag, transfers, memory, deadlineMs, periodMs } = options;
    const tasks = options.tasks.child();
    const dnsClient: Pick<DnsClient, "query"> = {
      query: (question) => (this.#monitor ?? options.dnsClient).query(question),
    };
    this.zone = zone;
    this.geoTag = geoTag;
    this.synced = this.#synced.promise;
    this.#options = options;
    this.#clock = runtime.clock;
    this.#tasks = tasks;
    this.#log = new PeerSessionLog(runtime, options);
    this.#recorder = new ViewRecorder(options);
    this.#transfer = new ViewTransfer({
      zone,
      dnsClient,
      transfers,
      deadlineMs,
      periodMs,
      tasks,
      clock: runtime.clock,
      isForwarded: () => this.#state.forwardedVia !== undefined,
      openMemory: memory && ((view) => memory.open(geoTag, view)),
      onFailureChange: (failure) => this.#onTransferChange(failure),
    });
    const context: SessionContext = {
      runtime,
      options,
      tasks,
      dnsClient,
      transfer: this.#transfer,
      recorder: this.#recorder,
      state: () => this.#state,
      dispatch: (input) => this.#dispatch(input),
      heartbeat: () => this.heartbeat,
      isUnresponsive: () => this.#monitor?.isUnresponsive ?? false,
      onSynced: this.#synced.resolve,
    };
    const checker = (this.#checker = new SerialChecker(context));
    this.declaredHosts = new DeclaredHosts(context);
    this.#fetcher = new ViewFetcher(context, checker, this.declaredHosts);
    this.#monitor = PeerMonitor.open(context, { checker, fetcher: this.#fetcher });
  }

  /** The peer's DNS servers, in the order given to `setServers`. */
  get servers(): readonly Endpoint[] {
    return this.#state.servers ?? [];
  }

  /** Where to send NOTIFYs: each of the peer's addresses once, on the port that last responded. */
  get notifyServers(): readonly Endpoint[] {
    const port = this.#state.preferredServer?.port ?? this.servers[0]?.port;
    return this.servers.filter((server) => server.port === port);
  }

  /** The TSIG key for NOTIFYs and per-host queries, if the peer has authenticated with it. */
  get sharedKey(): TsigKey | undefined {
    return this.#transfer.sharedKey;
  }

  /** The peer's view as last transferred. Its serial is `undefined` if there has been no transfer. */
  get transferredView(): TransferredView {
    return this.#transfer.view;
  }

  /** See `ViewMemory.reserveRelayed`. @param evict drops another relayed zone, or returns false if there is none to drop */
  reserveRelayed(evict: () => boolean): boolean {
    const fits = this.#transfer.memory?.reserveRelayed() ?? true;
    if (!fits && evict()) return this.reserveRelayed(evict);
    this.#log.logRelayedZone(fits);
    return fits;
  }

  releaseRelayed(): void {
    this.#transfer.memory?.releaseRelayed();
  }

  get contact(): PeerContact {
    const { reachability, fetch } = this.#state;
    const via = relayOf(this.#state);
    // After a failed transfer, hosts are queried at once, but the fetch mode changes only with the next poll.
    const isFallingBack =
      fetch.mode === "undecided" && isReachable(reachability) && this.transferFailure !== undefined;
    return {
      isUp: isReachable(reachability),
      lastResponseAtMs: lastResponseMs(reachability),
      mode: contactModes[isFallingBack ? "polling" : fetch.mode],
      ...(via !== undefined && { via }),
    };
  }

  /**
   * The peer's reachability as decisions see it: it is unreachable if the queries for all hosts have failed. `contact`
   * differs, because it follows the last query alone, and counts a REFUSED serial check as a response.
   */
  get link(): Pick<PeerLinkState, "reachability" | "reason"> {
    const link = this.#options.views.linkOf(this.zone, this.geoTag);
    if (link !== undefined) return link;
    const { status } = this.#state.reachability;
    return { reachability: status, ...(status === "unreachable" && { reason: this.#lastFailure }) };
  }

  /** See `ViewTransfer.authentication`. */
  get authentication(): PeerAuthentication | undefined {
    return this.#transfer.authentication;
  }

  /** See `PeerMonitor.asRelay`. */
  get asRelay(): Relay | undefined {
    return this.#monitor?.asRelay;
  }

  /** See `PeerMonitor.relayReport`. A peer without a serial is reported only while it answers queries for hosts. */
  get relayReport(): RelayReport | undefined {
    const report = this.#monitor?.relayReport;
    if (report === undefined || report.serial !== undefined) return report;
    // A starting or failing peer has no serial either. A witness has no hosts, and so cannot tell the difference.
    if (this.#options.views.linkOf(this.zone, this.geoTag)?.reachability !== "reachable") return undefined;
    return { ...report, notifiedMs: Math.min(this.#clock.monotonicMs() - this.#notifiedAtMs, maxNotifiedMs) };
  }

  /** Sends the peer a query that another cluster has relayed. It is neither repeated nor relayed again. */
  forward(question: Pick<DnsQueryOptions, "name" | "type" | "signal">): Promise<Verdict> {
    const { dnsClient, deadlineMs } = this.#options;
    const servers = orderedServers(this.#state);
    return dnsClient.query({
      ...question,
      servers,
      deadlineMs,
      key: this.#transfer.key,
      followsAliases: false,
    });
  }

  /** The client to query the peer with while a relay forwards the queries; otherwise `undefined`. */
  get forwardingClient(): Pick<DnsClient, "query"> | undefined {
    return this.#monitor?.isForwarding === true ? this.#monitor : undefined;
  }

  /** `undefined` if heartbeats are disabled. */
  get heartbeat(): HeartbeatReport | undefined {
    return this.#monitor?.report;
  }

  /** See `absenceOf`. */
  get absence(): Absence | undefined {
    return this.#monitor?.absence;
  }

  /** See `SerialChecker.isKeyed`. */
  get isKeyed(): boolean {
    return this.#checker.isKeyed;
  }

  /** Why zone transfers from the peer fail although it shares the key; `undefined` if they do not. */
  get transferFailure(): string | undefined {
    return this.#transfer.failure;
  }

  /** Whether `transferFailure` is that the peer's view exceeds the memory limit. */
  get isOversized(): boolean {
    return this.#transfer.isOversized;
  }

  /**
   * Whether the peer's declared hosts have been transferred, or the peer serves its zone and has no key to report them with.
   * A peer that is starting, or whose transfers fail, is polled too, but may still declare hosts.
   */
  get areDeclaredHostsKnown(): boolean {
    const { fetch, lacksKey } = this.#state;
    if (this.#transfer.view.serial !== undefined) return true;
    return fetch.mode === "polling" && fetch.isServing === true && (lacksKey || !this.#checker.canTransfer);
  }

  /** Sets the peer's DNS servers and polls at once if they changed. An empty list makes the peer unreachable. */
  setServers(servers: readonly Endpoint[]): void {
    this.#dispatch({ seen: "servers", servers });
    this.#monitor?.handleServersChange();
  }

  /** Sets the TSIG key and polls at once if it changed. Without a key, the peer is polled per host. */
  setKey(key: TsigKey | undefined): void {
    const isChanged = key !== this.#transfer.key;
    this.#transfer.setKey(key);
    if (isChanged) this.#dispatch({ seen: "key changed", hasKey: key !== undefined });
    this.#monitor?.updateRelaying();
  }

  /** Fetches one host, typically a new one, without waiting for the next poll. Synchronous calls are batched. */
  fetchHost(host: string): void {
    this.#fetcher.fetchHost(host);
  }

  /** See `PeerMonitor.confirmRestart`. */
  confirmRestart(ms: number): boolean {
    return this.#monitor?.confirmRestart(ms) ?? false;
  }

  /** See `ViewFetcher.recordKept`. */
  recordKept(host: string, answer: CopiedAnswer): void {
    this.#fetcher.recordKept(host, answer);
  }

  /** Schedules a serial check, within the limits of `NotifyThrottle`. */
  handleNotify({ isAuthenticated = false, serial }: ThrottledNotify = {}): void {
    if (isAuthenticated) {
      this.#notifiedAtMs = this.#clock.monotonicMs();
      this.#dispatch({ seen: "signed notify" });
      if (serial !== undefined) this.#transfer.expectSerial(serial);
    }
    if (serial !== undefined) this.#fetcher.onNotifiedSerial(serial);
    this.#fetcher.checkSoon({ isAuthenticated, serial });
  }

  close(): void {
    this.#fetcher.close();
    this.#transfer.close();
    this.#synced.resolve();
    this.#tasks.abort(new Error("the peer session was closed"));
  }

  #dispatch(input: PeerSessionInput): void {
    const previous = this.#state;
    const { state, effects } = peerSessionStep(previous, input);
    this.#state = state;
    this.#log.logReachability(state, input);
    if (state.fetch.mode === "transfer" || !state.isPolledWithKey) this.declaredHosts.clear();
    for (const effect of effects) this.#perform(effect);
    if (isReachable(state.reachability) !== isReachable(previous.reachability))
      this.#options.onEvent?.("reachabilityChange");
    if (relayOf(state) !== relayOf(previous)) {
      this.#log.logRelayChange(previous, state);
      this.#options.onEvent?.("relayChange");
    }
  }

  #perform(effect: PeerSessionEffect): void {
    const recorder = this.#recorder;
    switch (effect.do) {
      case "poll now":
        return this.#fetcher.pollNow();
      case "check again soon":
        return this.#fetcher.checkSoon();
      case "stop host polling":
        return this.#fetcher.stopHostPolling();
      case "record answer":
        return recorder.record(effect.result);
      case "record transferred": {
        const hosts = effect.hosts === "all" ? recorder.allHosts() : effect.hosts;
        recorder.recordTransferred(hosts, this.#transfer.view, effect.source);
        return this.#options.views.confirm(this.zone, this.geoTag);
      }
      case "record skipped":
        return recorder.recordFailure(effect.hosts, skippedReason, effect.order);
      case "fail all hosts":
        this.#lastFailure = effect.reason;
        return recorder.recordFailure(recorder.allHosts(), effect.reason, effect.order);
      case "report declared hosts":
        return this.#options.onEvent?.("declaredHostsChange");
      case "report metadata":
        return this.#options.onEvent?.("metadataChange");
    }
  }

  #onTransferChange(failure: string | undefined): void {
    this.#log.logTransferChange(failure, this.isOversized);
    if (failure === undefined) this.#fetcher.checkSoon();
    this.#options.onEvent?.("transferChange");
  }
}
