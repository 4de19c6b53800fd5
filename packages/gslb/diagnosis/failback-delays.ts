import { formatTime } from "@meridian/kube";
import { namedHostsMax } from "../src/decide/difference.ts";
import { groupBy } from "../src/text/group-by.ts";
import type { FleetDelay, HostDelay } from "./fleet-model.ts";
import type { Answer } from "./host-answers.ts";

/** A host's running failback delays. The waiting cluster's own decision is preferred, because its clock ends the delay. */
export function hostDelays(answers: readonly Answer[]): readonly HostDelay[] {
  const seen = answers.flatMap(({ cluster, local: { record } }) =>
    (record?.deferrals ?? [])
      .filter(({ rule }) => rule === "FailbackDelay")
      .map(({ geoTag, until }) => ({
        isOwn: geoTag === cluster.name,
        delay: {
          cluster: geoTag,
          isManual: record?.policy?.isFailbackManual === true,
          ...(until !== undefined && { until: formatTime(until) }),
        },
      })),
  );
  return groupBy(seen, ({ delay }) => delay.cluster)
    .map((group) => (group.find(({ isOwn }) => isOwn) ?? group[0]).delay)
    .sort(byCluster);
}

/** Merges the delays of many hosts by waiting cluster, with the manual ones apart. */
export function fleetDelays(
  rows: readonly { readonly host: string; readonly delays?: readonly HostDelay[] }[],
): readonly FleetDelay[] {
  const all = rows.flatMap(({ host, delays = [] }) => delays.map((delay) => ({ host, delay })));
  return groupBy(all, ({ delay }) => `${delay.cluster} ${delay.isManual}`)
    .map((group) => ({
      ...group.map(({ delay }) => delay).reduce((a, b) => ((b.until ?? "") > (a.until ?? "") ? b : a)),
      hosts: group
        .map(({ host }) => host)
        .sort()
        .slice(0, namedHostsMax),
      hostCount: group.length,
    }))
    .sort(byCluster);
}

function byCluster(a: HostDelay, b: HostDelay): number {
  return a.cluster.localeCompare(b.cluster, "en") || Number(a.isManual) - Number(b.isManual);
}
