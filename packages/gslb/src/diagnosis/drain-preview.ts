import { decisionOf } from "../decide/decision-record.ts";
import { canonicalName } from "../decide/dns-name.ts";
import { isSameTag } from "../decide/geo-tag.ts";
import type { Decision } from "../decide/strategy.ts";
import type { Drain } from "../decide/traffic/fleet-state.ts";
import { ignoredDrainText } from "../fleet/drain-events.ts";
import type { ClusterFacts, FleetFacts } from "./cluster-facts.ts";
import type { DrainChange, DrainPreview, HostMove, HostRow, HostStay } from "./fleet-model.ts";
import { groupBy } from "./group-by.ts";
import {
  answersFor,
  isDecided,
  pickedClusters,
  staleAdvice,
  staleSources,
  type Answer,
  type Picks,
} from "./host-answers.ts";
import { counted, listed, listedAre } from "./phrases.ts";
import { answeredPicks, fleetShares, sharesOf, weightsOf } from "./shares.ts";

type Outcome = Omit<HostMove, "hosts"> | Omit<HostStay, "hosts">;

/** One cluster's answer, and the decision that it would make after the change. */
interface Forecast {
  readonly answer: Answer;
  readonly after: Decision;
  /** The clusters that get a share of the answers, now and after the change. */
  readonly from: Picks;
  readonly to: Picks;
}

/** Runs `decide` on every cluster's published inputs, with the drains that would be in force after the change. */
export function drainPreview(
  given: DrainChange,
  { clusters, unmatched }: FleetFacts,
  hosts: Iterable<string>,
): DrainPreview {
  const cluster = clusters.find(({ name }) => isSameTag(name, given.cluster))?.name ?? given.cluster;
  const change = { ...given, cluster, hosts: given.hosts?.map(canonicalName) };
  const all = [...hosts].sort().map((host) => previewHost(host, change, clusters));
  const inScope = all.filter(({ outcome }) => outcome !== undefined);
  const groups = groupBy(inScope, ({ outcome }) => JSON.stringify(outcome))
    .sort((a, b) => b.length - a.length)
    .map((group) => ({ ...group[0].outcome!, hosts: group.map(({ host }) => host) }));
  const moves = groups.filter((group) => "from" in group);
  const stays = groups.filter((group) => "reason" in group);
  const served = all.filter((each) => Object.keys(each.before).length > 0);
  const before = fleetShares(served.map((each) => each.before));
  const after = fleetShares(served.map((each) => each.after));
  const isAllStale = all.length > 0 && all.every(({ isStale }) => isStale);
  return {
    summary: summaryOf(change, moves, stays),
    moves,
    stays,
    shares: (isAllStale ? [] : clusters).map(({ name }) => ({
      cluster: name,
      before: before.get(name) ?? 0,
      after: after.get(name) ?? 0,
    })),
    warnings: [
      ...returnWarnings(all.map(({ returnsTo }) => returnsTo)),
      ...warningsOf(change, clusters, new Set(inScope.map(({ host }) => host))),
      ...unmatched.flatMap(({ problems }) =>
        problems.map(({ message }) => `the preview may be incomplete: ${message}`),
      ),
    ],
  };
}

function summaryOf(
  { action, cluster }: DrainChange,
  moves: readonly HostMove[],
  stays: readonly HostStay[],
): string {
  const count = (groups: readonly (HostMove | HostStay)[]): number =>
    groups.reduce((sum, { hosts }) => sum + hosts.length, 0);
  const total = count([...moves, ...stays]);
  const unknown = count(stays.filter(({ reason }) => reason === "Unknown"));
  if (unknown > 0 && unknown === total) return `The effect of ${action}ing ${cluster} is unknown.`;
  const verb = action === "drain" ? "Draining" : "Undraining";
  const caveat = unknown === 0 ? "" : `; the effect on ${counted(unknown, "host")} is unknown`;
  return `${verb} ${cluster} would move ${count(moves).toLocaleString("en-US")} of ${counted(total, "host")}${caveat}.`;
}

