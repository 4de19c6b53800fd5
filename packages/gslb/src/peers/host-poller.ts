import type { DnsClient, TsigKey, Verdict } from "@meridian/dns";
import { forEachParallel, type Clock, type Endpoint } from "@meridian/runtime";
import type { PeerTimeouts } from "../config/peer-timeouts.ts";
import type { PeerAnswer, PeerView } from "../decide/peer-view.ts";
import type { AddressFamily } from "../names/address-family.ts";
import type { TaskScope } from "../tasks/task-scope.ts";
import { pollOrder } from "./poll-order.ts";
import { PollRound } from "./poll-round.ts";
import { QueryBatches, type BusyQueues } from "./query-batches.ts";
import { queryTargets } from "./query-targets.ts";
import { lateFraction, maxConsecutiveFailures, probesPerPeriod, spreadFraction } from "./timeouts.ts";

/** How many hosts `queryNow` queries in parallel. Each takes two queries. */
const parallelHosts = 64;
/** The limit for all `queryNow` calls together. It lets a second call pass one whose queries were lost. */
const parallelHostsInAll = 2 * parallelHosts;
/** Limit on a round's hosts with queries in flight: enough for 10,000 hosts in 30 s at a round-trip time of 500 ms. */
const maxInFlight = 256;
/** The window of the moving average of response sizes. */
const averagedResponses = 16;
/** A report has about this many characters for each address that it lists. */
const reportCharsPerAddress = 40;

interface CallOptions {
  /** Called before each host. Returns false to end the call. */
  readonly take: (host: string) => boolean;
  /** The queue in which a host waits for its turn. */
  readonly queueOf: (host: string) => string;
}

interface HostQuery {
  /** Whether the peer is responsive, judged by the A query alone because some peers never answer AAAA. */
  readonly isResponsive: Promise<boolean>;
  /** Whether both queries were answered. */
  readonly isComplete: Promise<boolean>;
  readonly order: number;
  readonly key: TsigKey | undefined;
}

export interface HostPollerOptions extends PeerTimeouts {
  readonly zone: string;
  readonly dnsClient: Pick<DnsClient, "query">;
  readonly clock: Clock;
  readonly tasks: TaskScope;
  readonly busyQueues: BusyQueues | undefined;
  /** The peer's DNS servers, in order of preference. */
  readonly servers: () => readonly Endpoint[];
  readonly onServer: (server: Endpoint) => void;
  /** Checks whether the peer still has the key. @returns the key to sign with */
  readonly recheckKey: () => Promise<TsigKey | undefined>;
  /** Whether to query a host's report along with its targets. */
  readonly hasReport: (host: string) => boolean;
  /** Called once both queries for a host are answered. */
  readonly onComplete: (host: string) => void;
  readonly viewOf: (host: string, family: AddressFamily) => PeerView | undefined;
  readonly namespaceOf: (host: string) => string;
  /** Whether the host is still tracked. It can be removed while its query is queued. */
  readonly isTracked: (host: string) => boolean;
  /** Queued queries are dropped when this returns false. */
  readonly isNeeded: () => boolean;
  readonly nextOrder: () => number;
  readonly onAnswer: (result: HostAnswer) => void;
  /** Called with hosts that count as failed without a query. They come in batches, because there may be thousands. */
  readonly onSkipped: (hosts: readonly string[], order: number) => void;
  /** Called when an unresponsive peer answers again, so that the skipped hosts can be refreshed. */
  readonly onRecovered: () => void;
}

export interface HostAnswer {
  readonly host: string;
  readonly family: AddressFamily;
  readonly answer: PeerAnswer;
  readonly order: number;
  /** The TSIG key that signed the query. Absent if the query was unsigned. */
  readonly key?: TsigKey | undefined;
}

/**
 * Polls a peer with `localtargets-<host>` queries. This is the fallback for k8gb peers and peers that do not share the
 * TSIG key. Regular rounds are spread over the polling interval to keep the load steady; changes are queried at once.
 */
