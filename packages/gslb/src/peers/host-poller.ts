import type { DnsClient, TsigKey, Verdict } from "@meridian/dns";
import { forEachParallel, type Clock, type Endpoint } from "@meridian/runtime";
import type { PeerTimeouts } from "../config/peer-timeouts.ts";
import type { PeerAnswer } from "../decide/peer-view.ts";
import { textHash } from "../decide/text-hash.ts";
import type { AddressFamily } from "../names/address-family.ts";
import { nameLengthMax } from "../names/dns-name.ts";
import { hostReportLabel, reportedHost } from "../protocol/host-report.ts";
import { localTargetsName } from "../protocol/local-targets-name.ts";
import { liveName } from "../protocol/published-host.ts";
import { ChildAbort } from "../tasks/child-abort.ts";
import type { TaskScope } from "../tasks/task-scope.ts";
import { peerAnswer } from "./peer-answer.ts";
import { pollOrder } from "./poll-order.ts";
import { QueryBatches } from "./query-batches.ts";
import { lateFraction, maxConsecutiveFailures, probesPerPeriod, spreadFraction } from "./timeouts.ts";

/** How many hosts `queryNow` queries in parallel. Each takes two queries. */
const parallelHosts = 64;
/** The limit for all `queryNow` calls together. It lets a second call pass one whose queries were lost. */
const parallelHostsInAll = 2 * parallelHosts;
/** Limit on a round's hosts with queries in flight: enough for 10,000 hosts in 30 s at a round-trip time of 500 ms. */
const maxInFlight = 256;
/** Hosts that are due within this time of each other are queried together. */
const tickMs = 20;

/** One polling interval, in which every host is queried once. */
interface Round {
  readonly startMs: number;
  readonly windowMs: number;
  readonly key: TsigKey | undefined;
  readonly abort: ChildAbort;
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
  /** The peer's DNS servers, in order of preference. */
  readonly servers: () => readonly Endpoint[];
  readonly onServer: (server: Endpoint) => void;
  /** Whether to query a host's report along with its targets. */
  readonly hasReport: (host: string) => boolean;
  readonly namespaceOf: (host: string) => string;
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
  #round: Round | undefined;
  /** Hosts that are due in the current round and not yet queried, oldest first. */
  readonly #due = new Set<string>();
  /** Send times of the round's queries in flight, one per host, oldest first. */
  readonly #inFlightSinceMs: number[] = [];
  /** The latest query per host by the running `queryNow` calls; empty while none runs. */
  readonly #latest = new Map<string, HostQuery>();
  #runningCalls = 0;
  /** The hosts that those calls are waiting for. */
  #awaitedHosts = 0;
  /** The workers of those calls that `#mustWait` has stopped. */
  readonly #blocked: (() => void)[] = [];
  /** The hosts that the latest `queryAll` call has not reached yet. */
  #remaining = new Set<string>();
  /** Rounds and `queryNow` calls have their own, so that neither can starve the other. */
  readonly #batches: Readonly<Record<"round" | "now", QueryBatches>>;

