import type { Clock } from "@meridian/runtime";
import type { Peers } from "../peers/peers.ts";
import type { ZonePublisher } from "../publish/zone-publisher.ts";
import { clockIntervalsMs, clockLabel, isReachedDirectly, type PeerClocks } from "../reports/peer-clocks.ts";
import type { HostStates } from "../standing/host-states.ts";
import type { TaskScope } from "../tasks/task-scope.ts";
import type { TrafficTracker, ZoneStatus } from "./traffic-tracker.ts";

export interface ClockExchangeOptions {
  readonly clocks: PeerClocks;
  readonly fleet: Pick<TrafficTracker, "zones">;
  readonly peers: Pick<Peers, "sessions">;
  readonly hostStates: Pick<HostStates, "longestDelaySeconds">;
  readonly publisher: Pick<ZonePublisher, "setLive">;
  readonly tasks: TaskScope;
}

/** Publishes this cluster's clock and reads its peers' clocks, but only in zones where some timer may run. */
export async function exchangeClocks(
  clock: Pick<Clock, "sleep">,
  { clocks, fleet, peers, hostStates, publisher, tasks }: ClockExchangeOptions,
  signal: AbortSignal,
): Promise<void> {
  const ticksPerRead = clockIntervalsMs.read / clockIntervalsMs.publish;
  /** For how many ticks each zone has had timers. */
  const ticks = new Map<string, number>();
  for (;;) {
    for (const [zone, status] of fleet.zones) {
      if (status.peers.length === 0 || (hostStates.longestDelaySeconds === 0 && !hasTimers(status))) {
        if (ticks.delete(zone)) publisher.setLive(zone, clockLabel, []);
        continue;
      }
      const tick = ticks.get(zone) ?? 0;
      ticks.set(zone, tick + 1);
      clocks.update(zone);
      publisher.setLive(zone, clockLabel, [clocks.recordOf(zone)]);
      // The first read waits for one tick, in which the peers start to publish too.
      if (tick % ticksPerRead !== 1) continue;
      const reachable = peers.sessions(zone).filter(isReachedDirectly);
      for (const session of reachable)
        if (
          status.peers.some(({ geoTag, report }) => geoTag === session.geoTag && typeof report === "object")
        )
          tasks.start("read a peer's clock", () => clocks.read(session));
    }
    await clock.sleep(clockIntervalsMs.publish, signal);
  }
}

/**
 * A peer's drain counts even if it looks expired, because that may be due to the clocks. So does a drain without an expiry:
 * `undrain --over` gives it one, and a cluster whose clock is ahead must not end it until it has read the author's.
 */
function hasTimers({ active, peers, state }: ZoneStatus): boolean {
  const reported = peers.flatMap(({ report, isUp }) =>
    isUp && typeof report === "object" ? report.drains : [],
  );
  return state.flapping.length > 0 || active.length + reported.length > 0;
}
