import { combinedState } from "../decide/health/outside-verdicts.ts";
import type { Gauge, Registry } from "prom-client";
import { isAlias } from "../decide/conditions/condition-types.ts";
import type { ChangeCause } from "../decide/cluster-change.ts";
import { gslbMetricValues, hostHealths } from "../decide/gslb-metric-values.ts";
import type { HostPlan } from "../decide/host-plan.ts";
import type { LatestPlan } from "../decide/record-decisions.ts";
import { targetStatesOf } from "../decide/target-states.ts";
import { parametersOf, strategyTable } from "../policy/strategy-table.ts";
import type { Steps } from "../tasks/steps.ts";
import type { BalancerReadings } from "./metric-sources.ts";
import type { MetricInParts } from "./streamed-metrics.ts";

type Labels = readonly (readonly [name: string, value: string])[];

/** The text of one or more samples, split before the last value. prom-client only has to join the two parts again. */
interface Line {
  readonly metricName: string;
  readonly labels: Readonly<Record<string, string>>;
  readonly value: number;
}

/** Causes that alerts use have a series from the start, so that the first occurrence shows as an increase. */
const zeroCauses: readonly ChangeCause[] = ["failover", "emptied"];

/** A scrape yields to other work after this many steps. It takes two per host and two per DNS name. */
const stepsPerBatch = 600;
const linesPerChunk = 200;

/** Every family also has the labels `namespace` and `name`. */
type Family = readonly [type: "gauge" | "counter", labels: readonly string[], help: string];

const families: Readonly<Record<string, Family>> = {
  k8gb_gslb_reconciliation_loops_total: ["counter", [], "Successful reconciles of a Gslb."],
  k8gb_gslb_errors_total: [
    "counter",
    [],
    "Reconciles of a Gslb that failed, or ended with Accepted or ResolvedRefs False.",
  ],
  k8gb_gslb_service_status_num: [
    "gauge",
    ["status"],
    "Hosts of a Gslb by their health in this cluster: Healthy, Unhealthy or NotFound.",
  ],
  k8gb_gslb_healthy_records: [
    "gauge",
    [],
    "Addresses in the answers for a Gslb's hosts, except those from an all-down policy.",
  ],
  k8gb_gslb_healthy_local_records: [
    "gauge",
    ["geotag"],
    "Addresses of this cluster in the answers for a Gslb's hosts.",
  ],
  k8gb_gslb_status_count_for_roundrobin: [
    "gauge",
    ["status"],
    "Addresses in the answers for a roundRobin Gslb, by the hosts' health in this cluster.",
  ],
  k8gb_gslb_status_count_for_geoip: [
    "gauge",
    ["status"],
    "Addresses in the answers for a geoip Gslb, by the hosts' health in this cluster.",
  ],
  k8gb_gslb_status_count_for_failover: [
    "gauge",
    ["status"],
    "Addresses in the answers for a failover Gslb, by the hosts' health in this cluster and its role, such as Healthy_primary or Unhealthy_secondary.",
  ],
  k8gb_endpoint_status_num: ["gauge", ["dns_name"], "Addresses of each DNS name in a Gslb's DNSEndpoint."],
  meridian_gslb_cluster_addresses: [
    "gauge",
    ["host", "geotag", "family", "state"],
    "Usable addresses of each cluster for a host, by state: serving, standby, excluded, drained (also weight 0), recovering (failback delay), flapping, unhealthy, unreachable or unknown (not yet queried).",
  ],
  meridian_gslb_fallback_addresses: [
    "gauge",
    ["host", "policy"],
    "Addresses that a host is answered with while no cluster is healthy, by all-down policy: last-healthy, all or fallback. Otherwise there is no series.",
  ],
  meridian_gslb_health_check_addresses: [
    "gauge",
    ["host", "state"],
    "Addresses of this cluster for a host with an active health check, by state: passing, failing, unknown (no verdict yet), notAllowed or disabled. A state without addresses has no series.",
  ],
  meridian_gslb_services_below_min_ready: [
    "gauge",
    ["host"],
    "Services of a host in this cluster that have ready endpoints, but fewer than meridian/min-ready requires. Otherwise there is no series.",
  ],
  meridian_gslb_false_conditions: [
    "gauge",
    ["condition", "reason"],
    "1 for each condition of a Gslb that is False. Other conditions have no series.",
  ],
  meridian_gslb_cluster_changes_total: [
    "counter",
    ["cause"],
    "Changes of the clusters that serve a host, by cause: failover, failback, drained, emptied (none left), revived (none before), joined, left or moved.",
  ],
};

