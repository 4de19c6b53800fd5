import { ControllerMetrics, registerInformerMetrics } from "@meridian/controller";
import {
  AnswerSigner,
  Authority,
  createRequestPipeline,
  DnsClient,
  RateLimit,
  registerDnsMetrics,
  serveDns,
  signatureCacheBytes,
  TsigKeyring,
  ZoneTransferClient,
  type LastGoodGeo,
  type ZoneSigning,
} from "@meridian/dns";
import type { UdpWorkers } from "@meridian/dns/workers";
import {
  registerGslbMetrics,
  registerSnapshotMetrics,
  streamedMetrics,
  startOperator,
  viewTransferServer,
  type Operator,
  type OperatorConfig,
  type OperatorOptions,
  type OperatorReplica,
} from "@meridian/gslb";
import {
  metricsHandler,
  serveMetrics,
  type ClosingStack,
  type Endpoint,
  type HttpHandler,
  type Runtime,
} from "@meridian/runtime";
import type { Registry } from "prom-client";
import { programVersion } from "../cli/program-version.ts";

export interface BalancerOptions extends Pick<
  OperatorOptions,
  | "client"
  | "config"
  | "rejectedWrites"
  | "renewsLease"
  | "hostname"
  | "tracer"
  | "resolveHost"
  | "openFile"
  | "proxyFor"
> {
  readonly dns: readonly Endpoint[];
  /** The source address of queries to peers and edge DNS servers. Default: chosen by the kernel. */
  readonly from?: string;
  /** The client for queries to peers and edge DNS servers, which the caller closes. Default: a new client. */
  readonly dnsClient?: DnsClient;
  /** Where `/metrics`, `/healthz` and `/readyz` are served over plain HTTP. Default: not served. */
  readonly metrics?: Endpoint | readonly Endpoint[] | undefined;
  /** Called when an operator starts, as after a configuration change, and when it becomes ready. */
  readonly onReadyChange?: (isReady: boolean) => void;
  /** The RBAC permissions that `client` is denied. They are published, and `/readyz` lists them without failing. */
  readonly missingPermissions?: () => readonly string[];
  /**
   * Drops queries until the operator is ready. A peer fails over at once on REFUSED, but retries a timeout from another
   * source port, which may reach another replica.
   */
  readonly startsMuted?: boolean;
  readonly registry: Registry;
  /**
   * Creates the UDP worker threads. Without any, the main thread serves UDP. Threads that start paused are resumed when
   * the operator is ready.
   */
  readonly openThreads?: (authority: Authority) => UdpWorkers | undefined;
}

/** An operator with its authoritative DNS server. */
export interface Balancer {
  readonly authority: Authority;
  readonly operator: Operator;
  /** The DNS server's bound addresses, with the actual port if 0 was requested. */
  readonly dns: readonly Endpoint[];
  /** Serves `/metrics`, `/healthz` and `/readyz`. */
  readonly metrics: HttpHandler;
  /**
   * Replaces the operator with one that uses `config`, and resolves once it has started. The new operator may never
   * become ready; until it does, the DNS server keeps serving the published records. Calls must not overlap.
   *
   * @throws Error if the balancer is closed in the meantime
   */
  reconfigure(config: OperatorConfig): Promise<Operator>;
  /**
   * Prepares for shutdown: announces the restart to peers unless another replica stays, gives up leadership, and keeps answering for
   * `delayMs` or until `signal` aborts, because load balancers stop routing to a Pod only some time after its SIGTERM. The
   * announcement extends a shorter delay to 2 s. If another replica is ready, this one then turns unready and answers
   * for 8 s more. Returns at once if it was never ready.
   */
  drain(delayMs: number, signal: AbortSignal): Promise<void>;
}

/**
 * Starts the operator and DNS server against an existing API server. Their cleanup is registered with `closing`.
 *
 * @throws NetworkError if an endpoint cannot be bound
 */
