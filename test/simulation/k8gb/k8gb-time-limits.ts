import type { FleetSettings } from "../fleet/fleet-settings.ts";
import type { TimeLimits } from "../observation/observed-fleet.ts";
import { k8gbServers } from "./k8gb-query.ts";

const secondsPerServer = 2;

/**
 * The time limits for k8gb. One worker queries every peer for every host sequentially, and an unreachable peer costs 2
 * s per port. A change can just miss one round of reconciles and wait for the next. A new Ingress address also waits
 * for the requeue interval.
 */
export function k8gbTimeLimits(settings: FleetSettings, hosts: number): TimeLimits {
  const ports = k8gbServers("", [settings.edgePort]).length;
  const passMs = 1000 * secondsPerServer * ports * hosts * (settings.tags.length - 1);
  const localMs = settings.periodMs + 2 * passMs + 1_000;
  return { localMs, seenMs: localMs };
}
