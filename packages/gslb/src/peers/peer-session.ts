import type { DnsClient, TsigKey, ZoneTransferClient } from "@meridian/dns";
import { formatEndpoint, Wakeup, type Endpoint, type Runtime } from "@meridian/runtime";
import { addressFamilies } from "../decide/address-family.ts";
import { ChildAbort } from "../tasks/child-abort.ts";
import { oneAtATime } from "../tasks/one-at-a-time.ts";
import type { TaskScope } from "../tasks/task-scope.ts";
import { HostPoller, type HostAnswer } from "./host-poller.ts";
import { NotifyThrottle } from "./notify-throttle.ts";
import { recordCountText } from "./peer-answer.ts";
import { PeerMonitor, type HeartbeatReport } from "./peer-monitor.ts";
import {
  initialPeerSessionState,
  noAddressReason,
  orderedServers,
  peerSessionStep,
  relayOf,
  type PeerSessionEffect,
  type PeerSessionInput,
} from "./peer-session-state.ts";
import type { PeerViews } from "./peer-views.ts";
import { isReachable, isUnreachable, lastResponseMs } from "./reachability.ts";
import { RelayClient, type Relay, type RelayedContact } from "./relay/relay-client.ts";
import type { RelayReport } from "./relay/relay-protocol.ts";
import { firstPollDelayMs, pollDelayMs, type PeerTimeouts } from "./timeouts.ts";
import type { TransferredView } from "./transferred-view.ts";
import { ViewTransfer, type SerialQuery, type ViewCheck } from "./view-transfer-client.ts";

/** What all sessions share. */
export interface SharedSessionOptions extends PeerTimeouts {
  readonly dnsClient: Pick<DnsClient, "query"> & Partial<Pick<DnsClient, "probe">>;
  /** Transfers the view of a peer that shares the TSIG key. Without it, the peer is polled per host. */
  readonly transfers?: Pick<ZoneTransferClient, "fetchZone"> | undefined;
  /** If a TSIG key is set, treat a peer that does not authenticate as unreachable instead of polling it per host. */
  readonly requiresAuthentication?: boolean | undefined;
  /** The interval between heartbeats. If 0 or absent, the peer is only polled. */
  readonly heartbeatMs?: number | undefined;
  /** The longest restart window that a peer is granted. If 0 or absent, announcements are ignored. */
  readonly restartWindowSeconds?: number | undefined;
  /** Whether a new serial in a heartbeat response acts like a NOTIFY. Default true. */
  readonly followsSerial?: boolean | undefined;
  readonly views: PeerViews;
  readonly tasks: TaskScope;
}

export interface PeerSessionOptions extends SharedSessionOptions {
  readonly zone: string;
  readonly geoTag: string;
  /** Called when the peer's declared hosts or their policies change, first become known, or turn out to be unavailable. */
  readonly onDeclaredHostsChange?: () => void;
  /** Called when the metadata records in the peer's transferred view change. */
  readonly onMetadataChange?: () => void;
  /** Called before the hosts of a peer whose view cannot be transferred are queried, at a poll or after a NOTIFY. */
  readonly onHostPoll?: () => void;
  /** Called when the peer starts to authenticate with TSIG. It may not know yet that this cluster has the key too. */
  readonly onAuthenticated?: () => void;
  /** Called when zone transfers from the peer start to fail or work again. */
  readonly onTransferChange?: () => void;
  /** Called when `contact.isUp` changes. */
  readonly onReachabilityChange?: () => void;
  readonly onFlappingChange?: () => void;
  /** The peers of the zone that can be consulted while this one does not answer. Without it, none is. */
  readonly relays?: () => readonly Relay[];
  /** Called when `contact.via` changes. */
  readonly onRelayChange?: () => void;
}

