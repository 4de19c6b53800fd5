import { openMemoryStorage, type Storage } from "@meridian/apiserver";
import { serveDns } from "@meridian/dns";
import type { StartedCluster } from "@meridian/meridian";
import { boot, startSimulatedCluster } from "@meridian/meridian/internal/testdata/simulated-cluster";
import { deferred, type HttpHandler, type HttpResponse, type Runtime } from "@meridian/runtime";
import type { CrashKind, SimNode } from "@meridian/runtime/sim";
import { compareReopened, recordedStorage } from "../observation/recorded-storage.ts";
import { WriteLog } from "../observation/write-log.ts";
import type { DnsGuard } from "../observation/dns-guard.ts";
import { ClusterUser } from "./cluster-user.ts";
import { parentAddress, placeOf, tokenOf, type Tag } from "./fleet-map.ts";
import { checkedNetworks } from "./ingress-servers.ts";
import type { DnsFault, Member, MemberOptions } from "./member.ts";
import type { FaultHooks } from "./fault-hooks.ts";
import { ReplicaSet } from "./replica-set.ts";
import { wrappedRuntime } from "./wrapped-runtime.ts";

/** The state of one process, from its start until it crashes. */
interface ProcessState {
  readonly runtime: Runtime;
  storage?: Storage;
  cluster?: StartedCluster;
  readySinceMs?: number | undefined;
  /** When the operator was killed. The DNS server keeps running. */
  operatorDiedAtMs?: number;
}

/** A shutdown that was announced to the peers. */
export interface PlannedRestart {
  readonly announcedAtMs: number;
  stoppedAtMs?: number;
  /** False if the process failed in some other way before it had finished announcing. */
  isOrderly: boolean;
}

/** The minimum time between a start or a forced watch failure and the next forced watch failure. */
const steadyMs = 15_000;

export interface FleetClusterOptions extends MemberOptions {
  readonly plant: FaultHooks;
  readonly guard: DnsGuard;
  /** Reports a violation found during a start: the start failed, or the store lost data. */
  readonly onViolation: (invariant: number, message: string) => void;
}

/** One cluster of the simulated fleet that runs Meridian. */
export class FleetCluster implements Member {
  readonly kind = "meridian";
  readonly tag: Tag;
  readonly node: SimNode;
  readonly writeLog: WriteLog = new WriteLog();
  readonly user: ClusterUser;
  /** `undefined` if the cluster runs in one process. Otherwise, only the faults of `replica-events.ts` and of links apply. */
  readonly replicaSet: ReplicaSet | undefined;
  readonly plannedRestarts: PlannedRestart[] = [];
  dnsFault: DnsFault | undefined;
  deadAddress: string | undefined;
  failedAtMs: number = Number.NEGATIVE_INFINITY;
  clockMovedAtMs: number = Number.NEGATIVE_INFINITY;
  readonly #options: FleetClusterOptions;
  readonly #watches = new Set<() => void>();
  #current: ProcessState | undefined;
  #isDiskBroken = false;
  #watchesBrokenAtMs = Number.NEGATIVE_INFINITY;

  constructor(options: FleetClusterOptions, node: SimNode) {
    const { tag, settings } = options;
    this.tag = tag;
    this.#options = options;
    this.node = node;
    this.user = new ClusterUser(tag, settings);
    this.replicaSet = settings.replicas[tag] > 1 ? new ReplicaSet(options) : undefined;
  }

  get up(): boolean {
    return this.#current !== undefined && !this.node.paused;
  }

  /** The running components, or `undefined` until the process has started them. */
  get cluster(): StartedCluster | undefined {
    return this.#current?.cluster;
  }

  get storage(): Storage | undefined {
    return this.#current?.storage;
  }

  get answersSinceMs(): number | undefined {
    return this.#current?.readySinceMs;
  }

  /** When the current process's operator was killed, or `undefined` while it is running. */
  get operatorDiedAtMs(): number | undefined {
    return this.#current?.operatorDiedAtMs;
  }

  get worksSinceMs(): number | undefined {
    return this.#isDiskBroken || this.operatorDiedAtMs !== undefined ? undefined : this.answersSinceMs;
  }

  get isDiskBroken(): boolean {
    return this.#isDiskBroken;
  }

  get isShuttingDown(): boolean {
    return this.plannedRestarts.some(({ stoppedAtMs }) => stoppedAtMs === undefined);
  }

