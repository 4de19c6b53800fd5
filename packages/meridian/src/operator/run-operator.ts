import { existsSync } from "node:fs";
import { hostname } from "node:os";
import { join } from "node:path";
import {
  clientFromEnvironment,
  ControllerError,
  environmentProxy,
  isInCluster,
  meterRequests,
  type KubeClient,
} from "@meridian/controller";
import { everyAddress, expandWildcards, watchedFile, openDatapath } from "@meridian/dns/service/node";
import type { OperatorConfig } from "@meridian/gslb";
import { customResourceDefinitionType } from "@meridian/kube";
import {
  formatEndpoint,
  messageOf,
  untilAborted,
  type Clock,
  type ClosingStack,
  type LocalSystem,
  type Logger,
} from "@meridian/runtime";
import { nodeLocalSystem, nodeRuntime, readInputFile } from "@meridian/runtime/node";
import { collectDefaultMetrics, Registry } from "prom-client";
import { logFailure } from "../cli/log-failure.ts";
import { programVersion } from "../cli/program-version.ts";
import type { Terminal } from "../cli/terminal.ts";
import { pinoLogger } from "../pino-logger.ts";
import { openTracer } from "../tracing/open-tracer.ts";
import { startBalancer, type Balancer } from "./balancer.ts";
import { defaultCrds } from "./default-crds.ts";
import { collectNearMemoryLimit } from "./forced-collections.ts";
import { fitHeapToContainer, withGarbageCollections, type HeapTuning } from "./heap-tuning.ts";
import { metricsEndpoints } from "./listen-addresses.ts";
import { observeResponses } from "./observe-responses.ts";
import type { OperatorOptions } from "./operator-command-options.ts";
import { settingsNeedingRestart, operatorSettings, type OperatorSettings } from "./operator-settings.ts";
import { resolveHost } from "./resolve-host.ts";

const filePollMs = 5_000;
const defaultDns = { address: everyAddress, port: 5353 };

/** Runs the operator and DNS server until the command is stopped. Logs failures and returns the exit code. */
export async function runOperator(
  terminal: Terminal,
  options: OperatorOptions,
  closing: ClosingStack,
): Promise<number> {
  const heap = fitHeapToContainer();
  collectNearMemoryLimit();
  const settings = await read(terminal, options);
  if (settings.config === undefined) {
    const log = pinoLogger({ format: terminal.interactive ? "pretty" : "json", level: "error" });
    for (const problem of settings.problems) log.error("Can't resolve environment variables", { problem });
    return 1;
  }
  const log = operatorLogger(settings.config);
  try {
    return await serve(terminal, options, { settings, log, closing, heap });
  } catch (error) {
    logFailure(log, error);
    return 1;
  }
}

interface Start {
  readonly settings: Extract<OperatorSettings, { readonly config: OperatorConfig }>;
  readonly log: Logger;
  readonly closing: ClosingStack;
  readonly heap: HeapTuning;
}

async function serve(
  terminal: Terminal,
  options: OperatorOptions,
  { settings, log, closing, heap }: Start,
): Promise<number> {
  const { config } = settings;
  const { version, commit } = programVersion;
  log.info("k8gb info", { version, commit: commit.slice(0, 7), geoTag: config.geoTag });
  log.debug("configuration", settings.shown);
  logWarnings(log, settings.warnings);
  const node = nodeRuntime({ dataFolder: "/", log });
  const runtime = { ...node, clock: withGarbageCollections(node.clock, heap) };
  const registry = new Registry();
  collectDefaultMetrics({ register: registry });
  const { onResponse, reports } = observeResponses(runtime, config.podNamespace);
  const system = nodeLocalSystem();
  if (options.kubeconfig === undefined) requireDefaultKubeconfig(system);
  const client = closing.use(
    await clientFromEnvironment(
      { clock: runtime.clock, network: meterRequests(runtime, registry) },
      {
        system,
        userAgent: "meridian-operator",
        onResponse,
        kubeconfig: options.kubeconfig,
        context: options.context,
      },
    ),
  );
  const tracer = await openTracer(config, closing, log);
  log.info("Starting k8gb");
  const { datapath, workers } = options;
  const { proxies = [], shutdownDelaySeconds = 0 } = config.dnsServer ?? {};
  const balancer = await startBalancer(
    runtime,
    {
      client,
      config,
      registry,
      resolveHost,
      openFile: watchedFile,
      proxyFor: (origin) => environmentProxy(terminal.environment, origin),
      dns: await expandWildcards(runtime.network, options.dns.length > 0 ? options.dns : [defaultDns]),
      metrics: await metricsEndpoints(runtime.network, config.metricsAddress, terminal.stopping),
      ...reports,
      renewsLease: true,
      startsMuted: true,
      onReadyChange: (isReady) => (heap.isStarting = !isReady),
      hostname: hostname(),
      tracer,
      openThreads: (authority) =>
        openDatapath(runtime, authority, { datapath, workers, proxies, paused: true }),
    },
    closing,
  );
  log.info("DNS provider resolved", { provider: providerNames[config.provider.kind] });
  log.info("DNS server listening", { at: balancer.dns.map(formatEndpoint) });
  void logMissingCrds(client, log);
  const reloader = new ConfigReloader(log, { balancer, config, read: () => read(terminal, options) });
  terminal.onReloadSignal(() => void reloader.now());
  const { configPath } = options;
  if (configPath !== undefined) closing.use(watchFile(runtime.clock, configPath, () => void reloader.now()));
  await untilAborted(terminal.stopping);
  reloader.end();
  // Only Kubernetes and service managers send SIGTERM. Ctrl-C stops at once.
  if (messageOf(terminal.stopping.reason) === "SIGTERM")
    await balancer.drain(shutdownDelaySeconds * 1000, terminal.forced);
  await closing.close();
  await reloader.idle;
  log.info("Gracefully finished, bye!");
  return 0;
}

