import type { DnsClient, TsigKey, Verdict } from "@meridian/dns";
import { forEachParallel, type Clock, type Endpoint } from "@meridian/runtime";
import { addressFamilies, type AddressFamily } from "../decide/address-family.ts";
import { localTargetsName } from "../decide/local-targets-name.ts";
import type { PeerAnswer } from "../decide/peer-view.ts";
import { textHash } from "../decide/text-hash.ts";
import { ChildAbort } from "../tasks/child-abort.ts";
import type { TaskScope } from "../tasks/task-scope.ts";
import { peerAnswer } from "./peer-answer.ts";

/** Hosts that one peer is asked about at once; each is two questions. */
const hostsAtOnce = 64;
/** After so many failures in a row the peer counts as silent: other hosts have failed too, unasked. */
const failuresMax = 16;
/** Hosts of a round whose answers may be awaited at once: enough for 10,000 in 30 s at half a second's distance. */
const awaitedMax = 256;
/** After this part of its deadline an answer is late. */
const latePart = 0.25;
/** How often a silent peer is tried in a period. */
const triesPerPeriod = 16;
/** The part of a period over which hosts are asked: the shortest pause between two rounds is longer. */
const spreadPart = 0.85;
/** What is due within this time is asked together. */
const tickMs = 20;

/** A time in which every host is asked once. */
interface Round {
  readonly startMs: number;
  readonly windowMs: number;
  readonly key: TsigKey | undefined;
  readonly ending: ChildAbort;
}

/** The A and AAAA queries for one host. */
interface HostQuery extends Record<"isThere" | "isWhole", Promise<boolean>> {
  readonly order: number;
  readonly key: TsigKey | undefined;
}

/** Whom to ask, and who takes the answers. */
export interface HostPollerOptions {
  readonly zone: string;
  readonly dnsClient: Pick<DnsClient, "query">;
  readonly clock: Clock;
  readonly tasks: TaskScope;
  readonly deadlineMs: number;
  readonly periodMs: number;
  /** Where the peer is asked, the best first. */
  readonly servers: () => readonly Endpoint[];
  readonly onServer: (server: Endpoint) => void;
  /** False ends the questions that wait to be asked. */
  readonly isNeeded: () => boolean;
  /** A number that is higher for each question than for those asked before. */
  readonly nextOrder: () => number;
  readonly onAnswer: (host: string, family: AddressFamily, answer: OrderedAnswer) => void;
  /** The peer answers again: all that was not asked meanwhile is of interest. */
  readonly onRecovered: () => void;
}

/** An answer, and when its question was asked among others. */
export interface OrderedAnswer {
  readonly answer: PeerAnswer;
  readonly order: number;
  /** By which it is proved; absent where it is not, and where nothing was asked. */
  readonly key?: TsigKey | undefined;
}

/**
 * Asks a peer that tells no more than `localtargets-<host>`, host by host: a k8gb, or one that does not share the key. Spread
 * over the period, so that it sees a steady trickle; all at once where something is new.
 */
export class HostPoller {
  readonly #options: HostPollerOptions;
  #failuresInARow = 0;
  /** Of the questions that were answered, the one asked last. */
  #newestAnswered = { order: 0, askedAtMs: Number.NEGATIVE_INFINITY };
  /** Whether the last question that tells was answered. */
  #isThere = false;
  #triedAtMs = Number.NEGATIVE_INFINITY;
  #round: Round | undefined;
  /** Hosts whose time in a round has come, in that order. */
  readonly #due = new Set<string>();
  /** When each host of a round was asked whose answers are awaited, the oldest first. */
  readonly #awaitedSinceMs: number[] = [];
  /** The latest query per host by the running `askNow` calls; empty while none runs. */
  readonly #latest = new Map<string, HostQuery>();
  #runningCalls = 0;

  constructor(options: HostPollerOptions) {
    this.#options = options;
  }