  constructor(options: HostPollerOptions) {
    this.#options = options;
    this.#batches = {
      round: new QueryBatches(options.clock, () => this.#queryDue()),
      now: new QueryBatches(options.clock, () => this.#resumeWorkers()),
    };
  }

  /**
   * Like `queryNow`, for all hosts. It stops an earlier call and prefers the hosts that that call had left, so that
   * frequent changes do not starve the last hosts.
   */
  queryAll(hosts: readonly string[], key: TsigKey | undefined): Promise<boolean> {
    const remaining = (this.#remaining = new Set([...this.#remaining, ...hosts]));
    return this.queryNow(
      pollOrder([...remaining], this.#options.namespaceOf),
      key,
      (host) => this.#remaining === remaining && remaining.delete(host),
    );
  }

  /**
   * Queries the hosts in parallel.
   *
   * @param take called before each host. It is left out if this returns false.
   * @returns whether every query was answered
   */
  async queryNow(
    hosts: readonly string[],
    key: TsigKey | undefined,
    take: (host: string) => boolean = () => true,
  ): Promise<boolean> {
    // Skipped hosts use this early sequence number, so that their failure cannot hide an answer to a concurrent call.
    const order = this.#options.nextOrder();
    let consecutiveFailures = 0;
    let isComplete = true;
    const queryHost = async (host: string, rest: Iterable<string>): Promise<void> => {
      while (this.#mustWait) await new Promise<void>((resolve) => this.#blocked.push(resolve));
      if (!take(host) || !this.#options.isNeeded()) isComplete = false;
      else if (consecutiveFailures >= maxConsecutiveFailures) {
        isComplete = false;
        this.#options.onSkipped([host, ...[...rest].filter(take)], order);
      } else {
        // Calls overlap, especially at start-up. A query sent since this call began is as fresh as one of its own.
        const latest = this.#latest.get(host);
        const isFresh = latest !== undefined && latest.order > order && latest.key === key;
        const pending = isFresh ? latest : this.#query(host, key);
        if (!isFresh) this.#batches.now.add();
        this.#latest.set(host, pending);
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
    this.#runningCalls++;
    try {
      for (const part of [hosts.slice(0, probeCount), hosts.slice(probeCount)]) {
        const rest = part.values();
        await forEachParallel(rest, parallelHosts, (host) => queryHost(host, rest));
      }
    } finally {
      if (--this.#runningCalls === 0) this.#latest.clear();
    }
    return isComplete;
  }

  async #awaitHost<T>(result: Promise<T>): Promise<T> {
    this.#awaitedHosts++;
    try {
      return await result;
    } finally {
      this.#awaitedHosts--;
      this.#resumeWorkers();
    }
  }

  /** Without `parallelHostsInAll`, frequent changes would add queries faster than lost ones time out, until this process stalls. */
  get #mustWait(): boolean {
    return this.#awaitedHosts >= parallelHostsInAll || this.#batches.now.isPaused;
  }

  #resumeWorkers(): void {
    if (!this.#mustWait) for (const resume of this.#blocked.splice(0)) resume();
  }

  /** Adds a new host to the current round, unless its slot has passed. */
  addToRound(host: string): void {
    const { clock, tasks } = this.#options;
    const round = this.#round;
    const waitMs = round === undefined ? -1 : slotTimeMs(host, round) - clock.monotonicMs();
    if (round === undefined || waitMs < 0) return;
    tasks.start("peer queries", async () => {
      const { signal } = round.abort;
      await clock.sleep(waitMs, signal).catch(() => {});
      if (signal.aborted) return;
      this.#due.add(host);
      this.#queryDue();
    });
  }

  /** Forgets earlier failures, so that no host of a peer that has returned is skipped. */
  resetFailures(): void {
    this.#consecutiveFailures = 0;
  }

  stop(): void {
    this.#round?.abort.end();
    this.#round = undefined;
    this.#due.clear();
  }

  /**
   * Replaces the current round with one that spreads the hosts over most of the polling interval. Each host has the
   * same slot in every round, so it is queried at least once per interval.
   *
   * @param startMs when the round was due, in monotonic milliseconds. Counting from a later start would let the next
   *   round cut off the last hosts.
   */
  async runRound(hosts: readonly string[], startMs: number, key: TsigKey | undefined): Promise<void> {
    const { clock, tasks, periodMs } = this.#options;
    this.#round?.abort.end();
    const abort = new ChildAbort(tasks.signal);
    const { signal } = abort;
    const round: Round = { startMs, windowMs: periodMs * spreadFraction, key, abort };
    this.#round = round;
    const slots = hosts.map((host) => ({ host, atMs: slotTimeMs(host, round) }));
    slots.sort((a, b) => a.atMs - b.atMs);
    for (let next = 0; next < slots.length;) {
      const waitMs = slots[next]!.atMs - clock.monotonicMs();
      if (waitMs > 0) await clock.sleep(waitMs, signal).catch(() => {});
      if (signal.aborted) return;
      const dueMs = clock.monotonicMs() + tickMs;
      while (next < slots.length && slots[next]!.atMs <= dueMs) this.#due.add(slots[next++]!.host);
      this.#queryDue();
    }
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
      this.#batches.round.add();
      this.#inFlightSinceMs.push(nowMs);
      tasks.start("peer queries", () =>
        this.#queryScheduled(host, this.#round?.key).finally(() => {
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
    tasks.start("peer queries", async () => void (await isComplete));
    if ((await isResponsive) && wasFailing) onRecovered();
  }

  #query(host: string, key: TsigKey | undefined): HostQuery {
    const { dnsClient, deadlineMs, clock, tasks, servers, onServer, nextOrder, onAnswer } = this.#options;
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
      return isRetried ? dnsClient.query(question) : first;
    };
    const { zone, hasReport } = this.#options;
    const reportName = hasReport(host) ? liveName(hostReportLabel(host), zone) : undefined;
    const report =
      reportName === undefined || reportName.length > nameLengthMax
        ? undefined
        : query(reportName, "TXT").then(
            (verdict) => reportIn(verdict, host),
            () => null,
          );
    const queryFamily = async (family: AddressFamily): Promise<boolean> => {
      const verdict = await query(localTargetsName(host, zone), family);
      if (verdict.state === "answered") onServer(verdict.server);
      let answer = peerAnswer(verdict, family);
      // Targets are applied together with the report, or a peer that is waiting would get traffic for a moment.
      if (report !== undefined && answer.kind === "answered")
        answer = { ...answer, reportText: await report };
      onAnswer({ host, family, answer, order, key });
      return answer.kind === "answered" || (family === "AAAA" && verdict.state === "refused");
    };
    const [a, aaaa] = [queryFamily("A"), queryFamily("AAAA")];
    return {
      order,
      key,
      isResponsive: a.then((isAnswered) => this.#trackResult(isAnswered, { order, sentAtMs })),
      isComplete: Promise.all([a, aaaa]).then((both) => both.every(Boolean)),
    };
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

/** See `PeerAnswer.reportText`. */
function reportIn(verdict: Verdict, host: string): string | null | undefined {
  if (verdict.state !== "answered") return null;
  return verdict.records.find(({ type, data }) => type === "TXT" && reportedHost(data) === host)?.data;
}

function slotTimeMs(host: string, { startMs, windowMs }: Round): number {
  return startMs + (textHash(host) / 2 ** 32) * windowMs;
}
