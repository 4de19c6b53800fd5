import type { HistoryCause, StoredEntry } from "../src/state/stored-history.ts";
import { counted, listed } from "../src/text/phrases.ts";
import type { HistoryEntry, HistoryMove } from "./history-model.ts";

const texts: Readonly<Record<HistoryCause, (cluster: string, hosts: string) => string>> = {
  Unreachable: (cluster) => `${cluster} became unreachable`,
  Reachable: (cluster) => `${cluster} is reachable again`,
  Unhealthy: (cluster) => `${cluster} became unhealthy`,
  Healthy: (cluster) => `${cluster} became healthy`,
  Draining: (cluster) => `A gradual drain of ${cluster} was started`,
  Undraining: (cluster) => `A gradual undrain of ${cluster} was started`,
  Drained: (cluster) => `${cluster} was drained`,
  Undrained: (cluster) => `The drain of ${cluster} ended`,
  Flapping: (cluster) => `${cluster} is avoided because it keeps failing`,
  NameServerDrained: (cluster) => `The drain of ${cluster} includes its name server`,
  NameServerUndrained: (cluster) => `The drain of the name server of ${cluster} ended`,
  FailbackRequested: () => "A failback was requested",
  Failback: (cluster) => `Traffic returned to ${cluster}`,
  PolicyChanged: () => "A policy changed",
  AddressesChanged: (cluster) => `The addresses of ${cluster} changed`,
  GslbCreated: (cluster) => `A Gslb was created or gained hosts in ${cluster}`,
  GslbDeleted: (cluster) => `A Gslb was deleted or lost hosts in ${cluster}`,
  DeletionGrace: (cluster) => `A Gslb was deleted in ${cluster}, and its grace period began`,
  GraceWithdrawn: (cluster) => `${cluster} stopped serving from its deleted Gslb`,
  GraceServing: (cluster) => `${cluster} serves from its deleted Gslb`,
  GraceEnded: (cluster) => `A deletion grace period ended in ${cluster}`,
  HostAdded: (_, hosts) => `${hosts} added`,
  HostRemoved: (_, hosts) => `${hosts} removed`,
  Started: (cluster) => `The operator of ${cluster} started`,
};

/** An entry's headline. */
export function entryText(
  { cause, cluster = "", scope, by }: Omit<StoredEntry, "moves">,
  hostCount: number,
): string {
  const hosts = `${counted(hostCount, "host")} ${hostCount === 1 ? "was" : "were"}`;
  const text = Object.hasOwn(texts, cause) ? texts[cause](cluster, hosts) : `${cause} ${cluster}`.trim();
  return `${text}${scope === undefined ? "" : ` for ${scopeText(scope)}`}${by === undefined ? "" : ` by ${by}`}`;
}

/** Gives no count, because a long scope is stored only in part. */
function scopeText(hosts: readonly string[]): string {
  return listed(hosts.length > 2 ? [...hosts.slice(0, 2), "other hosts"] : hosts);
}

/** What happened to a move's hosts, such as "eu → us". */
export function moveText({ from, to, seenBy }: HistoryMove, { cause }: Pick<HistoryEntry, "cause">): string {
  const clusters = (names: readonly string[]): string => listed(names) || "no healthy cluster";
  if (cause === "HostRemoved")
    return from.length === 0 ? "no longer served" : `was served from ${listed(from)}`;
  if (cause === "HostAdded") return to.length === 0 ? "no healthy cluster yet" : `served from ${listed(to)}`;
  const text = from.join() === to.join() ? `still ${clusters(to)}` : `${clusters(from)} → ${clusters(to)}`;
  return seenBy === undefined ? text : `${text} (DNS in ${listed(seenBy)})`;
}
