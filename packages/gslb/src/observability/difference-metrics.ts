import { Gauge, type Registry } from "prom-client";
import type { BalancerReadings } from "./metric-sources.ts";

export function registerDifferenceMetrics(registry: Registry, readings: BalancerReadings): void {
  new Gauge({
    name: "meridian_peer_differing_hosts",
    help: "Hosts that this cluster and a peer have answered differently for more than 10 s, by cause. Absent while they agree.",
    labelNames: ["zone", "geotag", "cause"],
    registers: [registry],
    collect() {
      this.reset();
      for (const [zone, differences] of readings.differences ?? [])
        for (const { peer, cause, hostCount } of differences)
          this.inc({ zone, geotag: peer, cause }, hostCount);
    },
  });
}
