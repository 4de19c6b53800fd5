import { decisionOf } from "../src/decide/decision-record.ts";
import type { Deferral } from "../src/decide/decision.ts";
import { canonicalName } from "../src/names/dns-name.ts";
import { counted, listed, listedAre } from "../src/text/phrases.ts";
import type { ClusterFacts, KnownClusters } from "./cluster-facts.ts";
import { fleetDelays, hostDelays } from "./failback-delays.ts";
import { failbackRoute, failbackStores, ignoresFailbacks } from "./failback-route.ts";
import type { FailbackPreview, HostStay } from "./fleet-model.ts";
import { answersFor, isDecided, staleSources, type Answer } from "./host-answers.ts";
import { previewSummary, trafficPreview, type Forecast } from "./traffic-preview.ts";

/**
 * Runs `decide` on every cluster's published inputs, without the failback delays that a request would end.
 *
 * @param given the requested hosts. Default: all.
 */
export function failbackPreview(
  given: readonly string[] | undefined,
  facts: KnownClusters,
  allHosts: Iterable<string>,
): FailbackPreview {
  const { clusters } = facts;
  const known = [...allHosts];
  const named = given && [...new Set(given.map(canonicalName))];
  // Without permission to list Gslbs, a host that was not found may well exist.
  const isBlind = !clusters.some(({ state, isComplete }) => state === "reachable" && isComplete);
  const rows = (named ?? known).map((host) => {
    const answers = answersFor(host, clusters);
    const isUncertain = answers.length === 0 ? isBlind : mayHideDelay(answers);
    return {
      host,
      isUncertain,
      isMissing: answers.length === 0 && !isBlind,
      delays: isUncertain ? [] : hostDelays(answers),
    };
  });
  const delays = fleetDelays(rows);
  const hosts = rows.filter((row) => row.isUncertain || row.delays.length > 0).map(({ host }) => host);
  const isUncertain = rows.some((row) => row.isUncertain) || (named === undefined && isBlind);
  const routes = new Map(delays.map(({ cluster }) => [cluster, failbackRoute(cluster, clusters)]));
  const ends = ({ rule, geoTag }: Deferral): boolean =>
    rule === "FailbackDelay" && routes.get(geoTag)?.storeIn !== undefined;
  const {
    forecasts: _forecasts,
    warnings,
    ...effect
  } = trafficPreview(facts, known, {
    hosts: new Set(hosts),
    decide({ cluster, local: { record, decision } }) {
      if (ignoresFailbacks(cluster.name, clusters)) return decision;
      return decisionOf({ ...record!, deferrals: record!.deferrals.filter((each) => !ends(each)) });
    },
    stay: stayOf,
  });
  const isNeeded = isUncertain || delays.length > 0;
  const storeIn = isUncertain
    ? failbackStores(clusters).map(({ name }) => name)
    : [...routes.values()].flatMap((route) => route.storeIn ?? []);
  const idle = rows
    .filter((row) => !row.isMissing && !row.isUncertain && row.delays.length === 0)
    .map(({ host }) => host);
  const unknownHosts = rows.filter(({ isMissing }) => isMissing).map(({ host }) => host);
  const idleText = `no failback delay is running for ${named === undefined ? counted(idle.length, "known host") : listed(idle)}`;
  return {
    summary: !isNeeded
      ? `There is nothing to fail back: ${idleText}.`
      : effect.moves.length + effect.stays.length === 0
        ? "The effect of failing back is unknown."
        : previewSummary("failing back", effect),
    ...effect,
    shares: delays.length === 0 ? [] : effect.shares,
    delays,
    unknownHosts,
    ...(isNeeded && { request: { ...(named && { hosts }), storeIn: [...new Set(storeIn)] } }),
    warnings: [
      ...unknownHosts.map((host) => `no Gslb has the host ${host}`),
      ...(isNeeded && named !== undefined && idle.length > 0 ? [idleText] : []),
      ...[...routes.values()].flatMap(({ warning }) => warning ?? []),
      ...(isNeeded ? ignoredWarnings(clusters) : []),
      ...warnings,
    ],
  };
}

/** Whether a delay may be running although no current decision shows it, as on both sides of a cut. */
function mayHideDelay(answers: readonly Answer[]): boolean {
  const isCurrent = staleSources(answers).length === 0;
  const isShown = answers.some(({ local }) => isDecided(local));
  if (isCurrent && isShown && (hostDelays(answers).length > 0 || !answers.some(lacksPeer))) return false;
  return answers.some(
    ({ local: { policy } }) => policy === undefined || policy.failbackDelaySeconds !== undefined,
  );
}

/** A decision record omits the first seconds of an outage, which the cluster's state may already show. */
function lacksPeer({ cluster, local }: Answer): boolean {
  const links = cluster.published?.zones.flatMap(({ peers }) => peers) ?? [];
  return (
    links.some(({ reachability }) => reachability === "unreachable") ||
    (local.record?.views ?? []).some(({ state }) => state === "unreachable" || state === "expired")
  );
}

function stayOf(forecasts: readonly Forecast[]): Omit<HostStay, "hosts"> {
  const waiting = hostDelays(forecasts.map(({ answer }) => answer)).map(({ cluster }) => cluster);
  const reasons = forecasts
    .flatMap(({ after }) => after.reasons)
    .filter(({ geoTag }) => waiting.includes(geoTag));
  const find = (rule: string): string | undefined =>
    reasons.find((each) => each.rule === rule && !each.picked)?.geoTag;
  const [delayed, drained, flapping] = ["FailbackDelay", "Drained", "Flapping"].map(find);
  if (delayed !== undefined) return { reason: "NotPreferred", text: `the delay of ${delayed} does not end` };
  if (drained !== undefined) return { reason: "StillDrained", text: `${drained} is drained` };
  if (flapping !== undefined) return { reason: "NotPreferred", text: `${flapping} is flapping` };
  const picked = reasons.find((each) => each.picked)?.geoTag;
  return picked === undefined
    ? { reason: "NotPreferred", text: `${listedAre(waiting)} not the preferred cluster` }
    : { reason: "LastResort", text: `${picked} already gets the traffic` };
}

function ignoredWarnings(clusters: readonly ClusterFacts[]): readonly string[] {
  const names = clusters.map(({ name }) => name).filter((name) => ignoresFailbacks(name, clusters));
  if (names.length === 0) return [];
  return [
    `the DNS servers of ${listed(names)} ignore the request, because an older Meridian version keeps its own delay and k8gb has none; upgrade them, or remove the delay from their Gslbs`,
  ];
}
