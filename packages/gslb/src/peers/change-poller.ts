import { nameLengthMax } from "../names/dns-name.ts";
import { liveName } from "../protocol/published-host.ts";
import { changedHosts, changeEntries, changesLabel, changesMax } from "../protocol/recent-changes.ts";
import { orderedServers } from "./peer-session-state.ts";
import type { SessionContext } from "./session-context.ts";

const intervalMs = 40;
/** After a new serial, NOTIFYs are throttled for a second, and for one more if another replica repeats the first. */
const durationMs = 2_000;
/** Each of the peer's replicas has its own list, and any may answer. */
const seenEntriesMax = 4 * changesMax;
/** A lost host query does not delay the next changes, but the queries to a slow peer must not pile up. */
const runningCallsMax = 4;
/** The limit for all peers and zones together: 100 queries per second. */
export const changeQueryLimit = { burst: 20, refillMs: 10 };

/**
 * Reads a polled peer's list of recent changes, and queries those hosts at once. Otherwise a failover that follows another
 * change would wait a second for the next poll of all hosts. That poll still runs, so the list may be incomplete.
 */
export class ChangePoller {
  readonly #context: SessionContext;
  readonly #queryHosts: (hosts: readonly string[]) => Promise<void>;
  /** Least recently seen first. */
  #seen: readonly string[] = [];
  #untilMs = -Infinity;
  #isRunning = false;
  #runningCalls = 0;

  constructor(context: SessionContext, queryHosts: (hosts: readonly string[]) => Promise<void>) {
    this.#context = context;
    this.#queryHosts = queryHosts;
  }

  /** Call it when an SOA query returns a new serial, or returns no serial after a NOTIFY. A NOTIFY alone may be forged. */
  onChange(): void {
    const { runtime, tasks } = this.#context;
    this.#untilMs = runtime.clock.monotonicMs() + durationMs;
    if (this.#isRunning) return;
    this.#isRunning = true;
    tasks.start("poll a peer's changes", (signal) =>
      this.#run(signal).finally(() => (this.#isRunning = false)),
    );
  }

  async #run(signal: AbortSignal): Promise<void> {
    const { runtime, options, state } = this.#context;
    const { clock, random } = runtime;
    while (clock.monotonicMs() < this.#untilMs && state().fetch.mode === "polling") {
      if (this.#runningCalls >= runningCallsMax || options.changeQueries?.take() === false) {
        // With a fixed delay, the same sessions would always get the tokens.
        await clock.sleep(intervalMs * (0.5 + random.float()), signal);
        continue;
      }
      const nextAtMs = clock.monotonicMs() + intervalMs;
      const entries = await this.#queryEntries(signal);
      if (entries === undefined) return;
      this.#queryUnseen(entries);
      await clock.sleep(Math.max(0, nextAtMs - clock.monotonicMs()), signal);
    }
  }

  #queryUnseen(entries: readonly string[]): void {
    const { tasks, recorder } = this.#context;
    const unseen = entries.filter((entry) => !this.#seen.includes(entry));
    this.#seen = [...this.#seen.filter((entry) => !entries.includes(entry)), ...entries].slice(
      -seenEntriesMax,
    );
    if (unseen.length === 0) return;
    this.#runningCalls += 1;
    tasks.start("peer queries", () =>
      this.#queryHosts(changedHosts(unseen, recorder.allHosts())).finally(() => (this.#runningCalls -= 1)),
    );
  }

  /** `undefined` if the query fails, or the peer's version has no list. */
  async #queryEntries(signal: AbortSignal): Promise<readonly string[] | undefined> {
    const { options, state } = this.#context;
    const { zone, deadlineMs } = options;
    // A direct query is not repeated, because the list is read again soon.
    const { dnsClient } = state().forwardedVia === undefined ? options : this.#context;
    const name = liveName(changesLabel, zone);
    if (name.length > nameLengthMax) return undefined;
    const servers = orderedServers(state());
    const key = this.#context.transfer.sharedKey;
    const verdict = await dnsClient.query({ name, type: "TXT", servers, deadlineMs, key, signal });
    const record =
      verdict.state === "answered" ? verdict.records.find(({ type }) => type === "TXT") : undefined;
    return record && changeEntries(record.data);
  }
}