/** The session's state as reported in metrics. */
export interface PeerContact {
  readonly isUp: boolean;
  /** When the peer last responded, in monotonic milliseconds. */
  readonly lastResponseAtMs: number | undefined;
  /** The fetch mode: `nothing` is undecided, `copy` is zone transfer, and `questions` is per-host polling. */
  readonly mode: "nothing" | "copy" | "questions";
  /** The cluster that relays the peer's view. Absent unless the peer is up and does not answer directly. */
  readonly via?: string;
}

const contactModes = { undecided: "nothing", transfer: "copy", polling: "questions" } as const;

const notAuthenticated: ViewCheck = {
  kind: "unreachable",
  verdict: "not authenticated with the TSIG key meridian-peers, and MERIDIAN_PEER_PROOF=required",
};

const diedDuringCheck: ViewCheck = { kind: "unreachable", verdict: "no response to heartbeats" };

/**
 * Keeps one peer's view of one zone up to date. Each session has its own loop, so an unreachable peer delays no other.
 *
 * If the peer authenticates with TSIG, the session checks the serial of its view at every poll and NOTIFY, and transfers
 * the changes. Any other peer is polled per host: spread over the polling interval, and all at once after a NOTIFY that
 * reveals a new serial.
 *
 * This class sends the queries and performs the effects. State transitions are in peer-session-state.ts and
 * reachability.ts, timing is in timeouts.ts, and failure detection between polls is in peer-monitor.ts.
 */