/** The client treats a missing `~/.kube/config` as empty, and would only report that it has no current context. */
function requireDefaultKubeconfig(system: LocalSystem): void {
  const path = join(system.homeFolder, ".kube/config");
  if (system.environment["KUBECONFIG"]?.trim() || isInCluster(system) || existsSync(path)) return;
  throw new ControllerError(
    "InvalidKubeconfig",
    `no kubeconfig found: ${path} does not exist; specify one with --kubeconfig or KUBECONFIG`,
  );
}

/** Names the missing CRDs. Otherwise the log would only show failing list requests. */
async function logMissingCrds(client: KubeClient, log: Logger): Promise<void> {
  // Streamed, because the schemas of a cluster's CRDs can exceed the Pod's memory limit. A failure is logged elsewhere.
  const names = new Set<string>();
  const list = await client
    .listRaw(customResourceDefinitionType, {}, ({ key }) => names.add(key))
    .catch(() => undefined);
  const missing = defaultCrds().flatMap(({ metadata: { name = "" } }) => (names.has(name) ? [] : [name]));
  if (list === undefined || missing.length === 0) return;
  const remedy = "meridian crds | kubectl apply --server-side -f -";
  log.error("waiting for missing CustomResourceDefinitions", { missing, remedy });
}

/** The names that k8gb logs. */
const providerNames = {
  none: "EMPTY",
  externalDns: "EXTDNS",
  infoblox: "Infoblox",
  rfc2136: "RFC 2136",
} as const;

async function read(terminal: Terminal, { configPath, flags }: OperatorOptions): Promise<OperatorSettings> {
  const given = { flags, environment: terminal.environment };
  if (configPath === undefined) return operatorSettings(given);
  try {
    const text = await readInputFile(configPath);
    return operatorSettings({ ...given, file: { path: configPath, text } });
  } catch (error) {
    return { problems: [`cannot read the configuration file ${configPath} (--config): ${messageOf(error)}`] };
  }
}

function logWarnings(log: Logger, warnings: readonly string[]): void {
  for (const problem of warnings) log.warn("ambiguous configuration", { problem });
}

/** Like k8gb, writes text to standard error and JSON to standard output. */
function operatorLogger({ log }: OperatorConfig): Logger {
  const level = log.level === "trace" ? "debug" : log.level;
  if (log.format === "simple") return pinoLogger({ format: "pretty", level });
  return pinoLogger({ format: "json", level, fd: 1 });
}

function watchFile(clock: Clock, path: string, onChange: () => void): AsyncDisposable {
  const ending = new AbortController();
  const file = watchedFile(path);
  const follow = async (): Promise<void> => {
    let stamp = await file.stamp().catch(() => undefined);
    while (!ending.signal.aborted) {
      await clock.sleep(filePollMs, ending.signal).catch(() => {});
      const now = await file.stamp().catch(() => stamp);
      if (now !== undefined && now !== stamp && !ending.signal.aborted) onChange();
      stamp = now ?? stamp;
    }
  };
  const ended = follow();
  return {
    async [Symbol.asyncDispose]() {
      ending.abort();
      await ended;
    },
  };
}

interface ReloadOptions {
  readonly balancer: Balancer;
  readonly config: OperatorConfig;
  readonly read: () => Promise<OperatorSettings>;
}

/** Applies configuration changes one at a time. An invalid configuration is logged and ignored. */
class ConfigReloader {
  idle: Promise<void> = Promise.resolve();
  readonly #log: Logger;
  readonly #options: ReloadOptions;
  #config: OperatorConfig;
  #isEnded = false;

  constructor(log: Logger, options: ReloadOptions) {
    this.#log = log;
    this.#options = options;
    this.#config = options.config;
  }

  now(): Promise<void> {
    return (this.idle = this.idle.then(() => this.#reload()));
  }

  /** Ignores all further reloads. */
  end(): void {
    this.#isEnded = true;
  }

  async #reload(): Promise<void> {
    if (this.#isEnded) return;
    try {
      const given = await this.#options.read();
      if (given.config === undefined) {
        for (const problem of given.problems)
          this.#log.error("invalid configuration; keeping the previous configuration", { problem });
        return;
      }
      const { config, warnings } = given;
      logWarnings(this.#log, warnings);
      const settings = settingsNeedingRestart(this.#config, config);
      if (settings.length > 0) this.#log.warn("some changed settings require a restart", { settings });
      if (isSame(this.#config, config)) return;
      const { ready } = await this.#options.balancer.reconfigure(config);
      this.#config = config;
      this.#log.info("applying the new configuration");
      // Not awaited: the operator may never become ready, and the next reload must be able to fix that.
      ready.then(
        () => this.#log.info("configuration reloaded"),
        () => {}, // stopped by the next reload or by shutdown
      );
    } catch (error) {
      if (!this.#isEnded) this.#log.error("failed to apply the new configuration", { error });
    }
  }
}

/** Compares two configurations by value, including their Maps. */
function isSame(one: OperatorConfig, other: OperatorConfig): boolean {
  const text = (config: OperatorConfig): string =>
    JSON.stringify(config, (_key, value: unknown) => (value instanceof Map ? [...value] : value));
  return text(one) === text(other);
}
