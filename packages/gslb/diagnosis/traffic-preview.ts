import type { Decision } from "../src/decide/decision.ts";
import { fallbackText } from "../src/decide/strategy.ts";
import { groupBy } from "../src/text/group-by.ts";
import { counted, listed, listedAre } from "../src/text/phrases.ts";
import type { ClusterFacts, KnownClusters } from "./cluster-facts.ts";
import type { DrainPreview, HostMove, HostRow, HostStay } from "./fleet-model.ts";
import {
  answersFor,
  isDecided,
  pickedClusters,
  staleAdvice,
  staleSources,
  type Answer,
} from "./host-answers.ts";
import { answeredPicks, fleetShares, sharesOf, weightsOf, type Picks } from "../src/decide/answer-shares.ts";

/** A change to the inputs of the clusters' decisions, such as a drain. */
export interface TrafficChange {
  /** The canonical hosts that it applies to. Default: all. */
  readonly hosts: ReadonlySet<string> | undefined;
  /** The decision that would replace a published one, or `undefined` if that is unknown. */
  decide(answer: Answer): Decision | undefined;
  /** Why a host's answers would not change. */
  stay(forecasts: readonly Forecast[]): Omit<HostStay, "hosts">;
}

/** One cluster's answer, and the decision that it would make after the change. */
export interface Forecast {
  readonly answer: Answer;
  readonly after: Decision;
  /** The clusters that get a share of the answers, now and after the change. */
  readonly from: Picks;
  readonly to: Picks;
}

export interface TrafficPreview extends Omit<DrainPreview, "summary"> {
  /** By host, for every known host that the change applies to. */
  readonly forecasts: ReadonlyMap<string, readonly Forecast[]>;
}

type Outcome = Omit<HostMove, "hosts"> | Omit<HostStay, "hosts">;

/** Compares every host's answers with those after the change. The warnings name the clusters that were not fully read. */
export function trafficPreview(
  { clusters, unmatched }: KnownClusters,
  hosts: Iterable<string>,
  change: TrafficChange,
): TrafficPreview {
  const all = [...hosts].sort().map((host) => previewHost(host, change, clusters));
  const inScope = all.filter(({ outcome }) => outcome !== undefined);
  const groups = groupBy(inScope, ({ outcome }) => JSON.stringify(outcome))
    .sort((a, b) => b.length - a.length)
    .map((group) => ({ ...group[0].outcome!, hosts: group.map(({ host }) => host) }));
  const served = all.filter((each) => Object.keys(each.before).length > 0);
  const before = fleetShares(served.map((each) => each.before));
  const after = fleetShares(served.map((each) => each.after));
  const isAllStale = all.length > 0 && all.every(({ isStale }) => isStale);
  return {
    moves: groups.filter((group) => "from" in group),
    stays: groups.filter((group) => "reason" in group),
    shares: (isAllStale ? [] : clusters).map(({ name }) => ({
      cluster: name,
      before: before.get(name) ?? 0,
      after: after.get(name) ?? 0,
    })),
    warnings: [
      ...clusters.flatMap(incompleteWarning),
      ...unmatched.flatMap(({ problems }) =>
        problems.map(({ message }) => `the preview may be incomplete: ${message}`),
      ),
    ],
    forecasts: new Map(inScope.map(({ host, forecasts }) => [host, forecasts])),
  };
}

/** @param action such as "draining eu" */
export function previewSummary(
  action: string,
  { moves, stays }: Pick<DrainPreview, "moves" | "stays">,
): string {
  const count = (groups: readonly (HostMove | HostStay)[]): number =>
    groups.reduce((sum, { hosts }) => sum + hosts.length, 0);
  const total = count([...moves, ...stays]);
  const unknown = count(stays.filter(({ reason }) => reason === "Unknown"));
  if (unknown > 0 && unknown === total) return `The effect of ${action} is unknown.`;
  const subject = `${action.charAt(0).toUpperCase()}${action.slice(1)}`;
  const caveat = unknown === 0 ? "" : `; the effect on ${counted(unknown, "host")} is unknown`;
  return `${subject} would move ${count(moves).toLocaleString("en-US")} of ${counted(total, "host")}${caveat}.`;
}

