import { Gauge, Histogram, type Registry } from "prom-client";
import { fleetMetrics } from "./fleet-metrics.ts";
import type { BalancerReadings } from "./metric-sources.ts";
import { perObjectMetrics } from "./per-object-metrics.ts";
import { registerStreamedMetrics } from "./streamed-metrics.ts";
import { registerScraped, type ScrapedMetric, type ScrapedMetrics } from "./scraped-metric.ts";

/** Build information for `k8gb_runtime_info`. */
export interface ProgramVersion {
  readonly version: string;
  /** The commit hash. The metric shows its first seven characters. */
  readonly commit: string;
  /** The runtime version, such as `v20.20.0`. */
  readonly runtime: string;
  readonly arch: string;
  readonly os: string;
}

const wapiBuckets = [0.2, 0.8, 3.2, 12.8, 51.2];
const convergenceBuckets = [0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1, 2.5, 5, 10, 30, 60];

/** k8gb registers these counters but never increments them. Meridian does. */
const infobloxCounters: ScrapedMetrics = {
  k8gb_infoblox_zone_updates_total: infobloxCounter(
    "Successful reconciles of a delegation in Infoblox. The name label holds the zone.",
    "ensured",
  ),
  k8gb_infoblox_zone_update_errors_total: infobloxCounter(
    "Failed reconciles of a delegation in Infoblox. The name label holds the zone.",
    "failed",
  ),
  k8gb_infoblox_heartbeats_total: infobloxCounter(
    "Same as k8gb_infoblox_zone_updates_total; no heartbeat record is written.",
    "ensured",
  ),
  k8gb_infoblox_heartbeat_errors_total: infobloxCounter(
    "Same as k8gb_infoblox_zone_update_errors_total.",
    "failed",
  ),
};

/**
 * Registers the operator's metrics: k8gb's, with the same names, labels and meaning, and additional ones named
 * `meridian_*`. Values are read at scrape time, so a deleted Gslb has no series.
 *
 * As in k8gb, most metrics have a zero-valued series with `name="init"` from startup, so that queries return a result.
 */
export function registerGslbMetrics(
  registry: Registry,
  readings: BalancerReadings,
  program: ProgramVersion,
): void {
  const registers = [registry];
  registerStreamedMetrics(registry, readings, perObjectMetrics);
  new Gauge({
    name: "k8gb_runtime_info",
    help: "Build information; always 1. The go_version label holds the Node.js version.",
    labelNames: ["namespace", "k8gb_version", "go_version", "arch", "os", "git_sha"],
    registers,
  }).set(
    {
      namespace: readings.namespace,
      k8gb_version: program.version,
      go_version: program.runtime,
      arch: program.arch,
      os: program.os,
      git_sha: program.commit.slice(0, 7),
    },
    1,
  );
  const calls = new Histogram({
    name: "k8gb_infoblox_request_duration",
    help: "Duration of Infoblox WAPI requests, in seconds.",
    labelNames: ["request", "success"],
    buckets: wapiBuckets,
    registers,
  });
  readings.onWapiCall(({ request, success, seconds }) =>
    calls.observe({ request, success: String(success) }, seconds),
  );
  registerScraped(registry, readings, infobloxCounters);
  const convergence = new Histogram({
    name: "meridian_gslb_convergence_seconds",
    help: "Time from observing a change to serving the new answer, by cause: endpoints (in this cluster) or peer.",
    labelNames: ["cause"],
    buckets: convergenceBuckets,
    registers,
  });
  for (const cause of ["endpoints", "peer"]) convergence.zero({ cause });
  readings.onConverged((cause, seconds) => convergence.observe({ cause }, seconds));
  registerScraped(registry, readings, fleetMetrics);
}

function infobloxCounter(help: string, count: "ensured" | "failed"): ScrapedMetric {
  return {
    help,
    labelNames: ["namespace", "name"],
    collect({ namespace, delegations }, add) {
      add({ namespace, name: "init" }, 0);
      for (const counts of delegations)
        if (counts.provider === "Infoblox") add({ namespace, name: counts.zone }, counts[count]);
    },
  };
}
