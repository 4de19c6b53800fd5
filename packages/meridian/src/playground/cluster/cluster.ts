import { requestBodyBytesMax } from "@meridian/apiserver";
import { KubeClient, meterRequests } from "@meridian/controller";
import type { Authority } from "@meridian/dns";
import { parseOperatorConfig, type Operator } from "@meridian/gslb";
import { ClosingStack, type Endpoint, type Runtime } from "@meridian/runtime";
import { Registry } from "prom-client";
import { MeridianError } from "../../meridian-error.ts";
import { startBalancer, type BalancerOptions } from "../../operator/balancer.ts";
import { observeResponses } from "../../operator/observe-responses.ts";
import { startControlPlane, type ControlPlaneOptions } from "./control-plane.ts";
import { operatorEndpoint } from "./operator-endpoint.ts";

/** The options of `startCluster`. */
export interface ClusterOptions
  extends
    ControlPlaneOptions,
    Pick<
      BalancerOptions,
      "dnsClient" | "tracer" | "resolveHost" | "openFile" | "openThreads" | "renewsLease"
    > {
  /** Where the operator serves `/explain`, its metrics and its health checks. */
  readonly operator: Endpoint;
  readonly dns: Endpoint;
  /** The operator's settings, keyed by k8gb's environment variable names. */
  readonly operatorEnvironment: Readonly<Record<string, string>>;
  /** Where `/metrics`, `/healthz` and `/readyz` are served over plain HTTP. Default: not served. */
  readonly metrics?: Endpoint | undefined;
  /** The registry that the operator and DNS server add their metrics to and serve. Default: a new one. */
  readonly registry?: Registry;
}

/** One running cluster: API server, operator and authoritative DNS server. */
export interface Cluster extends AsyncDisposable {
  /** The administrator's client. */
  readonly client: KubeClient;
  readonly authority: Authority;
  readonly operator: Operator;
  /** Resolves once the DNS server answers from the API server's objects. */
  readonly ready: Promise<void>;
}

/** What `startCluster` returns. */
export interface StartedCluster extends Cluster {
  /** Announces a planned shutdown, and resolves when peers have had time to see it or `signal` aborts. */
  announceRestart(signal: AbortSignal): Promise<void>;
}

/**
 * Starts one cluster on any runtime, so the same code runs as a process and as a node of the simulator. Disposing it
 * stops its components in reverse order and leaves the storage open. If start-up fails, it stops what it has started.
 *
 * @throws MeridianError `StartFailed` if the settings are invalid; NetworkError if an endpoint cannot be bound
 */
export async function startCluster(runtime: Runtime, options: ClusterOptions): Promise<StartedCluster> {
  const closing = new ClosingStack();
  try {
    return await assemble(runtime, options, closing);
  } catch (error) {
    await closing.close().catch(() => {}); // report the original error
    throw error;
  }
}

async function assemble(
  runtime: Runtime,
  options: ClusterOptions,
  closing: ClosingStack,
): Promise<StartedCluster> {
  const config = parseConfig(options);

  const { registry = new Registry() } = options;
  const metered = { clock: runtime.clock, network: meterRequests(runtime, registry) };
  const controlPlane = { ...options, namespace: config.podNamespace, clientRuntime: metered };
  const { admin, operatorConnection } = await startControlPlane(runtime, controlPlane, closing);

  const { onResponse, reports } = observeResponses(runtime, config.podNamespace);
  const client = options.rbac
    ? closing.use(new KubeClient(metered, { ...operatorConnection, onResponse }))
    : admin;
  const balancer = await startBalancer(
    runtime,
    {
      ...options,
      client,
      config,
      registry,
      dns: [options.dns],
      from: options.dns.address,
      ...reports,
    },
    closing,
  );
  const { authority, operator, metrics } = balancer;
  const handler = operatorEndpoint(operator, { token: options.token, metrics });
  closing.use(
    await runtime.network.serveHttp({
      ...options.operator,
      handler,
      bodyBytesMax: requestBodyBytesMax,
      tls: options.tls?.server,
    }),
  );

  return {
    client: admin,
    authority,
    operator,
    ready: operator.ready,
    announceRestart: (signal) => balancer.drain(0, signal),
    [Symbol.asyncDispose]: () => closing.close(),
  };
}

function parseConfig(options: ClusterOptions): NonNullable<ReturnType<typeof parseOperatorConfig>["config"]> {
  const parsed = parseOperatorConfig(options.operatorEnvironment);
  if (parsed.config !== undefined) return parsed.config;
  const problems = parsed.problems.map(({ message }) => message);
  throw new MeridianError("StartFailed", `invalid operator configuration: ${problems.join("; ")}`);
}
