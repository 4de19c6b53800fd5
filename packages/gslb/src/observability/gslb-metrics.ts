import { Counter, Gauge, Histogram, type Registry } from "prom-client";
import { registerChallengeMetrics } from "../acme/challenge-metrics.ts";
import { registerProbeMetrics } from "../checks/probe-metrics.ts";
import { registerDifferenceMetrics } from "./difference-metrics.ts";
import { registerDrainMetrics } from "./drain-metrics.ts";
import { registerFleetMetrics } from "./fleet-metrics.ts";
import type { BalancerReadings } from "./metric-sources.ts";
import { registerPerGslbMetrics } from "./per-gslb-metrics.ts";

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
  registerPerGslbMetrics(registry, readings);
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
  registerInfobloxCounters(registry, readings);
  registerFleetMetrics(registry, readings);
  registerChallengeMetrics(registry, () => readings.challenges ?? []);
  registerDrainMetrics(registry, readings);
  registerDifferenceMetrics(registry, readings);
  registerProbeMetrics(registry, () => readings.probes);
}

/** k8gb registers these counters but never increments them. Meridian does. */
function registerInfobloxCounters(registry: Registry, readings: BalancerReadings): void {
  const rows = [
    [
      "zone_updates_total",
      "Successful reconciles of a delegation in Infoblox. The name label holds the zone.",
      "ensured",
    ],
    [
      "zone_update_errors_total",
      "Failed reconciles of a delegation in Infoblox. The name label holds the zone.",
      "failed",
    ],
    [
      "heartbeats_total",
      "Same as k8gb_infoblox_zone_updates_total; no heartbeat record is written.",
      "ensured",
    ],
    ["heartbeat_errors_total", "Same as k8gb_infoblox_zone_update_errors_total.", "failed"],
  ] as const;
  for (const [name, help, count] of rows)
    new Counter({
      name: `k8gb_infoblox_${name}`,
      help,
      labelNames: ["namespace", "name"],
      registers: [registry],
      collect() {
        this.reset();
        this.inc({ namespace: readings.namespace, name: "init" }, 0);
        for (const counts of readings.delegations)
          if (counts.provider === "Infoblox")
            this.inc({ namespace: readings.namespace, name: counts.zone }, counts[count]);
      },
    });
}
