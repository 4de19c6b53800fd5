import { formatTime } from "@meridian/kube";
import type { DnsEndpointRecord } from "../../resources/dns-endpoint.ts";
import { simultaneousMs } from "./failback.ts";
import type { Member } from "./members.ts";
import { isWaiting, type Standing } from "./standing.ts";

// Meridian 0.2.0 keeps the failback delay in the labels of a host's records. They are read after an upgrade, or if the
// stored standing is lost, and are still written for a rollback.

const recoveredPrefix = "recovered-";
const delayLabel = "failback-delay";
/** Only 0.2.0 writes this one. Recoveries up to its time have completed their delay. */
const settledLabel = "failback-settled";

export interface FailbackLabels {
  /** Whether 0.2.0 wrote them, so that they are newer than any stored standing. */
  readonly isLegacy: boolean;
  readonly settledAt: number;
  /** By geo tag: `down`, or the time of the last recovery, which is 0 if there was none. */
  readonly recovered: ReadonlyMap<string, number | "down">;
}

/** `undefined` if the records were planned without a failback delay. */
export function readFailbackLabels(records: readonly DnsEndpointRecord[]): FailbackLabels | undefined {
  const labels = records.at(-1)?.labels;
  if (labels?.[delayLabel] === undefined) return undefined;
  const recovered = new Map<string, number | "down">();
  for (const [label, value] of Object.entries(labels))
    if (label.startsWith(recoveredPrefix))
      recovered.set(label.slice(recoveredPrefix.length), value === "down" ? value : Date.parse(value) || 0);
  const settled = labels[settledLabel];
  return { isLegacy: settled !== undefined, settledAt: Date.parse(settled ?? "") || 0, recovered };
}

export function failbackLabels(members: readonly Member[], delaySeconds: number): Record<string, string> {
  const labels: Record<string, string> = {};
  for (const { geoTag, standing } of members) {
    if (standing.phase === undefined) continue;
    const waiting = standing.since === undefined ? "down" : formatTime(standing.since);
    labels[`${recoveredPrefix}${geoTag}`] = isWaiting(standing) ? waiting : "never-failed";
  }
  return { ...labels, [delayLabel]: String(delaySeconds) };
}

/** A cluster's standing according to the labels. It is empty if the cluster has never been healthy. */
export function labelledStanding(
  { geoTag, rank }: Member,
  members: readonly Member[],
  { isLegacy, settledAt, recovered }: FailbackLabels,
): Standing {
  const since = recovered.get(geoTag);
  if (since === undefined) return {};
  if (since === "down") return { phase: "failed" };
  const hasSteadierBackup = members.some((other) => {
    const otherSince = recovered.get(other.geoTag);
    return other.rank > rank && typeof otherSince === "number" && otherSince < since - simultaneousMs;
  });
  return since > settledAt && (hasSteadierBackup || !isLegacy)
    ? { phase: "waiting", since }
    : { phase: "steady" };
}
