import { decisionOf } from "../decide/decision-record.ts";
import { canonicalName } from "../decide/dns-name.ts";
import { isSameTag } from "../decide/geo-tag.ts";
import type { Decision } from "../decide/strategy.ts";
import type { Drain } from "../decide/traffic/fleet-state.ts";
import { ignoredDrainText } from "../fleet/drain-events.ts";
import type { ClusterFacts, FleetFacts } from "./cluster-facts.ts";
import type { DrainChange, DrainPreview, HostMove, HostStay } from "./fleet-model.ts";
import { groupBy } from "./group-by.ts";
import { answersFor, isDecided, pickedClusters, type Answer } from "./host-answers.ts";
import { counted, listed } from "./phrases.ts";
import { fleetShares, sharesOf } from "./shares.ts";

type Outcome = Omit<HostMove, "hosts"> | Omit<HostStay, "hosts">;

/** One cluster's answer, and the decision that it would make after the change. */
interface Forecast {
  readonly answer: Answer;
  readonly after: Decision;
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
  const moved = moves.reduce((sum, move) => sum + move.hosts.length, 0);
  const served = all.filter((each) => Object.keys(each.before).length > 0);
  const before = fleetShares(served.map((each) => each.before));
  const after = fleetShares(served.map((each) => each.after));
  const verb = change.action === "drain" ? "Draining" : "Undraining";
  return {
    summary: `${verb} ${cluster} would move ${moved.toLocaleString("en-US")} of ${counted(inScope.length, "host")}.`,
    moves,
    stays: groups.filter((group) => "reason" in group),
    shares: clusters.map(({ name }) => ({
      cluster: name,
      before: before.get(name) ?? 0,
      after: after.get(name) ?? 0,
    })),
    warnings: [
      ...warningsOf(change, clusters, new Set(inScope.map(({ host }) => host))),
      ...unmatched.flatMap(({ problems }) =>
        problems.map(({ message }) => `the preview may be incomplete: ${message}`),
      ),
    ],
  };
}

/** One host's shares before and after the change. It has an outcome only if the change applies to it. */
function previewHost(host: string, change: DrainChange, clusters: readonly ClusterFacts[]) {
  const answers = answersFor(host, clusters);
  const before = sharesOf(answers);
  if (change.hosts?.includes(host) === false) return { host, outcome: undefined, before, after: before };
  const forecasts = answers.flatMap((answer) => forecast(answer, change, clusters));
  const answersAfter = answers.map((answer) => {
    const picks = forecasts.find((each) => each.answer === answer)?.after.targets ?? answer.picks;
    return { ...answer, picks };
  });
  return { host, outcome: outcomeOf(forecasts, change), before, after: sharesOf(answersAfter) };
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
  // The record's own drains are used, because reading the cluster's state needs another permission.
  const drainedNow = local.record!.deferrals.flatMap(({ geoTag, rule }) =>
    rule === "Drained" ? [geoTag] : [],
  );
  const next =
    change.action === "drain"
      ? [...drainedNow, change.cluster].map((geoTag) => ({ geoTag, source: "" }))
      : drains!.filter((drain) => !isRemoved(drain));
  return [{ answer, after: decisionOf(local.record!, next)! }];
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
  const moving = forecasts.filter(
    ({ answer, after }) => JSON.stringify([...answer.picks]) !== JSON.stringify([...after.targets]),
  );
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
    from: pickedClusters(moving.map(({ answer }) => answer.picks)),
    to: pickedClusters(moving.map(({ after }) => after.targets)),
    ...(notes.length > 0 && { note: notes.join("; ") }),
  };
}

function stayOf(forecasts: readonly Forecast[], { action, cluster }: DrainChange): Outcome {
  const reasons = forecasts.flatMap(({ after }) => after.reasons).filter(({ geoTag }) => geoTag === cluster);
  const isPicked = forecasts.some(({ after }) => after.targets.has(cluster));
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
  const wasDrained = forecasts.some(({ answer }) =>
    answer.local.record!.deferrals.some(({ geoTag, rule }) => geoTag === cluster && rule === "Drained"),
  );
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