interface HostPreview {
  readonly host: string;
  /** Absent if the change does not apply to the host. */
  readonly outcome?: Outcome;
  /** Whether only stale clusters know the host. It then has no shares. */
  readonly isStale: boolean;
  readonly before: HostRow["shares"];
  readonly after: HostRow["shares"];
  /** The drained clusters that would get the host's traffic again. */
  readonly returnsTo: readonly string[];
}

function previewHost(host: string, change: DrainChange, clusters: readonly ClusterFacts[]): HostPreview {
  const answers = answersFor(host, clusters);
  const stale = staleSources(answers);
  const isStale = stale.length > 0;
  const before = isStale ? {} : sharesOf(answers);
  const unchanged = { host, isStale, before, after: before, returnsTo: [] };
  if (change.hosts?.includes(host) === false) return unchanged;
  if (isStale)
    return {
      ...unchanged,
      outcome: { reason: "Unknown", text: `${listedAre(stale)} stale${staleAdvice(clusters)}` },
    };
  const forecasts = answers.flatMap((answer) => forecast(answer, change, clusters));
  const answersAfter = answers.map((answer) => {
    const picks = forecasts.find((each) => each.answer === answer)?.after.targets ?? answer.picks;
    return { ...answer, picks };
  });
  const returnsTo = forecasts.flatMap(({ answer, from, to }) =>
    change.action === "drain" ? drainedIn(answer).filter((name) => to.has(name) && !from.has(name)) : [],
  );
  return { ...unchanged, outcome: outcomeOf(forecasts, change), after: sharesOf(answersAfter), returnsTo };
}

/** Uses the record's own drains, because reading the cluster's state needs another permission. */
function drainedIn({ local }: Answer): readonly string[] {
  return local.record!.deferrals.flatMap(({ geoTag, rule }) => (rule === "Drained" ? [geoTag] : []));
}

function returnWarnings(byHost: readonly HostPreview["returnsTo"][]): readonly string[] {
  const affected = byHost.filter((names) => names.length > 0);
  if (affected.length === 0) return [];
  const names = [...new Set(affected.flat())].sort();
  return [
    `${listedAre(names)} drained but would get traffic again for ${counted(affected.length, "host")}, ` +
      "because no healthy, undrained cluster would be left",
  ];
}

/** Empty if the cluster's next decision is unknown, or if it would not learn of the drain. */
function forecast(
  answer: Answer,
  change: DrainChange,
  clusters: readonly ClusterFacts[],
): readonly Forecast[] {
  const { cluster, local } = answer;
  const drains = cluster.published?.zones.find(({ zone }) => zone === local.record?.zone)?.drains;
  if (!isDecided(local) || (drains === undefined && change.action === "undrain")) return [];
  if (missesDrain(cluster, change, clusters)) return [];
  // As in `meridian undrain`: a drain is removed only where it is stored, and --host leaves a drain of all hosts.
  const isRemoved = (drain: Drain): boolean =>
    drain.geoTag === change.cluster &&
    (change.hosts === undefined || drain.hosts !== undefined) &&
    clusters.some(({ name, isConnected }) => isConnected && name === (drain.storedIn ?? cluster.name));
  const next =
    change.action === "drain"
      ? [...drainedIn(answer), change.cluster].map((geoTag) => ({ geoTag, source: "" }))
      : drains!.filter((drain) => !isRemoved(drain));
  const after = decisionOf(local.record!, next)!;
  const weights = weightsOf(local);
  return [
    { answer, after, from: answeredPicks(answer.picks, weights), to: answeredPicks(after.targets, weights) },
  ];
}

/** A cluster without the peer key learns of a drain only from the drained cluster, if that can pass it on. */
function missesDrain(
  { published }: ClusterFacts,
  change: DrainChange,
  clusters: readonly ClusterFacts[],
): boolean {
  if (change.action !== "drain" || published?.hasPeerKey !== false) return false;
  const drained = clusters.find(({ name }) => name === change.cluster);
  const ignoresDrains = clusters.some(({ peersWithoutDrains }) =>
    peersWithoutDrains.includes(change.cluster),
  );
  return ignoresDrains || (drained?.state !== "unread" && drained?.isConnected === false);
}