  /** Asks about these hosts, many at a time. @returns whether every question was answered */
  async askNow(hosts: readonly string[], key: TsigKey | undefined): Promise<boolean> {
    // A host that is given up in this round must not hide an answer to a question that another round asked meanwhile.
    const order = this.#options.nextOrder();
    let failuresInARow = 0;
    let isWhole = true;
    const ask = async (host: string): Promise<void> => {
      if (!this.#options.isNeeded()) isWhole = false;
      else if (failuresInARow >= failuresMax) {
        isWhole = false;
        this.#giveUp(host, order);
      } else {
        // Calls overlap, especially at start-up. A query sent since this call began is as fresh as one of its own.
        const latest = this.#latest.get(host);
        const isFresh = latest !== undefined && latest.order > order && latest.key === key;
        const asked = isFresh ? latest : this.#ask(host, key);
        this.#latest.set(host, asked);
        const counted = asked.isThere.then((isThere) => (failuresInARow = isThere ? 0 : failuresInARow + 1));
        const [isAnswered] = await Promise.all([asked.isWhole, counted]);
        isWhole &&= isAnswered;
      }
    };
    // One that does not answer may be starting or overloaded, and all its peers ask it at the same moment: a few go ahead.
    const ahead = this.#isThere ? hosts.length : failuresMax;
    this.#runningCalls++;
    try {
      await forEachParallel(hosts.slice(0, ahead), hostsAtOnce, ask);
      await forEachParallel(hosts.slice(ahead), hostsAtOnce, ask);
    } finally {
      if (--this.#runningCalls === 0) this.#latest.clear();
    }
    return isWhole;
  }

  /** Gives a host that is new its place in the round under way. */
  join(host: string): void {
    const { clock, tasks } = this.#options;
    const round = this.#round;
    const waitMs = round === undefined ? -1 : timeOf(host, round) - clock.monotonicMs();
    if (round === undefined || waitMs < 0) return;
    tasks.start("peer queries", async () => {
      const { signal } = round.ending;
      await clock.sleep(waitMs, signal).catch(() => {});
      if (signal.aborted) return;
      this.#due.add(host);
      this.#askDue();
    });
  }

  /** Ends the round under way. */
  stop(): void {
    this.#round?.ending.end();
    this.#round = undefined;
    this.#due.clear();
  }

  /**
   * Asks about these hosts over most of a period, in place of the round under way. Each host has its place in it, the same in
   * every round, so that no two questions about one are further apart than the rounds.
   *
   * @param startMs when the round was due, by the clock that only rises: one that began later would lose its end to the next
   */
  async askSpread(hosts: readonly string[], startMs: number, key: TsigKey | undefined): Promise<void> {
    const { clock, tasks, periodMs } = this.#options;
    this.#round?.ending.end();
    const ending = new ChildAbort(tasks.signal);
    const { signal } = ending;
    const round: Round = { startMs, windowMs: periodMs * spreadPart, key, ending };
    this.#round = round;
    const places = hosts.map((host) => ({ host, atMs: timeOf(host, round) }));
    places.sort((a, b) => a.atMs - b.atMs);
    for (let next = 0; next < places.length;) {
      const waitMs = places[next]!.atMs - clock.monotonicMs();
      if (waitMs > 0) await clock.sleep(waitMs, signal).catch(() => {});
      if (signal.aborted) return;
      const dueMs = clock.monotonicMs() + tickMs;
      while (next < places.length && places[next]!.atMs <= dueMs) this.#due.add(places[next++]!.host);
      this.#askDue();
    }
  }

  /**
   * A round keeps its pace only while answers come. Questions to a busy peer pile up in its socket, each several times, and it
   * would look silent to everybody until it has answered all those that nobody waits for any more.
   */
  #askDue(): void {
    const { clock, tasks, isNeeded } = this.#options;
    if (!isNeeded() || tasks.signal.aborted) this.#due.clear();
    for (const host of this.#due) {
      const nowMs = clock.monotonicMs();
      if (this.#isCongested(nowMs)) return;
      this.#due.delete(host);
      this.#awaitedSinceMs.push(nowMs);
      tasks.start("peer queries", () =>
        this.#askInTurn(host, this.#round?.key).finally(() => {
          this.#awaitedSinceMs.splice(this.#awaitedSinceMs.indexOf(nowMs), 1);
          this.#askDue();
        }),
      );
    }
  }

