import {
  deferred,
  ReusedClient,
  type Runtime,
  type UdpServer,
  type UdpServerOptions,
} from "@meridian/runtime";
import {
  assertPortFree,
  openMmsgSocket,
  requestedReceiveBufferBytes,
  type MmsgSocket,
} from "@meridian/runtime/node";
import type { ZoneSigning } from "../dnssec/online-signer.ts";
import { nameToText, type Name } from "../name/name.ts";
import type { QueryLogRing } from "../server/query-log-ring.ts";
import type { QueryLog } from "../server/query-log.ts";
import { counterSlots, type SharedAuthority } from "../server/shared-authority.ts";
import { GarbageCollector } from "./garbage-collector.ts";
import { SentZones } from "./share-changes.ts";
import { SocketWorker, type ThreadIndex } from "./socket-worker.ts";
import type { DeferredMessage } from "./udp-thread.ts";
import { sumCounters, type WorkerCounters } from "./worker-control.ts";
import type { ToWorker } from "./worker-messages.ts";

/** The part of an `Authority` that `UdpWorkers` needs. */
export interface SharingAuthority {
  share(only?: string): SharedAuthority;
  onShareChanged: ((origin?: string) => void) | undefined;
}

/** The options of `UdpWorkers`. */
export interface UdpWorkersOptions {
  readonly authority: SharingAuthority;
  /** Threads per listen address, each with its own socket. At least 1, and at most 64 across all addresses. */
  readonly threads: number;
  /** The networks of trusted proxies, as in `ServeDnsOptions`. */
  readonly proxies?: readonly string[];
  /** Logs the queries that workers answer. To log deferred ones, wrap the answer function given to `serveUdp`. */
  readonly queryLog?: QueryLog | undefined;
  /** Binds the sockets but leaves queries in their receive buffers until `resume`. Default false. */
  readonly paused?: boolean;
}

/** Resources that only one thread at a time may write to. */
interface ThreadResources {
  readonly slot: number;
  readonly ring: QueryLogRing | undefined;
}

const answerOctetsMax = 65_535;
/** Higher than a worker's limit, because the main thread's heap is larger, and a full collection blocks it for longer. */
const releasedBytesMax = 32 * 2 ** 20;

/**
 * Worker threads that answer UDP queries from an authority's shared memory. Each blocks in `recvmmsg` on its own
 * socket, and the kernel distributes clients over the sockets of a port. Requires `mmsgAvailability`.
 *
 * UPDATE, NOTIFY, transfers and TSIG-signed queries go to the main thread, which answers them with the functions given
 * to `serveUdp`. Their responses leave through the same socket.
 *
 * The sockets belong to the process, so a thread that crashes loses only its current batch, and its replacement reads
 * the rest. A new thread first answers synthetic queries to warm up the JIT compiler. On shutdown, queued datagrams are
 * answered first. Large zones use transparent huge pages unless the system disables them.
 */
export class UdpWorkers {
  readonly #runtime: Runtime;
  readonly #options: UdpWorkersOptions;
  readonly #workers = new Set<SocketWorker>();
  readonly #signings = new Map<string, ZoneSigning>();
  readonly #slots = new Set<number>();
  readonly #paused = new Int32Array(new SharedArrayBuffer(Int32Array.BYTES_PER_ELEMENT));
  #retiredCounters: WorkerCounters = sumCounters([]);