export async function startBalancer(
  runtime: Runtime,
  options: BalancerOptions,
  closing: ClosingStack,
): Promise<Balancer> {
  const { client, config, registry, from } = options;
  const { rateLimit = {}, tcp = {}, proxies = [] } = config.dnsServer ?? {};
  const authority = new Authority({
    random: runtime.random,
    clock: runtime.clock,
    rateLimit: rateLimit !== "off" && RateLimit.create({ ...rateLimit, seed: runtime.random.uint32() }),
    internalClients: config.internalClients,
  });
  authority.isMuted = options.startsMuted === true;
  const keyring = new TsigKeyring();
  authority.requests = createRequestPipeline({
    clock: runtime.clock,
    log: runtime.log,
    keyring,
    authority,
    rateLimit: authority.rateLimit,
    transfer: viewTransferServer({ clock: runtime.clock, authority }).answer,
  });
  const threads = options.openThreads?.(authority);
  const server = closing.use(
    await serveDns(runtime, {
      authority,
      listen: options.dns,
      tcp: { questionOctetsMax: queryBytesMax(config.budget?.memoryBytes ?? Infinity), ...tcp },
      proxies,
      serveUdp: threads?.serveUdp,
    }),
  );
  const dnsClient = options.dnsClient ?? closing.use(new DnsClient(runtime, { from }));

  // A peer that stalls during a transfer gets the same timeout as one that does not answer a query.
  const transfers = new ZoneTransferClient(runtime, { from, idleMs: config.peerDeadlineMs });
  const start = (settings: OperatorConfig, lastGoodGeo?: LastGoodGeo): OperatorReplica =>
    startOperator(runtime, {
      client,
      transfers,
      config: settings,
      authority,
      dnsClient,
      meter: new ControllerMetrics(registry),
      signing: {
        answers: new AnswerSigner({
          clock: runtime.clock,
          cacheOctetsMax: signatureCacheBytes(settings.budget?.memoryBytes ?? Infinity),
        }),
        onSigning: threads && forwardSigning(threads),
      },
      onKeys: ({ tsig, cookies }) => {
        keyring.replace(tsig);
        // Without configured cookie secrets, keep the random one from start-up.
        if (cookies !== undefined) authority.cookieSecrets.set(cookies);
      },
      version: programVersion.version,
      missingPermissions: options.missingPermissions,
      rejectedWrites: options.rejectedWrites,
      renewsLease: options.renewsLease,
      hostname: options.hostname,
      lastGoodGeo,
      tracer: options.tracer,
      openFile: options.openFile,
      proxyFor: options.proxyFor,
      resolveHost: options.resolveHost,
    });
  const registered = new OperatorMetrics(registry);
  let operator: OperatorReplica;
  let isReady = false;
  let wasEverReady = false;
  let isDraining = false;
  let isHandingOver = false;
  const run = (settings: OperatorConfig, lastGoodGeo?: LastGoodGeo): OperatorReplica => {
    registered.replace(() => {
      isReady = false;
      options.onReadyChange?.(isReady);
      const started = (operator = start(settings, lastGoodGeo));
      started.ready.then(
        () => {
          isReady ||= operator === started;
          options.onReadyChange?.(isReady);
          wasEverReady = true;
        },
        () => {}, // the operator logs its own failure
      );
      registerInformerMetrics(registry, operator.copies);
      registerGslbMetrics(registry, operator.readings, programVersion);
      registerSnapshotMetrics(registry, started);
    });
    return operator;
  };
  operator = run(config);
  // A peer waits for a slow answer, so holding queries back hides a quick restart from it.
  const resume = (): void => threads?.resume();
  operator.ready.then(resume, () => {});
  const cancelResume = threads && runtime.clock.after(startUpPauseMsMax, resume);
  let isClosed = false;
  closing.defer(() => {
    cancelResume?.();
    isClosed = true;
    return operator.stop();
  });
  registerDnsMetrics(registry, {
    authority,
    server,
    geo: () => operator.geo(),
    geoTags: () => {
      const { geoTag, peers } = operator.readings;
      return [geoTag, ...peers.map((peer) => peer.geoTag)];
    },
    rateLimit: authority.rateLimit,
    threads: threads && (() => threads.counters),
  });
  // Readiness decides whether the Service routes queries here, so it must not depend on the API server after start-up, nor
  // on any one zone: all replicas would leave the Service together. It also holds during the shutdown delay, because kube-proxy
  // forwards what a load balancer still sends to a terminating Pod only while that passes its probe.
  const ready = (): true | string => {
    if (!wasEverReady) return startUpProgress(operator);
    if (isHandingOver) return "shutting down";
    if (authority.isMuted) return "another replica has newer data from the API server";
    if (authority.lease?.isOver !== true) return true;
    return isReady
      ? (operator.problem ?? "the operator has been stalled for MERIDIAN_LEASE_SECONDS")
      : notReadyAfterReload;
  };
  const warnings = (): readonly string[] => [
    ...(isDraining ? ["shutting down"] : []),
    ...(options.missingPermissions?.() ?? []).map((permission) => `missing RBAC permission: ${permission}`),
    ...snapshotWarnings(operator.snapshotAgeSeconds()),
  ];
  const health = {
    registry: streamedMetrics(registry, runtime.clock),
    ready,
    warnings,
    alive: () => operator.problem ?? true,
  };
  for (const listen of [options.metrics ?? []].flat())
    closing.use(await serveMetrics(runtime, { ...health, listen }));
  return {
    authority,
    get operator() {
      return operator;
    },
    dns: server.local,
    metrics: metricsHandler(health),
    async reconfigure(settings) {
      await operator.stop();
      if (isClosed) throw new Error("the balancer is closed");
      // The new operator keeps its options, so they must not refer to the old one, nor to its GeoIP database once that is read.
      const geo = { ...operator.lastGoodGeo() };
      const started = run(settings, geo);
      geo.database = geo.map = undefined;
      return started;
    },
    async drain(minDelayMs, signal) {
      isDraining = true;
      if (!wasEverReady) return;
      const delayMs = Math.max(minDelayMs, operator.announceRestart(minDelayMs));
      runtime.log.info("shutting down; DNS is served until the delay ends", { delayMs });
      await Promise.all([operator.resign(), runtime.clock.sleep(delayMs, signal).catch(() => {})]);
      if (minDelayMs === 0 || !operator.hasReadySibling()) return;
      isHandingOver = true;
      await runtime.clock.sleep(handOverMs, signal).catch(() => {});
    },
  };
}

