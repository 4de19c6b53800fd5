import { BenchFleet, type FleetPlan } from "../gslb/bench-fleet.ts";

export type Detection = "polling" | "heartbeats";

export interface FailoverSettings {
  /** Gslbs per cluster. */
  readonly sizes: readonly number[];
  /** Outages of each kind per fleet with heartbeats. */
  readonly rounds: number;
  readonly periodSeconds: number;
  /** How long a fleet must be idle before the next outage. */
  readonly quietMs: number;
  readonly starvedSeconds: number;
  readonly simulatedHours: number;
}

export interface FleetKind extends Pick<FleetPlan, "gslbs" | "strategy"> {
  readonly detection: Detection;
}

/** Starts three clusters that share the peer key, each in its own process. */
export function startFleet(
  { detection, ...kind }: FleetKind,
  { periodSeconds, quietMs }: FailoverSettings,
): Promise<BenchFleet> {
  return BenchFleet.start({
    ...kind,
    program: "meridian-cluster",
    clusters: 3,
    standIns: 0,
    more: 0,
    periodSeconds,
    quietMs,
    environment: detection === "polling" ? { MERIDIAN_HEARTBEAT_MS: "0" } : {},
  });
}

export function sizeText(gslbs: number): string {
  return `${gslbs.toLocaleString("en-US")} Gslbs`;
}