  /** Announces a restart, as on SIGTERM, and then ends the process. */
  async shutDown(): Promise<void> {
    const current = this.#current;
    if (current?.cluster === undefined || this.worksSinceMs === undefined || this.isShuttingDown) return;
    const restart = { announcedAtMs: this.#options.simulation.nowMs, isOrderly: false };
    this.plannedRestarts.push(restart);
    await current.cluster.announceRestart(new AbortController().signal);
    if (this.#current !== current) return;
    restart.isOrderly = this.worksSinceMs !== undefined;
    this.crash("process");
  }

  /** Stops only the operator. The DNS server keeps answering until the next crash. */
  killOperator(): void {
    const current = this.#current;
    if (
      current?.cluster === undefined ||
      current.readySinceMs === undefined ||
      current.operatorDiedAtMs !== undefined
    )
      return;
    current.operatorDiedAtMs = this.#options.simulation.nowMs;
    if (!this.#isDiskBroken) this.failedAtMs = current.operatorDiedAtMs;
    void current.cluster.operator.stop();
    this.#options.plant.operatorDeath?.(current.cluster);
  }

  /** Suspends the process, like SIGSTOP. To the checkers, this is an outage that loses no state. */
  pause(): void {
    if (this.worksSinceMs === undefined || this.isShuttingDown) return;
    this.#current!.readySinceMs = undefined;
    this.failedAtMs = this.#options.simulation.nowMs;
    this.node.pause();
  }

  resume(): void {
    if (!this.node.paused) return;
    this.#current!.readySinceMs = this.#options.simulation.nowMs;
    this.node.resume();
  }

  /** Makes all disk operations fail until the process crashes. */
  breakDisk(): void {
    if (this.#current === undefined || this.#isDiskBroken) return;
    this.#isDiskBroken = true;
    this.failedAtMs = this.#options.simulation.nowMs;
    this.node.disk.fail(new Error("input/output error"));
  }

  async start(): Promise<void> {
    if (this.#current !== undefined) return;
    const { simulation, plant, tag } = this.#options;
    const bare = boot(this.node);
    const runtime = this.#wrapped(plant.runtime?.(bare, tag) ?? bare);
    const current: ProcessState = { runtime };
    this.#current = current;
    try {
      await this.#assemble(current);
    } catch (error) {
      // A start is expected to fail if the disk breaks during it. Repairing the disk restarts the cluster.
      if (this.#isDiskBroken) return;
      const text = error instanceof Error ? `${error.name}: ${error.message}` : String(error);
      this.#options.onViolation(6, `${tag} failed to restart: ${text}`);
      return;
    }
    void this.user.run(runtime);
    await current.cluster?.ready;
    current.readySinceMs = simulation.nowMs;
  }

  crash(kind: CrashKind): void {
    const current = this.#current;
    if (current === undefined) return;
    this.#current = undefined;
    for (const restart of this.plannedRestarts) restart.stoppedAtMs ??= this.#options.simulation.nowMs;
    if (!this.#isDiskBroken && current.operatorDiedAtMs === undefined)
      this.failedAtMs = this.#options.simulation.nowMs;
    this.#isDiskBroken = false;
    this.node.disk.fail(undefined);
    this.#watches.clear();
    this.user.stop();
    this.node.crash(kind);
  }

  /**
   * Aborts every streaming response of the API server. Calls in quick succession are ignored, because informers back
   * off after consecutive failures and would then exceed the invariants' time limits.
   */
  breakWatches(): void {
    const { nowMs } = this.#options.simulation;
    if (nowMs < Math.max(this.#watchesBrokenAtMs, this.answersSinceMs ?? nowMs) + steadyMs) return;
    this.#watchesBrokenAtMs = nowMs;
    for (const breakOne of this.#watches) breakOne();
    this.#watches.clear();
  }

  /** Compacts the store's entire history. */
  compact(): void {
    const { storage } = this;
    // Compaction fails on a broken disk. The resulting write failures are observed elsewhere.
    storage?.compact(storage.revision()).catch(() => {});
  }

  moveClock(byMs: number): void {
    this.node.skewMs += byMs;
    this.clockMovedAtMs = this.#options.simulation.nowMs;
  }

  async #assemble(current: ProcessState): Promise<void> {
    const { simulation, settings, plant, tag } = this.#options;
    const place = placeOf(tag);
    const opened = await openMemoryStorage(current.runtime, {
      persistent: true,
      snapshotAfterBytes: settings.snapshotAfterBytes,
      retention: { revisionsMin: settings.historyRevisionsMin, ageMs: 30_000 },
    });
    for (const problem of await compareReopened(opened, this.writeLog, simulation.nowMs)) {
      this.#options.onViolation(6, `${tag} after a restart: ${problem}`);
    }
    const recorded = recordedStorage(opened, this.writeLog, () => simulation.nowMs);
    current.storage = plant.storage?.(recorded, tag) ?? recorded;
    const dnsClient = plant.dnsClient?.(current.runtime, place);
    const { replicaSet } = this;
    const wrap = (runtime: Runtime): Runtime => this.#wrapped(plant.runtime?.(runtime, tag) ?? runtime);
    current.cluster = await startSimulatedCluster(this.node, {
      runtime: current.runtime,
      storage: current.storage,
      token: tokenOf(tag),
      rbac: true,
      ...(dnsClient === undefined ? {} : { dnsClient }),
      ...(replicaSet && { assemble: (runtime, options) => replicaSet.start(runtime, options, wrap) }),
      settings: {
        EXT_GSLB_CLUSTERS_GEO_TAGS: settings.tags.join(","),
        DNS_ZONES: settings.zones.map(({ name, parent }) => `${parent}:${name}:30`).join(";"),
        EDGE_DNS_SERVERS: `${parentAddress}:${settings.edgePort}`,
        MERIDIAN_ADDRESS_GRACE_SECONDS: String(settings.addressGraceMs / 1000),
        ...(settings.dynamicParent ? { MERIDIAN_RFC2136_SERVERS: parentAddress } : {}),
        MERIDIAN_LEASE_SECONDS: String(settings.leaseMs / 1000),
        MERIDIAN_NOTIFY: String(settings.notify),
        MERIDIAN_PEER_DEADLINE_MS: String(settings.deadlineMs),
        RECONCILE_REQUEUE_SECONDS: String(settings.periodMs / 1000),
        ZONE_DELEGATION_RECONCILE_REQUEUE_SECONDS: String(settings.zonePeriodMs / 1000),
        ...(settings.heartbeats[tag] ? {} : { MERIDIAN_HEARTBEAT_MS: "0" }),
        MERIDIAN_RESTART_WINDOW_SECONDS: String(settings.restartWindowMs / 1000),
        ...(settings.healthChecks[tag] ? { MERIDIAN_HEALTH_CHECK_NETWORKS: checkedNetworks } : {}),
        ...plant.environment,
      },
    });
    const { authority } = current.cluster;
    plant.authority?.(authority);
    const listen = this.node.addresses.slice(1).map((address) => ({ address, port: place.dns.port }));
    if (listen.length > 0) await serveDns(current.runtime, { authority, listen });
  }

  #wrapped(runtime: Runtime): Runtime {
    const { guard, tag } = this.#options;
    return wrappedRuntime(runtime, {
      answer: (answer, address) => {
        const guarded = guard.watching(tag, answer, () => this.cluster?.authority);
        // oxlint-disable-next-line max-params -- the shape of AnswerDatagram
        return (input, offset, length, client, output) => {
          if (this.dnsFault === "drop" || this.deadAddress === address) return 0;
          const size = guarded(input, offset, length, client, output);
          // Deferred requests (anything but a plain lookup) would bypass the injected fault, so drop them.
          if (this.dnsFault !== undefined && size === deferred) return 0;
          if (this.dnsFault === "servfail" && size > 3) output[3] = (output[3]! & 0xf0) | 2;
          return size;
        };
      },
      connection: (accept, address) => (connection) => {
        if (this.dnsFault === undefined && this.deadAddress !== address) accept(connection);
        else connection.destroy();
      },
      handler: (handler, port) => (port === placeOf(tag).apiServer.port ? this.#breakable(handler) : handler),
    });
  }

  #breakable(handler: HttpHandler): HttpHandler {
    return async (request) => {
      const response = await handler(request);
      return response.body instanceof Uint8Array ? response : this.#breakableBody(response, response.body);
    };
  }

  #breakableBody(response: HttpResponse, chunks: AsyncIterable<Uint8Array>): HttpResponse {
    const watches = this.#watches;
    async function* body(): AsyncGenerator<Uint8Array> {
      let breakOne: () => void = () => {};
      const broken = new Promise<never>((_resolve, reject) => {
        breakOne = () => reject(new Error("stream closed by the scenario"));
      });
      broken.catch(() => {});
      watches.add(breakOne);
      const iterator = chunks[Symbol.asyncIterator]();
      try {
        for (;;) {
          const next = await Promise.race([iterator.next(), broken]);
          if (next.done === true) return;
          yield next.value;
        }
      } finally {
        watches.delete(breakOne);
        void iterator.return?.();
      }
    }
    return { ...response, body: body() };
  }
}