export class HostPoller {
  readonly #options: HostPollerOptions;
  #consecutiveFailures = 0;
  /** The most recently sent query that has been answered. */
  #newestAnswered = { order: 0, sentAtMs: Number.NEGATIVE_INFINITY };
  /** Whether the newest completed A query was answered. Used only to pace queries. */
  #isResponsive = false;
  #lastSentAtMs = Number.NEGATIVE_INFINITY;
  /** A moving average of the records per response. */
  #averageRecords = 0;
  #round: PollRound | undefined;
  #roundKey: TsigKey | undefined;
  /** Hosts that are due in the current round and not yet queried, oldest first. */
  readonly #due = new Set<string>();
  /** Send times of the round's queries in flight, one per host, oldest first. */
  readonly #inFlightSinceMs: number[] = [];
  /** The sequence numbers of the running `queryNow` and `queryAll` calls, oldest first. */
  readonly #runningCalls = new Set<number>();
  /** The latest query per host while those calls run, oldest first. */
  readonly #latest = new Map<string, HostQuery>();
  /** The hosts that those calls are waiting for. */
  #awaitedHosts = 0;
  /** Queries that `#mustWait` delays. The queues take turns, so that one namespace's new hosts do not delay a peer's failover. */
  readonly #waiting = new Map<string, (() => void)[]>();
  /** The hosts that the latest `queryAll` call has not reached yet. */
  #remaining = new Set<string>();
  /** Regular rounds and immediate queries are batched separately, so that neither can starve the other. */
  readonly #batches: Readonly<Record<"round" | "now", QueryBatches>>;

  constructor(options: HostPollerOptions) {
    this.#options = options;
    this.#batches = {
      round: new QueryBatches(options.clock, () => this.#queryDue(), options.busyQueues),
      now: new QueryBatches(options.clock, () => this.#startWaiting(), options.busyQueues),
    };
    options.tasks.signal.addEventListener("abort", () => this.stop());
  }

  /**
   * Like `queryNow`, for all hosts. It stops an earlier call and prefers the hosts that that call had left, so that
   * frequent changes do not starve the last hosts.
   */
  queryAll(hosts: readonly string[], key: TsigKey | undefined): Promise<boolean> {
    const { isTracked, namespaceOf } = this.#options;
    const remaining = (this.#remaining = new Set([...this.#remaining, ...hosts].filter(isTracked)));
    return this.#queryHosts(pollOrder([...remaining], namespaceOf), key, {
      take: (host) => this.#remaining === remaining && remaining.delete(host),
      queueOf: () => "all hosts",
    });
  }

  /** Queries the hosts in parallel. @returns whether every query was answered */
  queryNow(hosts: readonly string[], key: TsigKey | undefined): Promise<boolean> {
    const { namespaceOf } = this.#options;
    return this.#queryHosts(pollOrder(hosts, namespaceOf), key, { take: () => true, queueOf: namespaceOf });
  }