function incompleteWarning(cluster: ClusterFacts): readonly string[] {
  const { name, state, stateReason = "not all of its Gslbs can be listed", isComplete } = cluster;
  const isIncomplete = state !== "unread" && (state !== "reachable" || !isComplete);
  return isIncomplete ? [`the preview may be incomplete for ${name}: ${stateReason}`] : [];
}

interface HostPreview {
  readonly host: string;
  /** Absent if the change does not apply to the host. */
  readonly outcome?: Outcome;
  /** Whether only stale clusters know the host. It then has no shares. */
  readonly isStale: boolean;
  readonly before: HostRow["shares"];
  readonly after: HostRow["shares"];
  readonly forecasts: readonly Forecast[];
}

function previewHost(host: string, change: TrafficChange, clusters: readonly ClusterFacts[]): HostPreview {
  const answers = answersFor(host, clusters);
  const stale = staleSources(answers);
  const isStale = stale.length > 0;
  const before = isStale ? {} : sharesOf(answers);
  const unchanged = { host, isStale, before, after: before, forecasts: [] };
  if (change.hosts?.has(host) === false) return unchanged;
  if (isStale)
    return {
      ...unchanged,
      outcome: { reason: "Unknown", text: `${listedAre(stale)} stale${staleAdvice(clusters)}` },
    };
  // The published record has the all-down policy's result, but not the standings that it chose from.
  if (answers.some(({ local }) => local.decision?.fallback?.clusters !== undefined))
    return {
      ...unchanged,
      outcome: { reason: "Unknown", text: "no cluster is healthy, so the all-down policy decides" },
    };
  const forecasts = answers.flatMap((answer) => forecast(answer, change));
  const answersAfter = answers.map((answer) => {
    const decision = forecasts.find((each) => each.answer === answer)?.after;
    return decision ? { picks: decision.targets, local: { policy: answer.local.policy, decision } } : answer;
  });
  return { ...unchanged, outcome: outcomeOf(forecasts, change), after: sharesOf(answersAfter), forecasts };
}

function forecast(answer: Answer, change: TrafficChange): readonly Forecast[] {
  const after = isDecided(answer.local) ? change.decide(answer) : undefined;
  if (after === undefined) return [];
  const weights = weightsOf(answer.local);
  return [
    { answer, after, from: answeredPicks(answer.picks, weights), to: answeredPicks(after.targets, weights) },
  ];
}

function outcomeOf(forecasts: readonly Forecast[], change: TrafficChange): Outcome {
  if (forecasts.length === 0) return { reason: "Unknown", text: "no current decision is published" };
  const hasOtherPicks = ({ from, to }: Forecast): boolean =>
    JSON.stringify([...from]) !== JSON.stringify([...to]);
  const stepsOf = (decision: Decision | undefined) => decision?.steps?.map(({ percent }) => percent).join();
  const moving = forecasts.filter(
    (each) => hasOtherPicks(each) || stepsOf(each.answer.local.decision) !== stepsOf(each.after),
  );
  const name = forecasts.map(({ answer }) => answer.local.decision?.fallback?.name).find(Boolean);
  if (moving.length === 0 && name !== undefined)
    return { reason: "NotInAnswer", text: fallbackText({ mode: "fallback", name }) };
  if (moving.length === 0) return change.stay(forecasts);
  const oneFamily = moving.flatMap(({ after }) => after.reasons).find(({ family }) => family !== undefined);
  const starting = moving
    .flatMap(({ after }) => after.reasons)
    .find(({ rule, picked }) => rule === "SlowStart" && picked);
  const notes = [
    ...(starting ? [`${starting.geoTag} is still in its slow start`] : []),
    ...(moving.some(hasOtherPicks) ? [] : ["in other proportions"]),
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