  /** As many as it takes to find a peer silent may always be awaited; more only while it is there and its answers are not late. */
  #isCongested(nowMs: number): boolean {
    const sinceMs = this.#awaitedSinceMs[failuresMax - 1];
    if (sinceMs === undefined) return false;
    const isLate =
      nowMs - Math.max(sinceMs, this.#newestAnswered.askedAtMs) > this.#options.deadlineMs * latePart;
    return !this.#isThere || isLate || this.#awaitedSinceMs.length >= awaitedMax;
  }

  async #askInTurn(host: string, key: TsigKey | undefined): Promise<void> {
    const { clock, tasks, periodMs, nextOrder, onRecovered } = this.#options;
    const isSilent = this.#failuresInARow >= failuresMax;
    if (isSilent && clock.monotonicMs() < this.#triedAtMs + periodMs / triesPerPeriod)
      return this.#giveUp(host, nextOrder());
    const { isThere, isWhole } = this.#ask(host, key);
    tasks.start("peer queries", async () => void (await isWhole));
    if ((await isThere) && isSilent) onRecovered();
  }

  /** @returns whether the peer is there, by A alone, since some never answer AAAA; and whether both were answered */
  #ask(host: string, key: TsigKey | undefined): HostQuery {
    const { dnsClient, deadlineMs, clock, tasks, servers, onServer, nextOrder, onAnswer } = this.#options;
    const order = nextOrder();
    const asked = servers();
    const askedAtMs = (this.#triedAtMs = clock.monotonicMs());
    // A peer that was there is not gone because a few packets were lost.
    const wasThere = this.#isThere;
    const askFor = async (family: AddressFamily): Promise<boolean> => {
      const query = (): Promise<Verdict> =>
        dnsClient.query({
          ...{ name: localTargetsName(host, this.#options.zone), type: family, servers: asked, deadlineMs },
          ...{ recursionDesired: true, signal: tasks.signal },
          ...(key === undefined ? {} : { key }),
        });
      const first = await query();
      const verdict = first.state === "unreachable" && wasThere ? await query() : first;
      if (verdict.state === "answered") onServer(verdict.server);
      const answer = peerAnswer(verdict, family);
      onAnswer(host, family, { answer, order, key });
      return answer.kind === "answered" || (family === "AAAA" && verdict.state === "refused");
    };
    const [a, aaaa] = [askFor("A"), askFor("AAAA")];
    return {
      order,
      key,
      isThere: a.then((isAnswered) => this.#count(isAnswered, { order, askedAtMs })),
      isWhole: Promise.all([a, aaaa]).then((both) => both.every(Boolean)),
    };
  }

  /** @returns whether the peer is there: it is where it has answered a later question, whatever became of this one */
  #count(isAnswered: boolean, question: { order: number; askedAtMs: number }): boolean {
    if (question.order < this.#newestAnswered.order) return true;
    if (isAnswered) this.#newestAnswered = question;
    this.#isThere = isAnswered;
    this.#failuresInARow = isAnswered ? 0 : this.#failuresInARow + 1;
    return isAnswered;
  }

  #giveUp(host: string, order: number): void {
    const verdict = "not queried because queries for other hosts failed";
    for (const family of addressFamilies)
      this.#options.onAnswer(host, family, { answer: { kind: "failed", verdict }, order });
  }
}

function timeOf(host: string, { startMs, windowMs }: Round): number {
  return startMs + (textHash(host) / 2 ** 32) * windowMs;
}