/**
 * Registers the metrics that have series per Gslb. There may be 10,000 Gslbs, and a scrape shares its thread with the
 * DNS server. So a single iteration, which yields regularly, produces the samples of all families.
 */
export function registerPerGslbMetrics(registry: Registry, readings: BalancerReadings): void {
  let collecting: Promise<Lines> | undefined;
  // prom-client collects all families concurrently, so they can share one iteration.
  const lines = (): Promise<Lines> =>
    (collecting ??= collect(readings).finally(() => (collecting = undefined)));
  for (const [name, [type, labels, help]] of Object.entries(families)) {
    const valuesOf = (texts: readonly string[]): object => ({
      name,
      help,
      type,
      aggregator: "sum",
      values: texts.map(lineOf),
    });
    const header = `# HELP ${name} ${help}\n# TYPE ${name} ${type}`;
    const parts: MetricInParts["parts"] = async () =>
      [header, ...(await lines()).of(name)].map((text) => `${text}\n`);
    const family = {
      name,
      help,
      type,
      aggregator: "sum",
      labelNames: ["namespace", "name", ...labels],
      get: async () => valuesOf((await lines()).of(name).flatMap((chunk) => chunk.split("\n"))),
      // `registry.metrics()` calls this instead of `get`.
      getForPromString: async () => valuesOf((await lines()).of(name)),
      parts,
      reset() {},
    };
    registry.registerMetric(family as unknown as Gauge);
  }
}

/** Collects samples as chunks of text, because an object per sample would take several times the memory. */
class Lines {
  readonly #byFamily = new Map<string, { readonly chunks: string[]; readonly open: string[] }>(
    Object.keys(families).map((name) => [name, { chunks: [], open: [] }]),
  );

  of(family: string): readonly string[] {
    const { chunks, open } = this.#byFamily.get(family)!;
    return [...chunks, ...open];
  }

  add(family: string, labels: Labels, value: number): void {
    const { chunks, open } = this.#byFamily.get(family)!;
    const text = labels.map(([name, label]) => `${name}="${escaped(label)}"`).join(",");
    open.push(`${family}{${text}} ${value}`);
    if (open.length === linesPerChunk) chunks.push(open.splice(0).join("\n"));
  }
}

function lineOf(text: string): Line {
  const space = text.lastIndexOf(" ");
  return { metricName: text.slice(0, space), labels: {}, value: Number(text.slice(space + 1)) };
}

function labelsOf(namespace: string, name: string): Labels {
  return Object.entries({ namespace, name });
}

