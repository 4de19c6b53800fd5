import { formatTime } from "@meridian/kube";
import type { DnsEndpointRecord } from "../../resources/dns-endpoint.ts";
import type { PeerView } from "../peer-view.ts";
import { rankOf, type Candidate, type Deferral, type Strategy } from "../strategy.ts";

/**
 * Each cluster's record for one host, by geo tag: `down`, or the wall-clock time at which it last recovered. The time is
 * 0 if the cluster has not been seen to fail. A cluster that has never been healthy has no entry, so that a new host or
 * cluster is used at once.
 */
export type HealthHistory = ReadonlyMap<string, number | "down">;

const labelPrefix = "recovered-";
const delayLabel = "failback-delay";
const settledLabel = "failback-settled";
/** Clusters see a recovery at slightly different times. Recoveries this close count as simultaneous, so that all agree. */
const simultaneousMs = 2_000;

/** Reads the history from a host's stored records, where it survives restarts. */
export function storedHistory(records: readonly DnsEndpointRecord[]): HealthHistory {
  const history = new Map<string, number | "down">();
  for (const [label, value] of records.flatMap(({ labels }) => Object.entries(labels ?? {}))) {
    if (!label.startsWith(labelPrefix)) continue;
    history.set(label.slice(labelPrefix.length), value === "down" ? value : Date.parse(value) || 0);
  }
  return history;
}

/** The inverse of `storedHistory`. */
export function historyLabels(history: HealthHistory): Readonly<Record<string, string>> {
  const text = (entry: number | "down"): string =>
    entry === "down" ? entry : entry === 0 ? "never-failed" : formatTime(entry);
  return Object.fromEntries([...history].map(([geoTag, entry]) => [`${labelPrefix}${geoTag}`, text(entry)]));
}

/** The delay in force for a host. */
export interface FailbackWindow {
  readonly delaySeconds: number;
  /** Recoveries up to this wall-clock time have completed their delay, so that a new or longer one does not undo a failback. */
  readonly settledAt: number;
}

/** Compares the delay with the one in the host's stored records. */
export function failbackWindow(
  delaySeconds: number,
  stored: readonly DnsEndpointRecord[],
  now: number,
): FailbackWindow {
  const labels = stored.at(-1)?.labels;
  const storedSeconds = Number(labels?.[delayLabel]) || 0;
  const storedAt = Date.parse(labels?.[settledLabel] ?? "");
  // A time in the future means that the clock was set back.
  const settledAt = storedAt <= now ? storedAt : 0;
  if (storedSeconds === delaySeconds) return { delaySeconds, settledAt };
  return { delaySeconds, settledAt: Math.max(settledAt, (Math.floor(now / 1000) - storedSeconds) * 1000) };
}

export function windowLabels({ delaySeconds, settledAt }: FailbackWindow): Readonly<Record<string, string>> {
  return { [delayLabel]: String(delaySeconds), [settledLabel]: formatTime(settledAt) };
}

/** The history of a host that was served before it got a delay: each cluster that has the host has been healthy. */
export function assumedHistory(self: string, views: readonly PeerView[]): HealthHistory {
  const peers = views.flatMap(({ geoTag, carried }) => (carried === false ? [] : [geoTag]));
  return new Map([self, ...peers].map((geoTag) => [geoTag, 0]));
}

/** Updates the history with the clusters' current health. */
export function nextHistory(
  before: HealthHistory,
  candidates: readonly Candidate[],
  now: number,
): HealthHistory {
  // Labels have a resolution of one second. Rounding up never shortens the delay.
  const thisSecond = Math.ceil(now / 1000) * 1000;
  const history = new Map<string, number | "down">();
  for (const { geoTag, serves, rule } of candidates) {
    const entry = before.get(geoTag);
    // A time in the future means that the clock was set back.
    if (serves) history.set(geoTag, entry === "down" ? thisSecond : Math.min(entry ?? 0, thisSecond));
    else if (entry !== undefined) history.set(geoTag, rule === "PeerUnknown" ? entry : "down");
  }
  return history;
}

export interface FailbackFacts extends FailbackWindow {
  readonly strategy: Strategy;
  readonly history: HealthHistory;
  readonly self: string;
  /** See `FleetState.ownOutageEnd`. */
  readonly ownOutageEnd: number | undefined;
  readonly now: number;
}

/** Defers each cluster that recovered within the delay, if a less preferred one has been healthy for longer. */
export function failbackDeferrals(
  candidates: readonly Candidate[],
  facts: FailbackFacts,
): readonly Deferral[] {
  const { strategy, delaySeconds, settledAt, history, self, ownOutageEnd = 0, now } = facts;
  const healthy = candidates
    .filter(({ serves }) => serves)
    .map(({ geoTag }) => {
      const seen = Number(history.get(geoTag));
      const since = geoTag === self ? Math.max(seen, Math.min(ownOutageEnd, now)) : seen;
      return { geoTag, since, rank: rankOf(strategy, geoTag) };
    });
  return healthy.flatMap(({ geoTag, since, rank }): Deferral[] => {
    const until = since + delaySeconds * 1000;
    const hasSteadierBackup = healthy.some(
      (other) => other.rank > rank && other.since < since - simultaneousMs,
    );
    if (until <= now || since <= settledAt || !hasSteadierBackup) return [];
    const text = `must stay healthy for the failback delay of ${delaySeconds} s`;
    return [{ geoTag, rule: "FailbackDelay", text, until }];
  });
}