export class PeerSession {
  readonly zone: string;
  readonly geoTag: string;
  /** Resolves once the view has been transferred or found not to be transferable, or the session is closed. */
  readonly synced: Promise<void>;
  readonly #runtime: Pick<Runtime, "clock" | "random" | "log">;
  readonly #options: PeerSessionOptions;
  readonly #tasks: TaskScope;
  readonly #transfer: ViewTransfer;
  readonly #poller: HostPoller;
  /** Absent if heartbeats are disabled. */
  readonly #monitor: PeerMonitor | undefined;
  readonly #relayClient: RelayClient | undefined;
  readonly #notifyThrottle: NotifyThrottle;
  #isLoggedAsLost = false;
  readonly #pollNow = new Wakeup();
  /** New hosts that are queried together in the next microtask. */
  readonly #newHosts = new Set<string>();
  readonly #checkSerial = oneAtATime(() => {
    this.#isChecking = true;
    return this.#checkSerialNow().finally(() => (this.#isChecking = false));
  });
  #isChecking = false;
  #resolveSynced!: () => void;
  #state = initialPeerSessionState;
  #lastOrder = 0;

  constructor(runtime: Pick<Runtime, "clock" | "random" | "log">, options: PeerSessionOptions) {
    this.#runtime = runtime;
    this.#options = options;
    this.#tasks = options.tasks.child();
    this.zone = options.zone;
    this.geoTag = options.geoTag;
    const { clock } = runtime;
    const { zone, transfers, deadlineMs, periodMs } = options;
    this.#monitor = this.#createMonitor();
    const dnsClient = this.#monitor ?? options.dnsClient;
    const shared = { zone, dnsClient, clock, deadlineMs, periodMs, tasks: this.#tasks };
    this.#transfer = new ViewTransfer({
      ...shared,
      transfers,
      onFailureChange: (failure) => this.#onTransferChange(failure),
    });
    this.#relayClient = this.#createRelayClient();
    this.#poller = new HostPoller({
      ...shared,
      servers: () => orderedServers(this.#state),
      nextOrder: () => this.#nextOrder(),
      isNeeded: () => this.#state.fetch.mode !== "transfer",
      onServer: (server) => this.#dispatch({ seen: "server responded", server }),
      onAnswer: (result) => {
        const isTrusted = !this.#requiresAuthentication || result.key === this.#transfer.key;
        this.#dispatch({ seen: "host answer", result, isTrusted, atMs: clock.monotonicMs() });
      },
      onRecovered: () => this.#tasks.start("peer queries", () => this.#catchUp()),
    });
    this.#notifyThrottle = new NotifyThrottle(clock, () =>
      this.#tasks.start("peer check", () => this.#checkAfterNotify()),
    );
    this.#tasks.signal.addEventListener("abort", () => this.#monitor?.close(), { once: true });
    this.synced = new Promise((resolve) => (this.#resolveSynced = resolve));
    this.#tasks.start("peer polling", (signal) => this.#runPollLoop(signal));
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
    return this.#transfer.isAuthenticated ? this.#transfer.key : undefined;
  }

  /** The peer's view as last transferred. Its serial is `undefined` if there has been no transfer. */
  get transferredView(): TransferredView {
    return this.#transfer.view;
  }

  get contact(): PeerContact {
    const { reachability, fetch } = this.#state;
    const via = relayOf(this.#state);
    return {
      isUp: isReachable(reachability),
      lastResponseAtMs: lastResponseMs(reachability),
      mode: contactModes[fetch.mode],
      ...(via !== undefined && { via }),
    };
  }

  /** This peer as a relay for the others, if it shares the key and answers heartbeats. */
  get asRelay(): Relay | undefined {
    const monitor = this.#monitor;
    const isResponsive = monitor?.linkStatus === "alive" || monitor?.linkStatus === "suspect";
    if (!isResponsive || this.sharedKey === undefined) return undefined;
    return { geoTag: this.geoTag, servers: orderedServers(this.#state), timeoutMs: monitor.timeoutMs };
  }

  /** The report for a cluster that cannot reach the peer. `undefined` unless direct transfers keep the view current. */
  get relayReport(): RelayReport | undefined {
    const { mode, via } = this.contact;
    const { serial } = this.#transfer.view;
    const monitor = this.#monitor;
    if (mode !== "copy" || via !== undefined || serial === undefined || monitor?.lastHeardAtMs === undefined)
      return undefined;
    const ageMs = this.#runtime.clock.monotonicMs() - monitor.lastHeardAtMs;
    return { serial, ageMs, timeoutMs: monitor.timeoutMs, restartMs: monitor.restartMs };
  }

  /** `undefined` if heartbeats are disabled. */
  get heartbeat(): HeartbeatReport | undefined {
    return this.#monitor?.report;
  }

  /** Whether the peer is reachable again, but has failed too often to be trusted yet. */
  get isFlapping(): boolean {
    return this.#monitor?.isFlapping ?? false;
  }

  /** Why zone transfers from the peer fail although it shares the key; `undefined` if they do not. */
  get transferFailure(): string | undefined {
    return this.#transfer.failure;
  }

  /** Whether the peer's declared hosts have been transferred, or the peer is polled and so cannot report them. */
  get areDeclaredHostsKnown(): boolean {
    return this.#transfer.view.serial !== undefined || this.#state.fetch.mode === "polling";
  }

  /** Sets the peer's DNS servers and polls at once if they changed. An empty list makes the peer unreachable. */
  setServers(servers: readonly Endpoint[]): void {
    this.#dispatch({ seen: "servers", servers });
    if (!this.#tasks.signal.aborted) this.#monitor?.handleServersChange();
    this.#updateRelayClient();
  }

  /** Sets the TSIG key and polls at once if it changed. Without a key, the peer is polled per host. */
  setKey(key: TsigKey | undefined): void {
    const isChanged = key !== this.#transfer.key;
    this.#transfer.setKey(key);
    if (isChanged) this.#dispatch({ seen: "key changed", hasKey: key !== undefined });
    this.#updateRelayClient();
  }

  /** Fetches one host, typically a new one, without waiting for the next poll. Synchronous calls are batched. */
  fetchHost(host: string): void {
    const { fetch, reachability } = this.#state;
    if (fetch.mode === "transfer") return this.#recordTransferred([host], fetch.source);
    // A host keeps its initial answer until every peer's view is known, so do not wait for an unreachable peer.
    if (isUnreachable(reachability) || this.#monitor?.isUnresponsive === true)
      this.#recordFailure([host], "the last query failed", this.#nextOrder());
    this.#newHosts.add(host);
    if (this.#newHosts.size === 1) this.#tasks.start("peer queries", () => this.#fetchNewHosts());
  }

  /** Schedules a serial check. NOTIFYs cause at most one check per second, or ten if they are authenticated. */
  handleNotify({ isAuthenticated = false }: { readonly isAuthenticated?: boolean } = {}): void {
    if (isAuthenticated) this.#dispatch({ seen: "signed notify" });
    this.#notifyThrottle.trigger({ isAuthenticated });
  }

  close(): void {
    this.#notifyThrottle.close();
    this.#poller.stop();
    this.#resolveSynced();
    this.#tasks.abort(new Error("the peer session was closed"));
  }

  #createMonitor(): PeerMonitor | undefined {
    const { zone, geoTag, dnsClient, periodMs, heartbeatMs = 0, restartWindowSeconds = 0 } = this.#options;
    if (heartbeatMs === 0 || !canProbe(dnsClient)) return undefined;
    const { clock } = this.#runtime;
    return new PeerMonitor(this.#runtime, {
      zone,
      geoTag,
      dnsClient,
      periodMs,
      heartbeatMs,
      maxRestartWindowSeconds: restartWindowSeconds,
      servers: () => orderedServers(this.#state),
      reachability: () => this.#state.reachability,
      isKeyed: () => this.#isKeyed,
      onServer: (server) => this.#dispatch({ seen: "server responded", server }),
      onLinkChange: () => this.#updateRelayClient(),
      onDead: (reason) =>
        this.#dispatch({ seen: "peer dead", reason, order: this.#nextOrder(), atMs: clock.monotonicMs() }),
      onRefresh: () => this.#refresh(),
      onSerial: (serial) => {
        const isKnown = serial === (this.#transfer.view.serial ?? this.#state.polledSerial);
        if (!isKnown && this.#options.followsSerial !== false) this.#notifyThrottle.trigger();
      },
      onUnsignedAnnouncement: () => this.#checkSerialInBackground(),
      onFlappingChange: () => this.#options.onFlappingChange?.(),
    });
  }

  #createRelayClient(): RelayClient | undefined {
    const { zone, geoTag, dnsClient, deadlineMs, relays } = this.#options;
    const { heartbeatMs = 0, restartWindowSeconds = 0 } = this.#options;
    const monitor = this.#monitor;
    if (monitor === undefined || relays === undefined) return undefined;
    return new RelayClient({
      zone,
      geoTag,
      dnsClient,
      deadlineMs,
      heartbeatMs,
      relays,
      clock: this.#runtime.clock,
      tasks: this.#tasks,
      maxRestartMs: restartWindowSeconds * 1000,
      transfer: this.#transfer,
      isDown: () => isUnreachable(this.#state.reachability),
      onContact: (contact) => this.#onRelayedContact(contact, monitor),
      onViewChange: (change, source) => this.#dispatch({ seen: "relayed change", change, source }),
    });
  }

  #updateRelayClient(): void {
    const canRelay = this.#canTransfer && this.servers.length > 0;
    if (canRelay && this.#monitor?.isSilent === true)
      this.#relayClient?.start({ isSuspected: this.#monitor.linkStatus !== "unknown" });
    else this.#relayClient?.stop();
  }

  #onRelayedContact({ via, source, validForMs, isViewCurrent }: RelayedContact, monitor: PeerMonitor): void {
    const isDown = isUnreachable(this.#state.reachability);
    // An outdated view may stay in use during its transfer, but must not come back into use.
    if (isDown && !isViewCurrent) return;
    monitor.postponeVerdict(validForMs);
    if (!isViewCurrent) return;
    monitor.handleRelayedView();
    if (!isDown && !monitor.isUnresponsive) return;
    this.#dispatch({ seen: "relayed contact", via, source, atMs: this.#runtime.clock.monotonicMs() });
    this.#resolveSynced();
  }

  #onRelayChange(previous: string | undefined): void {
    const { log } = this.#runtime;
    const { via, isUp } = this.contact;
    const fields = { zone: this.zone, peer: this.geoTag };
    if (previous === undefined)
      log.warn("peer does not answer directly; following it through another cluster", { ...fields, via });
    else if (via === undefined && isUp) log.info("peer is no longer followed through a relay", fields);
    this.#options.onRelayChange?.();
  }

  #dispatch(input: PeerSessionInput): void {
    const previousRelay = relayOf(this.#state);
    const wasUp = isReachable(this.#state.reachability);
    const { state, effects } = peerSessionStep(this.#state, input);
    this.#state = state;
    this.#logReachability(input);
    for (const effect of effects) this.#perform(effect);
    if (isReachable(state.reachability) !== wasUp) this.#options.onReachabilityChange?.();
    if (relayOf(state) !== previousRelay) this.#onRelayChange(previousRelay);
  }

  /**
   * Logs a peer as lost at the heartbeat's verdict, or after a polling interval without any response, so that one failing
   * host causes no warning. A peer that has never responded may just be starting.
   */
  #logReachability(input: PeerSessionInput): void {
    const { clock, log } = this.#runtime;
    const { reachability } = this.#state;
    const lostAtMs = (lastResponseMs(reachability) ?? Infinity) + this.#options.periodMs;
    const verdict = input.seen === "peer dead" ? { reason: input.reason } : undefined;
    const isLost =
      isUnreachable(reachability) &&
      (verdict !== undefined || this.#isLoggedAsLost || clock.monotonicMs() >= lostAtMs);
    if (isLost === this.#isLoggedAsLost) return;
    this.#isLoggedAsLost = isLost;
    const fields = { zone: this.zone, peer: this.geoTag, servers: this.servers.map(formatEndpoint) };
    if (isLost) log.warn("peer is unreachable", { ...fields, ...verdict });
    else log.info("peer is reachable again", fields);
  }

  #perform(effect: PeerSessionEffect): void {
    switch (effect.do) {
      case "poll now":
        return this.#pollNow.wake();
      case "stop host polling":
        return this.#poller.stop();
      case "record answer":
        return this.#record(effect.result);
      case "record transferred":
        this.#recordTransferred(effect.hosts === "all" ? this.#allHosts() : effect.hosts, effect.source);
        return this.#options.views.confirm(this.zone, this.geoTag);
      case "fail all hosts":
        return this.#recordFailure(this.#allHosts(), effect.reason, effect.order);
      case "report declared hosts":
        return this.#options.onDeclaredHostsChange?.();
      case "report metadata":
        return this.#options.onMetadataChange?.();
      case "check again soon":
        return this.#notifyThrottle.trigger();
    }
  }

  get #canTransfer(): boolean {
    return this.#transfer.key !== undefined && this.#options.transfers !== undefined;
  }

  get #requiresAuthentication(): boolean {
    return this.#options.requiresAuthentication === true && this.#canTransfer;
  }

  /** Whether the peer is known or required to share the key. Unlike `sharedKey`, this survives a timeout. */
  get #isKeyed(): boolean {
    const { isAuthenticated, view } = this.#transfer;
    return isAuthenticated || view.serial !== undefined || this.#requiresAuthentication;
  }

  /** No host may be queried while this is true, which includes the retry of a serial check that timed out. */
  get #isAwaitingAuthentication(): boolean {
    return this.#requiresAuthentication && this.sharedKey === undefined;
  }

  /** While the link is cut, one serial check is repeated until it heals. Further checks would pile up behind it. */
  get #isCheckBlocked(): boolean {
    return this.#isChecking && relayOf(this.#state) !== undefined && this.#monitor?.isUnresponsive === true;
  }

  async #runPollLoop(signal: AbortSignal): Promise<void> {
    const { random } = this.#runtime;
    const { periodMs } = this.#options;
    await this.#waitForPoll(firstPollDelayMs(periodMs, random.float()), signal);
    while (!signal.aborted) {
      this.#tasks.start("peer poll", () => this.#poll());
      await this.#waitForPoll(pollDelayMs(periodMs, random.float()), signal);
    }
  }

  async #waitForPoll(delayMs: number, signal: AbortSignal): Promise<void> {
    using abort = new ChildAbort(signal);
    const slept = this.#runtime.clock.sleep(delayMs, abort.signal).catch(() => {});
    await Promise.race([slept, this.#pollNow.wait(abort.signal)]);
  }

  async #poll(): Promise<void> {
    if (this.#isCheckBlocked && this.servers.length > 0) return;
    const { servers, isReconfigured } = this.#state;
    const startMs = this.#runtime.clock.monotonicMs();
    this.#dispatch({ seen: "poll started", order: this.#nextOrder(), atMs: startMs });
    if (servers === undefined) return;
    const pollsHosts =
      servers.length > 0 && (!this.#canTransfer || (await this.#checkSerial()).kind === "not transferable");
    this.#resolveSynced();
    if (!pollsHosts) return;
    const wasPolling = this.#state.fetch.mode === "polling";
    this.#dispatch({ seen: "transfer unavailable" });
    const hosts = this.#allHosts();
    // With no hosts to query, only a serial check can show whether the peer is reachable.
    if (!isReconfigured && !this.#canTransfer && hosts.length === 0) this.#checkSerialInBackground();
    if (this.#isAwaitingAuthentication) return;
    this.#options.onHostPoll?.();
    await Promise.all([
      isReconfigured || !wasPolling ? this.#queryAllHosts() : undefined,
      this.#poller.runRound(hosts, startMs, this.sharedKey),
    ]);
  }

  /** Fetches the whole view without waiting for the next poll. */
  #refresh(): void {
    this.#poller.resetFailures();
    if (this.#isKeyed || !this.#state.wasPolled) return this.#dispatch({ seen: "refresh needed" });
    // A poll would first try the key, which takes a whole timeout with a peer that lacks it.
    this.#dispatch({ seen: "transfer unavailable" });
    this.#options.onHostPoll?.();
    this.#tasks.start("peer queries", async () => void (await this.#queryAllHosts()));
    this.#pollNow.wake();
  }

  /** Refreshes all hosts after the peer has recovered. A transfer, if possible, saves it two queries per host. */
  async #catchUp(): Promise<void> {
    if (this.#transfer.isAuthenticated && (await this.#checkSerial()).kind !== "not transferable") return;
    await this.#queryAllHosts();
  }

  /** @returns whether every query was answered */
  async #queryAllHosts(): Promise<boolean> {
    return !this.#isAwaitingAuthentication && this.#poller.queryNow(this.#allHosts(), this.sharedKey);
  }

  async #fetchNewHosts(): Promise<void> {
    await Promise.resolve();
    const hosts = [...this.#newHosts];
    this.#newHosts.clear();
    const { servers, fetch } = this.#state;
    if (servers === undefined) return;
    if (fetch.mode === "transfer") return this.#recordTransferred(hosts, fetch.source);
    if (servers.length === 0) return this.#recordFailure(hosts, noAddressReason, this.#nextOrder());
    const needsCheck = this.#isAwaitingAuthentication || (this.#canTransfer && fetch.mode === "undecided");
    if (needsCheck && (await this.#checkSerial()).kind !== "not transferable") return;
    for (const host of hosts) this.#poller.addToRound(host);
    await this.#poller.queryNow(hosts, this.sharedKey);
  }

  /** Checks the serial. If the view cannot be transferred and the serial is new, queries all hosts. */
  async #checkAfterNotify(): Promise<void> {
    if (this.servers.length === 0 || this.#isCheckBlocked) return;
    const { reachability, fetch, hasSignedNotify } = this.#state;
    this.#dispatch({ seen: "notify check started" });
    const isSigned = this.#transfer.isAuthenticated || hasSignedNotify || this.#isAwaitingAuthentication;
    // A peer without the key gives no valid response to a signed query, so the change would wait for the timeout.
    const check =
      fetch.mode === "polling" && !isSigned
        ? await this.#transfer.checkUnsigned(this.#serialQuery())
        : await this.#checkSerial();
    if (check.kind !== "not transferable" || check.serial === undefined) return;
    // The peer was still starting when the key was last tried. Try again, without delaying the host queries.
    if (this.#canTransfer && !this.#state.servesView) this.#checkSerialInBackground();
    if (check.serial === this.#state.polledSerial && isReachable(reachability)) return;
    this.#options.onHostPoll?.();
    if (await this.#queryAllHosts()) this.#dispatch({ seen: "all hosts polled", serial: check.serial });
  }

  #checkSerialInBackground(): void {
    this.#tasks.start("peer check", async () => void (await this.#checkSerial()));
  }

  async #checkSerialNow(): Promise<ViewCheck> {
    const order = this.#nextOrder();
    const { view, isAuthenticated: wasAuthenticated } = this.#transfer;
    let check = await this.#transfer.check(this.#serialQuery());
    // Retry once, so that a few lost packets do not make a reachable peer unreachable.
    if (check.kind === "unreachable" && isReachable(this.#state.reachability))
      check = await this.#transfer.check(this.#serialQuery());
    if (check.kind === "not transferable" && !check.isAuthenticated && this.#requiresAuthentication)
      check = notAuthenticated;
    // The check waited for a signed response, and its unsigned one predates the verdict.
    if (
      check.kind === "not transferable" &&
      this.heartbeat?.status === "dead" &&
      this.#transfer.view === view
    )
      check = diedDuringCheck;
    this.#dispatch({
      seen: "serial check",
      check,
      canTransfer: this.#canTransfer,
      isViewDropped: this.#transfer.view !== view,
      order,
      atMs: this.#runtime.clock.monotonicMs(),
    });
    if (this.#transfer.isAuthenticated && !wasAuthenticated) this.#options.onAuthenticated?.();
    return check;
  }

  #serialQuery(): SerialQuery {
    return { servers: orderedServers(this.#state), signal: this.#tasks.signal };
  }

  #onTransferChange(failure: string | undefined): void {
    const { log } = this.#runtime;
    const fields = { zone: this.zone, peer: this.geoTag };
    if (failure === undefined) {
      log.info("zone transfers from a peer recovered", fields);
      this.#notifyThrottle.trigger();
    } else {
      log.warn("zone transfer from a peer failed; querying each host over UDP instead", {
        ...fields,
        reason: failure,
      });
    }
    this.#options.onTransferChange?.();
  }

  #recordTransferred(hosts: Iterable<string>, source: string): void {
    const { view } = this.#transfer;
    for (const host of hosts) {
      // A new sequence number is safe, because the transferred view never goes back to older data.
      const order = this.#nextOrder();
      const carried = view.declares(host);
      const policyText = view.policyText(host);
      for (const family of addressFamilies) {
        const targets = view.targets(host, family);
        const summary = carried ? recordCountText(targets.length, family) : "no Gslb for this host";
        const verdict = `${summary}, ${source}`;
        this.#record({
          host,
          family,
          answer: {
            kind: "answered",
            targets,
            verdict,
            carried,
            policyText,
            policyTtl: view.policyTtl(host),
          },
          order,
        });
      }
    }
  }

  #recordFailure(hosts: readonly string[], verdict: string, order: number): void {
    for (const host of hosts)
      for (const family of addressFamilies)
        this.#record({ host, family, answer: { kind: "failed", verdict }, order });
  }

  #record({ host, family, answer, order }: HostAnswer): void {
    this.#options.views.record({ host, family, zone: this.zone, geoTag: this.geoTag }, answer, order);
  }

  #allHosts(): readonly string[] {
    return this.#options.views.hosts(this.zone);
  }

  #nextOrder(): number {
    return ++this.#lastOrder;
  }
}

function canProbe(client: SharedSessionOptions["dnsClient"]): client is Pick<DnsClient, "query" | "probe"> {
  return client.probe !== undefined;
}
