import type { Logger } from "@meridian/runtime";
import type { TrafficTracker } from "./traffic-tracker.ts";

/** Logs each cluster that starts or stops flapping. */
export function logFlapping(fleet: TrafficTracker, log: Logger): void {
  const logged = new Map<string, readonly string[]>();
  fleet.on("refresh", (zones) => {
    for (const [zone, { state, peers }] of zones) {
      const before = logged.get(zone) ?? [];
      for (const geoTag of new Set([...before, ...state.flapping])) {
        const isPeer = peers.some((peer) => peer.geoTag === geoTag);
        const [subject, fields] = isPeer ? ["peer", { zone, peer: geoTag }] : ["this cluster", { zone }];
        if (!before.includes(geoTag))
          log.warn(`${subject} is flapping; using it only as a last resort`, fields);
        else if (!state.flapping.includes(geoTag)) log.info(`${subject} is no longer flapping`, fields);
      }
      logged.set(zone, state.flapping);
    }
  });
}
