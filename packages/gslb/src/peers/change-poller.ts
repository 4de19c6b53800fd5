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
/** The limit for all peers and zones together: 100 queries per second. */
export const changeQueryLimit = { burst: 20, refillMs: 10 };

/**
 * Reads a polled peer's list of recent changes, and queries those hosts at once. Otherwise a failover that follows another
 * change would wait a second for the next poll of all hosts. That poll still runs, so the list may be incomplete.
 */
export class ChangePoller {
  readonly #context: SessionContext;
  readonly #queryHosts: (hosts: readonly string[]) => Promise<unknown>;
  /** Least recently seen first. */
  #seen: readonly string[] = [];
  #untilMs = -Infinity;
  #isRunning = false;

  constructor(context: SessionContext, queryHosts: (hosts: readonly string[]) => Promise<unknown>) {
    this.#context = context;
    this.#queryHosts = queryHosts;
  }

  /** Call it when an SOA query has returned a new serial. A NOTIFY is not enough, because it may be forged. */
  onNewSerial(): void {
    const { runtime, tasks } = this.#context;
    this.#untilMs = runtime.clock.monotonicMs() + durationMs;
    if (this.#isRunning) return;
    this.#isRunning = true;
    tasks.start("poll a peer's changes", (signal) =>
      this.#run(signal).finally(() => (this.#isRunning = false)),
    );
  }

  async #run(signal: AbortSignal): Promise<void> {
    const {
      runtime: { clock },
      options,
      recorder,
      state,
    } = this.#context;
    while (clock.monotonicMs() < this.#untilMs && state().fetch.mode === "polling") {
      const nextAtMs = clock.monotonicMs() + intervalMs;
      const entries = options.changeQueries?.take() === false ? [] : await this.#queryEntries(signal);
      if (entries === undefined) return;
      const unseen = entries.filter((entry) => !this.#seen.includes(entry));
      this.#seen = [...this.#seen.filter((entry) => !entries.includes(entry)), ...entries].slice(
        -seenEntriesMax,
      );
      if (unseen.length > 0) await this.#queryHosts(changedHosts(unseen, recorder.allHosts()));
      await clock.sleep(nextAtMs - clock.monotonicMs(), signal);
    }
  }

  /** `undefined` if the query fails, or the peer's version has no list. */
  async #queryEntries(signal: AbortSignal): Promise<readonly string[] | undefined> {
    const { zone, dnsClient, deadlineMs } = this.#context.options;
    const name = liveName(changesLabel, zone);
    if (name.length > nameLengthMax) return undefined;
    const servers = orderedServers(this.#context.state());
    const key = this.#context.transfer.sharedKey;
    const verdict = await dnsClient.query({ name, type: "TXT", servers, deadlineMs, key, signal });
    const record =
      verdict.state === "answered" ? verdict.records.find(({ type }) => type === "TXT") : undefined;
    return record && changeEntries(record.data);
  }
}
