import { createApiServer, requestBodyBytesMax, type Storage } from "@meridian/apiserver";
import { KubeClient, meterRequests } from "@meridian/controller";
import type { Authority } from "@meridian/dns";
import { parseOperatorConfig, type Operator } from "@meridian/gslb";
import {
  ClosingStack,
  formatEndpoint,
  type Endpoint,
  type HttpHandler,
  type HttpServer,
  type Runtime,
  type TlsServerIdentity,
} from "@meridian/runtime";
import { Registry } from "prom-client";
import { MeridianError } from "../../meridian-error.ts";
import { startBalancer, type BalancerOptions } from "../../operator/balancer.ts";
import { defaultCrds } from "../../operator/default-crds.ts";
import { MissingPermissions } from "../../operator/missing-permissions.ts";
import { installCrds } from "./install-crds.ts";
import { installPeerKey } from "./install-peer-key.ts";
import { installRbac, operatorUser } from "./install-rbac.ts";
import { operatorEndpoint } from "./operator-endpoint.ts";

/** The options of `startCluster`. */
export interface ClusterOptions extends Pick<
  BalancerOptions,
  "dnsClient" | "tracer" | "resolveHost" | "openFile" | "openThreads" | "renewsLease"
> {
  /** The API server's storage. The caller opens and closes it. */
  readonly storage: Storage;
  /** The bearer token of the cluster's administrator. */
  readonly token: string;
  /** Whether the operator runs under the Helm chart's RBAC rules. By default, it uses the administrator's client. */
  readonly rbac?: boolean;
  readonly apiServer: Endpoint;
  /** Where the operator serves `/explain`, its metrics and its health checks. */
  readonly operator: Endpoint;
  readonly dns: Endpoint;
  /** Without it, as in the simulator, the servers use plain HTTP. */
  readonly tls?: { readonly server: TlsServerIdentity; readonly caPem: string };
  /** The fleet's TSIG key in key file format. If given, it is stored in a Secret unless that already exists. */
  readonly peerKey?: string | undefined;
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

  const operatorToken = runtime.random.uuid();
  const apiServer = createApiServer(runtime, {
    storage: options.storage,
    tokens: [
      { token: options.token, username: "admin", groups: ["system:masters"] },
      { token: operatorToken, ...operatorUser(config.podNamespace) },
    ],
    rootCaPem: options.tls?.caPem,
    advertise: options.apiServer,
  });
  closing.use(apiServer);
  closing.use(await serve(runtime, options, { at: options.apiServer, handler: apiServer.handler }));
  await apiServer.ready;

  const { registry = new Registry() } = options;
  const network = meterRequests(runtime, registry);
  const permissions = new MissingPermissions(runtime);
  const onResponse = permissions.observe.bind(permissions);
  const connect = (token: string, observer?: { onResponse: typeof onResponse }): KubeClient =>
    closing.use(
      new KubeClient({ clock: runtime.clock, network }, { ...clientOptions(options, token), ...observer }),
    );
  const admin = connect(options.token);
  await installCrds(runtime, admin, defaultCrds());
  if (options.rbac) await installRbac(admin, config.podNamespace);
  if (options.peerKey !== undefined)
    await installPeerKey(admin, { namespace: config.podNamespace, keyFile: options.peerKey });

  const client = options.rbac ? connect(operatorToken, { onResponse }) : admin;
  const balancer = await startBalancer(
    runtime,
    {
      ...options,
      client,
      config,
      registry,
      dns: [options.dns],
      from: options.dns.address,
      missingPermissions: () => permissions.list(),
    },
    closing,
  );
  const { authority, operator, metrics } = balancer;
  const handler = operatorEndpoint(operator, { token: options.token, metrics });
  closing.use(await serve(runtime, options, { at: options.operator, handler }));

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

function serve(
  runtime: Runtime,
  options: ClusterOptions,
  served: {
    readonly at: Endpoint;
    readonly handler: HttpHandler;
  },
): Promise<HttpServer> {
  return runtime.network.serveHttp({
    ...served.at,
    handler: served.handler,
    bodyBytesMax: requestBodyBytesMax,
    tls: options.tls?.server,
  });
}

function clientOptions(options: ClusterOptions, token: string): ConstructorParameters<typeof KubeClient>[1] {
  const origin = `${options.tls === undefined ? "http" : "https"}://${formatEndpoint(options.apiServer)}`;
  const common = { origin, token, userAgent: "meridian-operator" };
  return options.tls === undefined ? common : { ...common, tls: { caPem: options.tls.caPem } };
}
