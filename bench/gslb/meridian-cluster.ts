import { createApiServer, openMemoryStorage, type Storage } from "@meridian/apiserver";
import { KubeClient } from "@meridian/controller";
import { httpTo } from "@meridian/controller/testing";
import { customResourceDefinitions, dnsKeysLabel } from "@meridian/gslb";
import { customResourceDefinitionType, endpointSliceType, namespaceType, secretType } from "@meridian/kube";
import { startCluster, type Cluster } from "@meridian/meridian";
import { forEachParallel, silentLogger } from "@meridian/runtime";
import { nodeRuntime } from "@meridian/runtime/node";
import { Registry } from "prom-client";
import {
  gslb,
  ingress,
  namespaceName,
  service,
  slice,
  types,
} from "../../test/simulation/fleet/application.ts";
import { machineMs, serveCommands, type ClusterCommands, type ClusterConfig } from "./cluster-protocol.ts";
import {
  appName,
  benchParentZone,
  benchToken as token,
  benchZone,
  fleetKeyText,
  hostName,
  endpointsOf,
  targetOf,
} from "./fleet-addresses.ts";

const writeConcurrency = 16;
const runtime = nodeRuntime({ dataFolder: "/nonexistent", log: silentLogger });

/** The namespace of the Secret with the peer key. */
const operatorNamespace = "k8gb";

/** One Meridian cluster in this process: an API server with in-memory storage, the operator and the DNS server. */
class MeridianCluster implements ClusterCommands {
  #setting!: ClusterConfig;
  #storage!: Storage;
  #cluster: Cluster | undefined;
  #registry = new Registry();
  /** A client that acts as the cluster's user. Its requests are not counted. */
  #user: KubeClient | undefined;

  async prepare(setting: ClusterConfig): Promise<void> {
    this.#setting = setting;
    this.#storage = await openMemoryStorage(runtime, { persistent: false });
    const tokens = [{ token, username: "bench", groups: ["system:masters"] }];
    await using server = createApiServer(runtime, { storage: this.#storage, tokens });
    await server.ready;
    const network = { ...runtime.network, httpClient: () => httpTo(server.handler) };
    await using client = new KubeClient(
      { clock: runtime.clock, network },
      { origin: "http://server", token },
    );
    for (const definition of customResourceDefinitions)
      if (!definition.metadata.name!.endsWith(".absa.oss"))
        await client.create(customResourceDefinitionType, definition);
    for (const name of [namespaceName, operatorNamespace])
      await client.create(namespaceType, { apiVersion: "v1", kind: "Namespace", metadata: { name } });
    await client.create(secretType, {
      apiVersion: "v1",
      kind: "Secret",
      metadata: { namespace: operatorNamespace, name: "peers", labels: { [dnsKeysLabel]: "tsig" } },
      stringData: { "peers.key": fleetKeyText },
    });
    await forEachParallel(Array(setting.applications).keys(), writeConcurrency, async (index) => {
      const name = appName(index);
      await client.create(types.service, service(name));
      await client.create(types.slice, slice(name, true));
      await client.create(types.ingress, ingress(name, hostName(index)));
      if (index < setting.gslbs) await this.#createGslb(client, index);
    });
  }

  async start(): Promise<number> {
    const { tag, tags, network, periodSeconds, environment } = this.#setting;
    const endpoints = endpointsOf(network, tag);
    this.#registry = new Registry();
    const peers = tags.filter((other) => other !== tag);
    const endpointOf = (other: string): string => {
      const { address, port } = endpointsOf(network, other).dns;
      return `${other}=${address}:${port}`;
    };
    this.#cluster = await startCluster(runtime, {
      storage: this.#storage,
      token,
      registry: this.#registry,
      apiServer: endpoints.apiServer,
      operator: endpoints.operator,
      dns: endpoints.dns,
      operatorEnvironment: {
        CLUSTER_GEO_TAG: tag,
        EXT_GSLB_CLUSTERS_GEO_TAGS: tags.join(","),
        DNS_ZONES: `${benchParentZone}:${benchZone}:30`,
        CLUSTER_EXPOSED_IPS: targetOf(tag),
        MERIDIAN_DNS_ADDRESSES: endpoints.dns.address,
        MERIDIAN_PEERS: peers.map(endpointOf).join(","),
        RECONCILE_REQUEUE_SECONDS: String(periodSeconds),
        ...environment,
      },
    });
    const startedMs = machineMs();
    const { address, port } = endpoints.apiServer;
    this.#user = new KubeClient(runtime, { origin: `http://${address}:${port}`, token });
    await this.#cluster.ready;
    return machineMs() - startedMs;
  }

  async restart(): Promise<number> {
    await this.#user?.[Symbol.asyncDispose]();
    await this.#cluster?.[Symbol.asyncDispose]();
    return this.start();
  }

  async setReady(index: number, ready: boolean): Promise<number> {
    const endpoints = [{ addresses: ["10.244.0.1"], conditions: { ready } }];
    const ref = { namespace: namespaceName, name: appName(index) };
    await this.#user!.patch(endpointSliceType, ref, { type: "merge", body: { endpoints } });
    return machineMs();
  }

  async apply(from: number, to: number): Promise<{ readonly startedMs: number; readonly endedMs: number }> {
    const startedMs = machineMs();
    await forEachParallel(Array(to - from).keys(), writeConcurrency, (at) =>
      this.#createGslb(this.#user!, from + at),
    );
    return { startedMs, endedMs: machineMs() };
  }

  async counts(): ReturnType<ClusterCommands["counts"]> {
    const { user, system } = process.cpuUsage();
    const methods = await this.#total("rest_client_requests_total");
    const writes = await this.#total(
      "rest_client_requests_total",
      ({ method }) => method !== "GET" && method !== "HEAD",
    );
    return {
      cpuMs: (user + system) / 1000,
      residentMiB: process.memoryUsage.rss() / 2 ** 20,
      dnsMessages: await this.#total("meridian_dns_queries_total"),
      tcpConnections: await this.#total("meridian_dns_tcp_connections_total"),
      apiRequests: methods,
      apiWrites: writes,
      reconciles: await this.#total(
        "controller_runtime_reconcile_total",
        ({ controller }) => controller === "gslb",
      ),
    };
  }

  failovers(): Promise<number> {
    return this.#total("meridian_gslb_cluster_changes_total", (_labels, series) =>
      series.includes('cause="failover"'),
    );
  }

  async #total(
    name: string,
    matches: (labels: Readonly<Record<string, unknown>>, series: string) => boolean = () => true,
  ): Promise<number> {
    const { values = [] } = (await this.#registry.getSingleMetric(name)?.get()) ?? {};
    // Per-Gslb metrics have their labels in the name of the series.
    const samples: readonly { labels: Record<string, unknown>; value: number; metricName?: string }[] =
      values;
    return samples.reduce(
      (sum, { labels, value, metricName = name }) => (matches(labels, metricName) ? sum + value : sum),
      0,
    );
  }

  async #createGslb(client: KubeClient, index: number): Promise<void> {
    const { strategy: type = "failover", tags } = this.#setting;
    const strategy = { type, ...(type === "failover" && { primaryGeoTag: tags[0]! }), dnsTtlSeconds: 5 };
    await client.create(types.gslb, gslb(appName(index), strategy));
  }
}

serveCommands(new MeridianCluster());