  /** Installs an `onShareChanged` handler on the authority. A previously set handler is still called. */
  constructor(runtime: Runtime, options: UdpWorkersOptions) {
    const { authority } = options;
    this.#runtime = runtime;
    this.#options = options;
    if (options.paused === true) Atomics.store(this.#paused, 0, 1);
    const collector = new GarbageCollector(releasedBytesMax);
    const sent = new SentZones(authority.share());
    const before = authority.onShareChanged;
    authority.onShareChanged = (origin) => {
      before?.(origin);
      const change = sent.update(authority.share(origin), origin);
      this.#post({ kind: "share", change });
      collector.release(change.releasedBytes);
      // The caller may still refer to a replaced zone.
      runtime.clock.after(0, () => collector.collectIfDue());
    };
  }

  /**
   * A replacement for `Network.serveUdp`. Resolves when all threads are ready.
   *
   * @throws NetworkError like `Network.serveUdp`, or the error of a thread that failed to start
   */
  readonly serveUdp = async (options: UdpServerOptions): Promise<UdpServer> => {
    const workers = this.#openSockets(options).map((socket) => this.#startWorker(socket, options));
    let closing: Promise<void> | undefined;
    const close = async (): Promise<void> => {
      await Promise.all(workers.map(({ worker }) => worker.close()));
      for (const { worker, resources } of workers) {
        this.#retiredCounters = sumCounters([this.#retiredCounters, worker.counters]);
        this.#workers.delete(worker);
        for (const { slot } of resources.values()) this.#slots.delete(slot);
      }
    };
    try {
      await Promise.all(workers.map(({ worker }) => worker.ready));
    } catch (error) {
      await close();
      throw error;
    }
    return {
      local: workers[0]!.worker.local,
      [Symbol.asyncDispose]: () => (closing ??= close()),
    };
  };

  /** Starts to answer, beginning with the queries that arrived while paused. */
  resume(): void {
    Atomics.store(this.#paused, 0, 0);
    Atomics.notify(this.#paused, 0);
  }

  /** Cumulative counters, summed over all threads. */
  get counters(): WorkerCounters {
    return sumCounters([this.#retiredCounters, ...[...this.#workers].map((worker) => worker.counters)]);
  }

  /** Starts to sign a zone's responses, or replaces its keys. */
  sign(signing: ZoneSigning): void {
    this.#signings.set(nameToText(signing.origin), signing);
    this.#post({ kind: "sign", signing });
  }

  unsign(origin: Name): void {
    if (this.#signings.delete(nameToText(origin))) this.#post({ kind: "unsign", origin });
  }

  /**
   * Replaces all threads, one at a time, without losing datagrams.
   *
   * @throws the error of a thread that failed to start; the remaining threads are then not replaced
   */
  async restart(): Promise<void> {
    for (const worker of this.#workers) await worker.restart();
  }

  #post(message: ToWorker): void {
    for (const worker of this.#workers) worker.post(message);
  }

  #openSockets(options: UdpServerOptions): readonly MmsgSocket[] {
    const { log } = this.#runtime;
    if (options.port !== 0) assertPortFree(options);
    const sockets = [openMmsgSocket(options)];
    const [{ local, receiveBufferBytes }] = sockets as [MmsgSocket];
    while (sockets.length < this.#options.threads) sockets.push(openMmsgSocket(local));
    log.info("started UDP worker threads", {
      datapath: "mmsg",
      ...local,
      threads: sockets.length,
      receiveBufferBytes,
    });
    if (receiveBufferBytes < requestedReceiveBufferBytes)
      log.warn(
        "UDP receive buffers are smaller than requested, so bursts may be dropped; raise net.core.rmem_max",
        {
          receiveBufferBytes,
          requestedReceiveBufferBytes,
        },
      );
    return sockets;
  }

  #startWorker(
    socket: MmsgSocket,
    served: UdpServerOptions,
  ): { readonly worker: SocketWorker; readonly resources: ReadonlyMap<ThreadIndex, ThreadResources> } {
    const { authority, proxies = [], queryLog } = this.#options;
    const resources = new Map<ThreadIndex, ThreadResources>();
    const resourcesOf = (index: ThreadIndex): ThreadResources => {
      const known = resources.get(index) ?? { slot: this.#freeSlot(), ring: queryLog?.addRing() };
      resources.set(index, known);
      return known;
    };
    const output = new Uint8Array(answerOctetsMax);
    const worker = new SocketWorker(this.#runtime, {
      socket,
      start: (index) => {
        const { slot, ring } = resourcesOf(index);
        return {
          shared: authority.share(),
          signings: [...this.#signings.values()],
          slot,
          proxies,
          paused: this.#paused,
          queryLog: ring?.shared,
        };
      },
      onReplyLost: () => served.onLost?.(),
      onDeferred: ({ message, address, port }: DeferredMessage, reply) => {
        const client = new ReusedClient("udp", { address, port });
        const length = served.answer(message, 0, message.length, client, output);
        if (length === deferred) served.defer?.(message, client, reply);
        else if (length > 0) reply(output.subarray(0, length));
      },
    });
    this.#workers.add(worker);
    return { worker, resources };
  }

  /** Slot 0 belongs to the main thread. If slots run out, threads share the last one, which may then undercount. */
  #freeSlot(): number {
    let slot = 1;
    while (slot < counterSlots - 1 && this.#slots.has(slot)) slot++;
    this.#slots.add(slot);
    return slot;
  }
}
