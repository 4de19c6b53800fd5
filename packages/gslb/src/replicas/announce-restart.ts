import type { Authority } from "@meridian/dns";
import type { Clock, Endpoint } from "@meridian/runtime";
import type { OperatorConfig } from "../config/operator-config.ts";
import { localTargetsZone } from "../names/zone-names.ts";
import type { Peers } from "../peers/peers.ts";
import { restartTimers } from "../peers/restart-announcement.ts";
import type { ZonePublisher } from "../publish/zone-publisher.ts";
import type { TaskScope } from "../tasks/task-scope.ts";

interface Inputs {
  readonly config: Pick<OperatorConfig, "heartbeatMs" | "restartWindowSeconds">;
  readonly authority: Pick<Authority, "zone">;
  readonly zones: readonly string[];
  readonly peers: Pick<Peers, "sessions">;
  readonly publisher: Pick<ZonePublisher, "notifyPeer">;
}

/** Enough for a peer on a slow link to confirm the announcement after losing two queries. */
const announceMs = 2_000;
const siblingCheckMs = 500;

/**
 * Announces this replica's shutdown in the SOA of its views, and notifies the peers.
 *
 * @returns how long the replica must keep answering for its peers to see the announcement, in milliseconds
 */
export function announceRestart({ config, authority, zones, peers, publisher }: Inputs): number {
  const { heartbeatMs = 0, restartWindowSeconds = 0 } = config;
  if (heartbeatMs === 0 || restartWindowSeconds === 0) return 0;
  for (const zone of zones)
    authority.zone(localTargetsZone(zone))?.setSoaTimers(restartTimers(restartWindowSeconds));
  const sessions = zones.flatMap((zone) => peers.sessions(zone));
  for (const session of sessions) publisher.notifyPeer(session);
  return sessions.some(({ contact }) => contact.isUp) ? announceMs : 0;
}

interface Shutdown {
  /** How long this replica keeps answering. */
  readonly delayMs: number;
  readonly siblings: () => readonly Endpoint[];
  readonly announce: () => number;
  readonly tasks: TaskScope;
}

/**
 * Announces only once no other replica is ready, because an announcement delays the failover if the cluster is then really
 * lost. Replicas that are deleted together see each other as ready at first, so a short delay leaves no time to wait.
 *
 * @returns the result of `announce` if it was called at once, and otherwise 0
 */
export function announceWhenLast(
  clock: Pick<Clock, "sleep">,
  { delayMs, siblings, announce, tasks }: Shutdown,
): number {
  if (delayMs <= announceMs || siblings().length === 0) return announce();
  tasks.start("announce the restart", async (signal) => {
    while (siblings().length > 0) await clock.sleep(siblingCheckMs, signal);
    announce();
  });
  return 0;
}
