import { Wakeup } from "@meridian/runtime";
import { recordCountText } from "../decide/peer-view.ts";
import { addressFamilies, type FamilyTargets } from "../names/address-family.ts";
import { ChildAbort } from "../tasks/child-abort.ts";
import { ChangePoller } from "./change-poller.ts";
import type { DeclaredHosts } from "./declared-hosts.ts";
import { HostPoller } from "./host-poller.ts";
import { NotifyThrottle, type ThrottledNotify } from "./notify-throttle.ts";
import { noAddressReason, orderedServers } from "./peer-session-state.ts";
import { isReachable, isUnreachable } from "./reachability.ts";
import type { SerialChecker } from "./serial-checker.ts";
import type { SessionContext } from "./session-context.ts";
import { firstPollDelayMs, pollDelayMs } from "./timeouts.ts";

/** A restarting peer's last answer for a host, as another cluster or replica has kept it. */
export interface CopiedAnswer {
  readonly targets: FamilyTargets;
  readonly reportText: string | undefined;
  /** Names that cluster or replica. */
  readonly keeper: string;
}

/** Limits how often a NOTIFY can repeat the poll of the latest serial, because an unsigned NOTIFY can be forged. */
const pollsPerSerialMax = 5;

/** The latest poll of all hosts that a serial check has started. */
interface SerialPoll {
  readonly serial: number;
  /** The number of polls for this serial, including this one. */
  readonly count: number;
  readonly startedAtMs: number;
  /** Set until the poll ends. Resolves to whether every query was answered. */
  running: Promise<boolean> | undefined;
  /** Whether another NOTIFY for the serial has arrived since the poll started. */
  isOutdated: boolean;
}

/**
 * Decides when and how a peer's view is fetched.
 *
 * If the peer authenticates with TSIG, the serial of its view is checked at every poll and NOTIFY, and the changes are
 * transferred. Any other peer is polled per host: spread over the polling interval, and all at once after a NOTIFY that
 * reveals a new serial.
 */
export class ViewFetcher {
  readonly #context: SessionContext;
  readonly #checker: SerialChecker;
  readonly #declaredHosts: DeclaredHosts;
  readonly #poller: HostPoller;
  readonly #changes: ChangePoller;
  readonly #notifyThrottle: NotifyThrottle;
  readonly #pollNow = new Wakeup();
  /** New hosts that are queried together in the next microtask. */
  readonly #newHosts = new Set<string>();
  #serialPoll: SerialPoll | undefined;

