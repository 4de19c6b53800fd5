import type { Endpoint, Runtime } from "@meridian/runtime";
import { MmsgBatch, type MmsgSocket } from "@meridian/runtime/node";
import { UdpThread, type DeferredMessage } from "./udp-thread.ts";
import { stopMode, sumCounters, type WorkerCounters } from "./worker-control.ts";
import type { ToWorker, WorkerStart } from "./worker-messages.ts";

/** A thread that crashes after a shorter uptime counts toward the restart backoff. */
const stableUptimeMs = 60_000;
const backoffMsMax = 10_000;
const backoffMsInitial = 100;
/** How long a thread may take to answer queued datagrams at shutdown. */
const drainMs = 2_000;

/** Distinguishes the two threads that a socket has during a restart. */
export type ThreadIndex = 0 | 1;

export interface SocketWorkerOptions {
  readonly socket: MmsgSocket;
  /**
   * Returns the current startup data for a thread. A thread briefly overlaps with its replacement, so each index has
   * its own single-writer resources.
   */
  readonly start: (index: ThreadIndex) => Omit<WorkerStart, "control" | "socket" | "replaces">;
  /** Called when a deferred reply is dropped because the socket is closed. */
  readonly onReplyLost?: () => void;
  readonly onDeferred: (message: DeferredMessage, reply: (octets: Uint8Array) => void) => void;
}

/**
 * Supervises the thread that answers one socket, and restarts it if it crashes. The socket outlives its threads, so
 * datagrams that arrive during a restart wait in its receive buffer.
 */
export class SocketWorker {
  readonly #runtime: Runtime;
  readonly #options: SocketWorkerOptions;
  /** Sends the replies to deferred messages from the main thread. */
  readonly #replies: MmsgBatch;
  #thread: UdpThread;
  /** The replacement thread, until it is ready. */
  #starting: UdpThread | undefined;
  /** The replaced thread, until it has exited. */
  #stopping: UdpThread | undefined;
  #retiredCounters: WorkerCounters = sumCounters([]);
  #index: ThreadIndex = 0;
  #closing = false;
  #isClosed = false;
  #restarting: Promise<void> | undefined;
  #cancelRestart: (() => void) | undefined;
  #crashes = 0;
  #startedMs = 0;

  constructor(runtime: Runtime, options: SocketWorkerOptions) {
    this.#runtime = runtime;
    this.#options = options;
    this.#replies = new MmsgBatch(options.socket.descriptor, { width: 1 });
    this.#thread = this.#startThread(this.#index, false);
  }

  get ready(): Promise<void> {
    return this.#thread.ready;
  }

  get local(): Endpoint {
    return this.#options.socket.local;
  }

  get counters(): WorkerCounters {
    const threads = this.#stopping === undefined ? [this.#thread] : [this.#thread, this.#stopping];
    return sumCounters([this.#retiredCounters, ...threads.map((thread) => thread.counters)]);
  }

  post(message: ToWorker): void {
    this.#thread.post(message);
    this.#starting?.post(message);
  }

  /**
   * Replaces the thread. The new one is ready before the old one stops.
   *
   * @throws the new thread's error if it fails to start, in which case the old one keeps running
   */
  restart(): Promise<void> {
    return (this.#restarting ??= this.#restart().finally(() => (this.#restarting = undefined)));
  }

  /** Answers the queued datagrams, then closes the socket. */
  async close(): Promise<void> {
    this.#closing = true;
    this.#cancelRestart?.();
    await this.#restarting?.catch(() => {});
    const thread = this.#thread;
    thread.end(stopMode.drained);
    const cancel = this.#runtime.clock.after(drainMs, () => void thread.terminate());
    await thread.ended;
    cancel();
    // Close only after the thread has exited, or it could read from a reused file descriptor.
    this.#isClosed = true;
    this.#options.socket[Symbol.dispose]();
    this.#replies[Symbol.dispose]();
  }

  #startThread(index: ThreadIndex, replaces: boolean): UdpThread {
    const { socket, start, onDeferred, onReplyLost } = this.#options;
    this.#startedMs = this.#runtime.clock.monotonicMs();
    const thread = new UdpThread(
      this.#runtime.clock,
      { ...start(index), socket: socket.descriptor, replaces },
      (message) =>
        onDeferred(message, (octets) => {
          if (this.#isClosed) onReplyLost?.();
          else this.#replies.reply(message.peer, octets);
        }),
    );
    void thread.ended.then((error) => this.#onEnded(thread, error));
    return thread;
  }

  async #restart(): Promise<void> {
    const before = this.#thread;
    const index = this.#index === 0 ? 1 : 0;
    const next = this.#startThread(index, true);
    this.#starting = next;
    try {
      await next.ready;
    } catch (error) {
      // If the old thread crashed meanwhile, `#onEnded` ignored it because a replacement was starting.
      if (before.hasEnded) this.#scheduleRestart(before, undefined);
      throw error;
    } finally {
      this.#starting = undefined;
    }
    this.#thread = next;
    this.#index = index;
    this.#stopping = before;
    before.end(stopMode.now);
    await before.ended;
    this.#stopping = undefined;
    this.#retiredCounters = sumCounters([this.#retiredCounters, before.counters]);
  }

  #onEnded(thread: UdpThread, error: Error | undefined): void {
    // Ignore expected exits: at shutdown, during a restart, or of a thread that is not the current one.
    if (this.#closing || thread !== this.#thread || this.#restarting !== undefined) return;
    this.#scheduleRestart(thread, error);
  }

  #scheduleRestart(ended: UdpThread, error: Error | undefined): void {
    const { clock, log } = this.#runtime;
    const wasStable = clock.monotonicMs() - this.#startedMs >= stableUptimeMs;
    this.#crashes = wasStable ? 1 : this.#crashes + 1;
    const waitMs =
      this.#crashes === 1 ? 0 : Math.min(backoffMsMax, backoffMsInitial * 2 ** (this.#crashes - 2));
    log.warn("DNS worker thread exited; restarting it", { ...this.local, error, waitMs });
    this.#cancelRestart = clock.after(waitMs, () => {
      this.#retiredCounters = sumCounters([this.#retiredCounters, ended.counters]);
      this.#thread = this.#startThread(this.#index, false);
    });
  }
}