function outcomeOf(forecasts: readonly Forecast[], change: DrainChange): Outcome {
  if (forecasts.length === 0) return { reason: "Unknown", text: "no current decision is published" };
  const moving = forecasts.filter(({ from, to }) => JSON.stringify([...from]) !== JSON.stringify([...to]));
  if (moving.length === 0) return stayOf(forecasts, change);
  const oneFamily = moving.flatMap(({ after }) => after.reasons).find(({ family }) => family !== undefined);
  const notes = [
    ...(oneFamily
      ? [`${oneFamily.geoTag} is used only for ${oneFamily.family} records, which the others lack`]
      : []),
    ...(moving.length < forecasts.length
      ? [`only in the answers of ${listed(moving.map(({ answer }) => answer.cluster.name))}`]
      : []),
  ];
  return {
    from: pickedClusters(moving.map(({ from }) => from)),
    to: pickedClusters(moving.map(({ to }) => to)),
    ...(notes.length > 0 && { note: notes.join("; ") }),
  };
}

function stayOf(forecasts: readonly Forecast[], { action, cluster }: DrainChange): Outcome {
  const reasons = forecasts.flatMap(({ after }) => after.reasons).filter(({ geoTag }) => geoTag === cluster);
  const isPicked = forecasts.some(({ to }) => to.has(cluster));
  if (action === "drain") {
    if (!isPicked) return { reason: "NotInAnswer", text: `${cluster} is not in the answer` };
    const family = reasons.find((reason) => reason.family !== undefined)?.family;
    if (family !== undefined)
      return {
        reason: "LastResort",
        text: `${cluster} keeps its ${family} records, because the others have none`,
      };
    return {
      reason: "LastResort",
      text: `${cluster} keeps the traffic, because no other cluster is healthy and undrained`,
    };
  }
  const wasDrained = forecasts.some(({ answer }) => drainedIn(answer).includes(cluster));
  if (!wasDrained) return { reason: "NotDrained", text: `${cluster} is not drained` };
  if (reasons.some(({ rule }) => rule === "Drained"))
    return { reason: "StillDrained", text: `another drain of ${cluster} stays in force` };
  if (isPicked)
    return { reason: "LastResort", text: `${cluster} already gets the traffic, as the last resort` };
  return { reason: "NotPreferred", text: `${cluster} is unhealthy, on standby or deferred` };
}

function warningsOf(
  change: DrainChange,
  clusters: readonly ClusterFacts[],
  knownHosts: ReadonlySet<string>,
): readonly string[] {
  const warnings: string[] = [];
  const keyless = clusters.filter((each) => each.isConnected && missesDrain(each, change, clusters));
  if (keyless.length > 0) {
    const names = listed(keyless.map(({ name }) => name));
    warnings.push(
      `${names} would not follow without the peer key, because ${change.cluster} cannot pass the drain on`,
    );
  }
  if (!clusters.some(({ name }) => name === change.cluster))
    warnings.push(`no cluster has the geo tag ${change.cluster}`);
  for (const host of change.hosts ?? [])
    if (!knownHosts.has(host)) warnings.push(`no Gslb has the host ${host}`);
  const ignoring = [...new Set(clusters.flatMap(({ peersWithoutDrains }) => peersWithoutDrains))].sort();
  if (change.action === "drain" && ignoring.length > 0)
    warnings.push(ignoredDrainText(change.cluster, ignoring));
  for (const { name, state, stateReason = "not all of its Gslbs can be listed", isComplete } of clusters)
    if (state !== "unread" && (state !== "reachable" || !isComplete))
      warnings.push(`the preview may be incomplete for ${name}: ${stateReason}`);
  return warnings;
}