  async #queryHosts(
    hosts: readonly string[],
    key: TsigKey | undefined,
    { take, queueOf }: CallOptions,
  ): Promise<boolean> {
    // Skipped hosts use this early sequence number, so that their failure cannot hide an answer to a concurrent call.
    const order = this.#options.nextOrder();
    let consecutiveFailures = 0;
    let isComplete = true;
    const queryHost = async (host: string, rest: Iterable<string>): Promise<void> => {
      if (!this.#options.isTracked(host)) return;
      if (!take(host)) {
        isComplete = false;
        // Exhaust the iterator, or each remaining host would use a turn of the poll that has replaced this one.
        Array.from(rest);
      } else if (!this.#options.isNeeded()) isComplete = false;
      else if (consecutiveFailures >= maxConsecutiveFailures) {
        isComplete = false;
        this.#options.onSkipped([host, ...[...rest].filter(take)], order);
      } else {
        // Calls overlap, especially at start-up. A query sent since this call began is as fresh as one of its own.
        const latest = this.#latest.get(host);
        const isFresh = latest !== undefined && latest.order > order && latest.key === key;
        const pending = isFresh ? latest : this.#query(host, key);
        if (!isFresh) this.#batches.now.add(this.#averageRecords);
        const counted = pending.isResponsive.then(
          (isResponsive) => (consecutiveFailures = isResponsive ? 0 : consecutiveFailures + 1),
        );
        const [isAnswered] = await this.#awaitHost(Promise.all([pending.isComplete, counted]));
        isComplete &&= isAnswered;
      }
    };
    // An unresponsive peer may be starting or overloaded, and all clusters query it at once. Probe with a few hosts
    // first.
    const probeCount = this.#isResponsive ? hosts.length : maxConsecutiveFailures;
    this.#runningCalls.add(order);
    try {
      for (const part of [hosts.slice(0, probeCount), hosts.slice(probeCount)]) {
        const rest = part.values();
        await forEachParallel(rest, parallelHosts, (host) =>
          this.#runInTurn(queueOf(host), () => queryHost(host, rest)),
        );
      }
    } finally {
      this.#runningCalls.delete(order);
      this.#forgetOldQueries();
    }
    return isComplete;
  }

  async #awaitHost<T>(result: Promise<T>): Promise<T> {
    this.#awaitedHosts++;
    try {
      return await result;
    } finally {
      this.#awaitedHosts--;
      this.#startWaiting();
    }
  }

  /** Without `parallelHostsInAll`, frequent changes would add queries faster than lost ones time out, until this process stalls. */
  get #mustWait(): boolean {
    return this.#awaitedHosts >= parallelHostsInAll || this.#batches.now.isPaused;
  }

  #runInTurn(queue: string, task: () => Promise<void>): Promise<void> {
    return new Promise((resolve) => {
      this.#waiting.getOrInsertComputed(queue, (): (() => void)[] => []).push(() => resolve(task()));
      this.#startWaiting();
    });
  }

  #startWaiting(): void {
    for (const [name, queue] of this.#waiting) {
      if (this.#mustWait) return;
      const start = queue.shift()!;
      // The queue moves to the back, where this loop visits it again.
      this.#waiting.delete(name);
      if (queue.length > 0) this.#waiting.set(name, queue);
      start();
    }
  }

  /** Drops the queries that are older than every running call. Calls can overlap for as long as hosts keep changing. */
  #forgetOldQueries(): void {
    const [oldestCall = Infinity] = this.#runningCalls;
    for (const [host, { order }] of this.#latest) {
      if (order > oldestCall) return;
      this.#latest.delete(host);
    }
  }

  /** Adds a new host to the current round, unless its slot has passed. */
  addToRound(host: string): void {
    this.#round?.add(host);
  }

  /** Forgets earlier failures, so that no host of a peer that has returned is skipped. */
  resetFailures(): void {
    this.#consecutiveFailures = 0;
  }

  stop(): void {
    this.#round?.stop();
    this.#round = undefined;
    this.#due.clear();
  }

  /**
   * Replaces the current round with one that spreads the hosts over most of the polling interval.
   *
   * @param startMs when the round was due, in monotonic milliseconds. Counting from a later start would let the next
   *   round cut off the last hosts.
   */
  startRound(hosts: readonly string[], startMs: number, key: TsigKey | undefined): void {
    const { clock, tasks, periodMs } = this.#options;
    if (tasks.signal.aborted) return;
    this.#round?.stop();
    this.#roundKey = key;
    const onDue = (due: readonly string[]): void => {
      for (const host of due) this.#due.add(host);
      tasks.start("peer queries", async () => this.#queryDue());
    };
    this.#round = new PollRound(clock, { hosts, startMs, windowMs: periodMs * spreadFraction, onDue });
  }

  /**
   * Queries the due hosts, with backpressure. Otherwise queries and their retransmissions would pile up in a busy
   * peer's socket buffer, and it would look unreachable to every cluster while it answers queries that have already
   * timed out.
   */
  #queryDue(): void {
    const { clock, tasks, periodMs, isNeeded, nextOrder, onSkipped } = this.#options;
    if (!isNeeded() || tasks.signal.aborted) this.#due.clear();
    for (const host of this.#due) {
      const nowMs = clock.monotonicMs();
      if (this.#batches.round.isPaused || this.#isCongested(nowMs)) return;
      if (this.#isFailing && nowMs < this.#lastSentAtMs + periodMs / probesPerPeriod) {
        const skipped = [...this.#due];
        this.#due.clear();
        return onSkipped(skipped, nextOrder());
      }
      this.#due.delete(host);
      if (!this.#options.isTracked(host)) continue;
      this.#batches.round.add(this.#averageRecords);
      this.#inFlightSinceMs.push(nowMs);
      tasks.start("peer queries", () =>
        this.#queryScheduled(host, this.#roundKey).finally(() => {
          this.#inFlightSinceMs.splice(this.#inFlightSinceMs.indexOf(nowMs), 1);
          this.#queryDue();
        }),
      );
    }
  }

  /** Enough queries to detect an unreachable peer may always be in flight; more only while it answers promptly. */
  #isCongested(nowMs: number): boolean {
    const sinceMs = this.#inFlightSinceMs[maxConsecutiveFailures - 1];
    if (sinceMs === undefined) return false;
    const isLate =
      nowMs - Math.max(sinceMs, this.#newestAnswered.sentAtMs) > this.#options.deadlineMs * lateFraction;
    return !this.#isResponsive || isLate || this.#inFlightSinceMs.length >= maxInFlight;
  }

  get #isFailing(): boolean {
    return this.#consecutiveFailures >= maxConsecutiveFailures;
  }

  async #queryScheduled(host: string, key: TsigKey | undefined): Promise<void> {
    const { tasks, onRecovered } = this.#options;
    const wasFailing = this.#isFailing;
    const { isResponsive, isComplete } = this.#query(host, key);
    tasks.start("peer queries", async () => {
      await isComplete;
    });
    if ((await isResponsive) && wasFailing) onRecovered();
  }

  #query(host: string, key: TsigKey | undefined): HostQuery {
    const { dnsClient, deadlineMs, clock, tasks, servers, onServer, nextOrder, onAnswer } = this.#options;
    const { zone, hasReport, viewOf, onComplete } = this.#options;
    const order = nextOrder();
    const endpoints = servers();
    const sentAtMs = (this.#lastSentAtMs = clock.monotonicMs());
    // Retry once, so that a few lost packets do not make a responsive peer unreachable.
    const wasResponsive = this.#isResponsive;
    const query = async (name: string, type: AddressFamily | "TXT"): Promise<Verdict> => {
      const question = {
        name,
        type,
        servers: endpoints,
        deadlineMs,
        recursionDesired: true,
        signal: tasks.signal,
        key,
      };
      const first = await dnsClient.query(question);
      const isRetried = first.state === "unreachable" && wasResponsive && this.#options.isNeeded();
      // A peer that has lost the key still answers unsigned queries, so its hosts must not fail.
      const isRejected = isRetried && key !== undefined && first.unverified === true;
      const retry = isRejected ? { ...question, key: await this.#options.recheckKey() } : question;
      const verdict = isRetried ? await dnsClient.query(retry) : first;
      if (verdict.state !== "answered") return verdict;
      if (type !== "TXT") onServer(verdict.server);
      this.#averageRecords += (recordCountOf(verdict) - this.#averageRecords) / averagedResponses;
      return verdict;
    };
    const { a, aaaa } = queryTargets(host, {
      zone,
      query,
      hasReport: hasReport(host),
      viewOf: (family) => viewOf(host, family),
      onAnswer: (family, answer) => onAnswer({ host, family, answer, order, key }),
    });
    const pending: HostQuery = {
      order,
      key,
      isResponsive: a.then((isAnswered) => this.#trackResult(isAnswered, { order, sentAtMs })),
      isComplete: Promise.all([a, aaaa]).then((both) => {
        const isComplete = both.every(Boolean);
        if (isComplete) onComplete(host);
        return isComplete;
      }),
    };
    this.#latest.delete(host);
    if (this.#runningCalls.size > 0) this.#latest.set(host, pending);
    return pending;
  }

  /** @returns whether the peer is responsive. A failure is ignored if a later query has already been answered. */
  #trackResult(isAnswered: boolean, sent: { order: number; sentAtMs: number }): boolean {
    if (sent.order < this.#newestAnswered.order) return true;
    if (isAnswered) this.#newestAnswered = sent;
    this.#isResponsive = isAnswered;
    this.#consecutiveFailures = isAnswered ? 0 : this.#consecutiveFailures + 1;
    return isAnswered;
  }
}

/** The size of a response in address records. A report counts as the addresses that it lists. */
function recordCountOf({ records }: Extract<Verdict, { readonly state: "answered" }>): number {
  return records.reduce((sum, { data }) => sum + Math.ceil(data.length / reportCharsPerAddress), 0);
}