  constructor(context: SessionContext, checker: SerialChecker, declaredHosts: DeclaredHosts) {
    const { runtime, options, tasks, dnsClient, transfer, recorder, state, dispatch } = context;
    const { zone, deadlineMs, periodMs } = options;
    const { clock } = runtime;
    this.#context = context;
    this.#checker = checker;
    this.#declaredHosts = declaredHosts;
    this.#poller = new HostPoller({
      zone,
      dnsClient,
      clock,
      deadlineMs,
      periodMs,
      tasks,
      busyQueues: options.busyQueues,
      servers: () => orderedServers(state()),
      nextOrder: () => recorder.nextOrder(),
      recheckKey: async () => {
        if (transfer.isAuthenticated) await checker.check();
        return checker.requiresAuthentication ? transfer.key : transfer.sharedKey;
      },
      hasReport: (host) => options.views.hasReport(host),
      onComplete: (host) => declaredHosts.poll(host),
      viewOf: (host, family) => options.views.lastRecorded({ host, family, geoTag: options.geoTag }),
      namespaceOf: (host) => options.views.namespaceOf(host),
      isTracked: (host) => options.views.has(host),
      isNeeded: () => state().fetch.mode !== "transfer",
      onServer: (server) => dispatch({ seen: "server responded", server }),
      onAnswer: (result) => {
        const isTrusted = !checker.requiresAuthentication || result.key === transfer.key;
        dispatch({ seen: "host answer", result, isTrusted, atMs: clock.monotonicMs() });
      },
      onSkipped: (hosts, order) =>
        dispatch({ seen: "hosts skipped", hosts, order, atMs: clock.monotonicMs() }),
      onRecovered: () => tasks.start("peer queries", () => this.#catchUp()),
    });
    this.#changes = new ChangePoller(context, async (hosts) => {
      if (!checker.isAwaitingAuthentication) await this.#poller.queryNow(hosts, transfer.sharedKey);
    });
    this.#notifyThrottle = new NotifyThrottle(clock, () =>
      tasks.start("peer check", () => this.#checkAfterNotify()),
    );
    tasks.start("peer polling", (signal) => this.#runPollLoop(signal));
  }

  pollNow(): void {
    this.#pollNow.wake();
  }

  /** Schedules a serial check, throttled as for a NOTIFY. */
  checkSoon({ isAuthenticated = false, serial }: ThrottledNotify = {}): void {
    // Without transfers, each new serial costs queries for all hosts, so it does not shorten the interval.
    const isTransferring = this.#context.state().fetch.mode === "transfer";
    this.#notifyThrottle.trigger({ isAuthenticated, serial: isTransferring ? serial : undefined });
  }

  /** Each of the peer's replicas sends a NOTIFY when it reaches a serial. Until then, it may have given a poll outdated answers. */
  onNotifiedSerial(serial: number): void {
    const { runtime, options, dispatch } = this.#context;
    const poll = this.#serialPoll;
    if (poll?.serial !== serial || poll.count >= pollsPerSerialMax) return;
    if (runtime.clock.monotonicMs() - poll.startedAtMs >= options.periodMs) return;
    poll.isOutdated = true;
    dispatch({ seen: "poll outdated" });
  }

  /** See `PeerSession.fetchHost`. */
  fetchHost(host: string): void {
    const { tasks, transfer, recorder, state, isUnresponsive } = this.#context;
    const { fetch, reachability } = state();
    if (fetch.mode === "transfer") return recorder.recordTransferred([host], transfer.view, fetch.source);
    // A host keeps its initial answer until every peer's view is known, so do not wait for an unreachable peer.
    if (isUnreachable(reachability) || isUnresponsive())
      recorder.recordFailure([host], "the last query failed");
    this.#newHosts.add(host);
    if (this.#newHosts.size === 1) tasks.start("peer queries", () => this.#fetchNewHosts());
  }

  /** Applies a copy from a trusted keeper as if the peer had given it, unless the peer's restart window has ended. */
  recordKept(host: string, { targets, reportText, keeper }: CopiedAnswer): void {
    const { runtime, recorder, dispatch, heartbeat } = this.#context;
    if (heartbeat()?.status !== "restarting") return;
    this.#poller.resetFailures();
    const order = recorder.nextOrder();
    for (const family of addressFamilies) {
      const verdict = `${recordCountText(targets[family].length, family)}, kept by ${keeper} during a restart`;
      const answer = { kind: "answered", targets: targets[family], reportText, verdict } as const;
      const result = { host, family, answer, order };
      dispatch({ seen: "host answer", result, isTrusted: true, atMs: runtime.clock.monotonicMs() });
    }
  }

  /** Fetches the whole view without waiting for the next poll. */
  refresh(): void {
    const { options, tasks, state, dispatch } = this.#context;
    this.#poller.resetFailures();
    if (this.#checker.isKeyed || !state().wasPolled) return dispatch({ seen: "refresh needed" });
    // A poll would first try the key, which takes a whole timeout with a peer that lacks it.
    dispatch({ seen: "transfer unavailable" });
    options.onEvent?.("hostPoll");
    tasks.start("peer queries", async () => {
      await this.#queryAllHosts();
    });
    this.pollNow();
  }

  /** Tries to return to zone transfers. Unlike `refresh`, it does not query the hosts again for a serial that was polled. */
  recheck(): void {
    const { transfer, state } = this.#context;
    if (!this.#checker.canTransfer) return;
    // After a timeout the peer must authenticate again, and `checkSoon` would send a polled peer an unsigned query.
    if (state().fetch.mode === "polling" && !transfer.isAuthenticated) this.#checker.checkInBackground();
    else this.checkSoon();
  }

  stopHostPolling(): void {
    this.#poller.stop();
  }

  close(): void {
    this.#notifyThrottle.close();
  }

  async #runPollLoop(signal: AbortSignal): Promise<void> {
    const { runtime, options, tasks } = this.#context;
    await this.#waitForPoll(firstPollDelayMs(options.periodMs, runtime.random.float()), signal);
    while (!signal.aborted) {
      tasks.start("peer poll", () => this.#poll());
      await this.#waitForPoll(pollDelayMs(options.periodMs, runtime.random.float()), signal);
    }
  }

  async #waitForPoll(delayMs: number, signal: AbortSignal): Promise<void> {
    using abort = new ChildAbort(signal);
    const slept = this.#context.runtime.clock.sleep(delayMs, abort.signal).catch(() => {});
    await Promise.race([slept, this.#pollNow.wait(abort.signal)]);
  }

  async #poll(): Promise<void> {
    const { runtime, options, transfer, recorder, state, dispatch, onSynced } = this.#context;
    const checker = this.#checker;
    const { servers, isReconfigured } = state();
    const hasAddress = servers !== undefined && servers.length > 0;
    if (hasAddress && checker.isBlocked) return;
    const startMs = runtime.clock.monotonicMs();
    dispatch({ seen: "poll started", order: recorder.nextOrder(), atMs: startMs });
    if (servers === undefined) return;
    const pollsHosts =
      hasAddress && (!checker.canTransfer || (await checker.check()).kind === "not transferable");
    onSynced();
    if (!pollsHosts) return;
    const wasPolling = state().fetch.mode === "polling";
    dispatch({ seen: "transfer unavailable" });
    const hosts = recorder.allHosts();
    // With no hosts to query, only a serial check can show whether the peer is reachable.
    if (!isReconfigured && !checker.canTransfer && hosts.length === 0) checker.checkInBackground();
    if (checker.isAwaitingAuthentication) return;
    options.onEvent?.("hostPoll");
    this.#declaredHosts.prune();
    this.#poller.startRound(hosts, startMs, transfer.sharedKey);
    if (isReconfigured || !wasPolling) await this.#queryAllHosts();
  }

  /** Checks the serial. If the view cannot be transferred and the serial is new, queries all hosts. */
  async #checkAfterNotify(): Promise<void> {
    const { options, transfer, state, dispatch } = this.#context;
    const checker = this.#checker;
    const { servers = [], reachability, fetch, hasSignedNotify } = state();
    if (servers.length === 0 || checker.isBlocked) return;
    dispatch({ seen: "notify check started" });
    const isSigned = transfer.isAuthenticated || hasSignedNotify || checker.isAwaitingAuthentication;
    // A peer without the key gives no valid response to a signed query, so the change would wait for the timeout.
    const check = await (fetch.mode === "polling" && !isSigned ? checker.checkUnsigned() : checker.check());
    if (check.kind !== "not transferable") return;
    if (check.serial === undefined) {
      // A peer that cannot store a serial still reports its changes. Only a signed NOTIFY may cost a query per host.
      if (fetch.mode !== "polling") return;
      if (!hasSignedNotify || !check.isAuthenticated) return this.#changes.onChange();
      options.onEvent?.("hostPoll");
      await this.#queryAllHosts();
      return;
    }
    // The peer was still starting when the key was last tried. Try again, without delaying the host queries.
    if (checker.canTransfer && !state().servesView) checker.checkInBackground();
    if (check.serial === state().polledSerial && isReachable(reachability)) return;
    await this.#pollSerial(check.serial);
  }

  /** A heartbeat often reports a serial before the poll that its NOTIFY started has ended. */
  async #pollSerial(serial: number): Promise<void> {
    const { runtime, options, dispatch } = this.#context;
    const last = this.#serialPoll?.serial === serial ? this.#serialPoll : undefined;
    if (last === undefined) this.#changes.onChange();
    // If no host is answered, that poll may only be waiting for its timeouts.
    const isAnswering = options.views.linkOf(options.zone, options.geoTag)?.reachability === "reachable";
    if (last?.running !== undefined && !last.isOutdated && isAnswering) {
      if (await last.running) return;
      // Some queries failed, but another poll has started meanwhile.
      if (this.#serialPoll !== last) return;
    }
    options.onEvent?.("hostPoll");
    const poll: SerialPoll = {
      serial,
      count: (last?.count ?? 0) + 1,
      startedAtMs: runtime.clock.monotonicMs(),
      running: this.#queryAllHosts(),
      isOutdated: false,
    };
    this.#serialPoll = poll;
    try {
      if ((await poll.running) && this.#serialPoll === poll && !poll.isOutdated)
        dispatch({ seen: "all hosts polled", serial });
    } finally {
      poll.running = undefined;
    }
  }

  async #fetchNewHosts(): Promise<void> {
    const { transfer, recorder, state } = this.#context;
    const checker = this.#checker;
    await Promise.resolve();
    const hosts = [...this.#newHosts];
    this.#newHosts.clear();
    const { servers, fetch } = state();
    if (servers === undefined) return;
    if (fetch.mode === "transfer") return recorder.recordTransferred(hosts, transfer.view, fetch.source);
    if (servers.length === 0) return recorder.recordFailure(hosts, noAddressReason);
    const needsCheck =
      checker.isAwaitingAuthentication || (checker.canTransfer && fetch.mode === "undecided");
    if (needsCheck && (await checker.check()).kind !== "not transferable") return;
    for (const host of hosts) this.#poller.addToRound(host);
    await this.#poller.queryNow(hosts, transfer.sharedKey);
  }

  /** Refreshes all hosts after the peer has recovered. A transfer, if possible, saves it two queries per host. */
  async #catchUp(): Promise<void> {
    const { transfer } = this.#context;
    if (transfer.isAuthenticated && (await this.#checker.check()).kind !== "not transferable") return;
    await this.#queryAllHosts();
  }

  /** @returns whether every query was answered */
  async #queryAllHosts(): Promise<boolean> {
    const { transfer, recorder } = this.#context;
    if (this.#checker.isAwaitingAuthentication) return false;
    return this.#poller.queryAll(recorder.allHosts(), transfer.sharedKey);
  }
}
