import { openMemoryStorage } from "@meridian/apiserver";
import { registerDnsMetrics, type DnsMetricsSources } from "@meridian/dns";
import { startCluster } from "@meridian/meridian";
import { Simulation } from "@meridian/runtime/sim";
import { Registry } from "prom-client";
import { blocks, code, codeList, plain, table } from "./markdown.ts";

interface Metric {
  readonly name: string;
  readonly type: string;
  readonly help: string;
  readonly labelNames: readonly string[];
}

function metricsOf(registry: Registry): readonly Metric[] {
  return registry.getMetricsAsArray() as unknown as Metric[];
}

/** Starts an operator in the simulator, which opens no sockets, and returns what it has registered. */
async function operatorMetrics(): Promise<readonly Metric[]> {
  const address = "127.0.0.1";
  const simulation = new Simulation({ seed: 1 });
  const { runtime } = simulation.node({ name: "eu", addresses: [address] });
  const registry = new Registry();
  const run = async (): Promise<readonly Metric[]> => {
    await using cluster = await startCluster(runtime, {
      storage: await openMemoryStorage(runtime, { persistent: false }),
      token: "token",
      apiServer: { address, port: 6443 },
      operator: { address, port: 8443 },
      dns: { address, port: 5353 },
      operatorEnvironment: {
        CLUSTER_GEO_TAG: "eu",
        EDGE_DNS_SERVERS: address,
        MERIDIAN_LEADER_ELECTION: "true",
      },
      registry,
    });
    await cluster.ready;
    return metricsOf(registry);
  };
  return simulation.complete(run(), { untilMs: 600_000 });
}

/** Stands in for a source of metrics with all its optional parts. Sources are only read during a scrape. */
const anySource = new Proxy({}, { get: (): unknown => anySource }) as DnsMetricsSources;

function dnsMetrics(sources: DnsMetricsSources): readonly Metric[] {
  const registry = new Registry();
  registerDnsMetrics(registry, sources);
  return metricsOf(registry);
}

function without(metrics: readonly Metric[], others: readonly Metric[]): readonly Metric[] {
  return metrics.filter(({ name }) => !others.some((other) => other.name === name));
}

function metricsTable(metrics: readonly Metric[]): string {
  return table(
    ["Metric", "Type", "Labels", "Description"],
    metrics
      .toSorted((one, other) => (one.name < other.name ? -1 : 1))
      .map(({ name, type, labelNames, help }) => [code(name), type, codeList(labelNames), plain(help)]),
  );
}

export async function metricsPage(): Promise<string> {
  const simulated = await operatorMetrics();
  // A real operator also has worker threads, which the simulator lacks.
  const { authority, server, threads } = anySource;
  const all = [...simulated, ...without(dnsMetrics({ authority, server, threads: threads! }), simulated)];
  const named = (pattern: RegExp): readonly Metric[] => all.filter(({ name }) => pattern.test(name));
  return blocks(
    "# Metrics",
    `The Prometheus metrics that the operator serves at \`/metrics\` on \`METRICS_ADDRESS\`, in addition to the standard
\`process_*\` and \`nodejs_*\` metrics. [Monitoring](../monitoring.md) covers scraping, alerts and the dashboard.`,
    "## Gslbs, peers and delegation",
    "The labels `namespace` and `name` identify a Gslb. Its series disappear when it is deleted.",
    metricsTable(named(/^meridian_(?!dns_)/)),
    "## k8gb metrics",
    `These have k8gb's names and labels, so its dashboards keep working. As in k8gb, most have a zero series with
\`name="init"\` from start-up. A Gslb is reconciled only when something changes, so the rates of the reconcile and error
counters are 0 while nothing does, even for a broken Gslb. Alert on \`meridian_gslb_false_conditions\` instead.`,
    metricsTable(named(/^k8gb_/)),
    "## DNS server",
    metricsTable(named(/^meridian_dns_/)),
    "## Controllers and API client",
    `The controller \`gslb\` computes the answers, and \`gslb-writer\` stores them afterwards. So
\`workqueue_depth{name="gslb-writer"}\` is the number of Gslbs whose DNSEndpoint and status are waiting to be written.`,
    metricsTable(named(/^(?!meridian_|k8gb_)/)),
    "## Standalone DNS server",
    "[`meridian dns`](../dns-server.md) serves the DNS server metrics above. Depending on its configuration, it adds these.",
    metricsTable(without(dnsMetrics(anySource), all)),
  );
}