function escaped(label: string): string {
  if (!/["\\\n]/.test(label)) return label;
  return label.replaceAll("\\", "\\\\").replaceAll("\n", "\\n").replaceAll('"', '\\"');
}

async function collect(readings: BalancerReadings): Promise<Lines> {
  const lines = new Lines();
  const steps = addAll(lines, readings);
  for (let count = 1; steps.next().done !== true; count++)
    if (count % stepsPerBatch === 0) await readings.pause();
  return lines;
}

function* addAll(lines: Lines, readings: BalancerReadings): Steps {
  addZeros(lines, readings);
  // Copy first: iterating the live maps would visit a Gslb twice if it is recreated during a pause.
  const counts = [...readings.counts];
  const plans = [...readings.plans];
  for (const { namespace, name, passes, errors, changes } of counts) {
    const gslbLabels = labelsOf(namespace, name);
    lines.add("k8gb_gslb_reconciliation_loops_total", gslbLabels, passes);
    lines.add("k8gb_gslb_errors_total", gslbLabels, errors);
    for (const cause of new Set([...zeroCauses, ...changes.keys()]))
      lines.add(
        "meridian_gslb_cluster_changes_total",
        [...gslbLabels, ["cause", cause]],
        changes.get(cause) ?? 0,
      );
    yield;
  }
  for (const [key, { plan }] of plans) yield* addGslb(lines, key, { plan, geoTag: readings.geoTag });
}

/** As in k8gb, so that queries return a result before any Gslb exists. */
function addZeros(lines: Lines, { namespace, geoTag }: BalancerReadings): void {
  const init = labelsOf(namespace, "init");
  for (const family of ["reconciliation_loops_total", "errors_total", "healthy_records"])
    lines.add(`k8gb_gslb_${family}`, init, 0);
  const byStatus = [
    "service_status_num",
    ...Object.values(strategyTable).map(({ metricName }) => `status_count_for_${metricName}`),
  ];
  for (const family of byStatus)
    for (const status of hostHealths) lines.add(`k8gb_gslb_${family}`, [...init, ["status", status]], 0);
  lines.add("k8gb_gslb_healthy_local_records", [...init, ["geotag", geoTag]], 0);
  lines.add("k8gb_endpoint_status_num", [...init, ["dns_name", "init.example.com"]], 0);
}

function* addGslb(
  lines: Lines,
  key: string,
  { plan, geoTag }: Pick<LatestPlan, "plan"> & { geoTag: string },
): Steps {
  const slash = key.indexOf("/");
  const gslbLabels = labelsOf(key.slice(0, slash), key.slice(slash + 1));
  const values = yield* gslbMetricValues(plan, geoTag);
  for (const [status, count] of values.hosts)
    lines.add("k8gb_gslb_service_status_num", [...gslbLabels, ["status", status]], count);
  lines.add("k8gb_gslb_healthy_records", gslbLabels, values.healthyRecords);
  lines.add(
    "k8gb_gslb_healthy_local_records",
    [...gslbLabels, ["geotag", geoTag]],
    values.healthyLocalRecords,
  );
  for (const [status, count] of values.answered?.byStatus ?? []) {
    const family = `k8gb_gslb_status_count_for_${strategyTable[values.answered!.strategy].metricName}`;
    lines.add(family, [...gslbLabels, ["status", status]], count);
  }
  yield;
  for (const [name, count] of values.endpoints) {
    lines.add("k8gb_endpoint_status_num", [...gslbLabels, ["dns_name", name]], count);
    yield;
  }
  for (const { type, status, reason } of plan.status.conditions ?? []) {
    if (status !== "False" || isAlias({ type })) continue;
    lines.add("meridian_gslb_false_conditions", [...gslbLabels, ["condition", type], ["reason", reason]], 1);
  }
  const strategy = plan.policy.policy?.strategy;
  const weights = parametersOf(strategy).weight;
  for (const host of plan.hosts) {
    const hostLabels: Labels = [...gslbLabels, ["host", host.host]];
    addHostHealth(lines, host, hostLabels);
    const states = targetStatesOf(host, geoTag, weights);
    // A fleet without IPv6 has no series for it.
    const isDual = states.some(({ family, count }) => family === "AAAA" && count > 0);
    for (const { geoTag: tag, family, state, count } of states) {
      if (family === "AAAA" && !isDual) continue;
      lines.add(
        "meridian_gslb_cluster_addresses",
        [...hostLabels, ["geotag", tag], ["family", family], ["state", state]],
        count,
      );
    }
    yield;
  }
}

/** The series that exist only for hosts with an all-down policy, an active check or `min-ready`. */
function addHostHealth(lines: Lines, { decision, check, services }: HostPlan, labels: Labels): void {
  if (decision?.fallback !== undefined) {
    const { mode, targets } = decision.fallback;
    const count = targets.A.length + targets.AAAA.length;
    lines.add("meridian_gslb_fallback_addresses", [...labels, ["policy", mode]], count);
  }
  const states = check?.addresses.map(combinedState) ?? [];
  for (const state of new Set(states)) {
    const count = states.filter((each) => each === state).length;
    lines.add("meridian_gslb_health_check_addresses", [...labels, ["state", state]], count);
  }
  const below = services.filter(({ requiredEndpoints }) => requiredEndpoints !== undefined).length;
  if (below > 0) lines.add("meridian_gslb_services_below_min_ready", labels, below);
}