/** Twice the default peer timeout. After that, nobody waits for the queries that were held back. */
const startUpPauseMsMax = 4_000;

/**
 * kube-proxy moves existing UDP flows off a terminating Pod only once that is unready, so the Pod must still answer then.
 * The chart's probe needs up to 6 s to notice.
 */
const handOverMs = 8_000;

const notReadyAfterReload =
  "the operator is not ready yet after a configuration change, and its lease has expired";

/** The metrics of the current operator, which are unregistered when it is replaced. */
class OperatorMetrics {
  readonly #registry: Registry;
  #names: readonly string[] = [];

  constructor(registry: Registry) {
    this.#registry = registry;
  }

  /** Unregisters the previous metrics, and records the names of those that `register` adds. */
  replace(register: () => void): void {
    for (const name of this.#names) this.#registry.removeSingleMetric(name);
    const others = new Set(this.#registry.getMetricsAsArray().map(({ name }) => name));
    register();
    const all = this.#registry.getMetricsAsArray().map(({ name }) => name);
    this.#names = all.filter((name) => !others.has(name));
  }
}

/** Returns a callback that forwards each zone's DNSSEC signing state to the worker threads. */
function forwardSigning(threads: UdpWorkers): (zone: string, signing: ZoneSigning | undefined) => void {
  const origins = new Map<string, ZoneSigning["origin"]>();
  return (zone, signing) => {
    const origin = origins.get(zone);
    if (signing !== undefined) {
      origins.set(zone, signing.origin);
      threads.sign(signing);
    } else if (origin !== undefined) {
      origins.delete(zone);
      threads.unsign(origin);
    }
  };
}

function snapshotWarnings(ageSeconds: number | undefined): readonly string[] {
  return ageSeconds === undefined
    ? []
    : [`answering from a ${ageSeconds} s old snapshot until it has caught up with the API server`];
}

function startUpProgress({ copies }: Operator): string {
  const waiting = copies.filter((informer) => !informer.hasSynced).map(({ type }) => type.plural);
  return waiting.length === 0 ? "starting" : `waiting for the API server to list ${waiting.join(", ")}`;
}

/** Under a flood, copies of refused requests pile up until a garbage collection. No query to the operator needs over 4 KiB. */
function queryBytesMax(memoryBytes: number): number {
  return memoryBytes < 256 * 2 ** 20 ? 4 * 1024 : 16 * 1024;
}
