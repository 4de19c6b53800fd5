import { decisionOf } from "../src/decide/decision-record.ts";
import type { Decision } from "../src/decide/decision.ts";
import type { Drain } from "../src/decide/traffic/traffic-state.ts";
import { ignoredDrainText } from "../src/fleet/drain-events.ts";
import { canonicalName } from "../src/names/dns-name.ts";
import { isSameTag } from "../src/names/geo-tag.ts";
import { counted, durationText, listed, listedAre, truncatedList } from "../src/text/phrases.ts";
import type { ClusterFacts, KnownClusters } from "./cluster-facts.ts";
import type { DrainChange, DrainPreview, HostStay } from "./fleet-model.ts";
import type { Answer } from "./host-answers.ts";
import { previewSummary, trafficPreview, type Forecast } from "./traffic-preview.ts";

/** Runs `decide` on every cluster's published inputs, with the drains that would be in force after the change. */
export function drainPreview(
  given: DrainChange,
  facts: KnownClusters,
  hosts: Iterable<string>,
): DrainPreview {
  const { clusters } = facts;
  const canonical = ({ cluster: tag, hosts: own }: Pick<DrainChange, "cluster" | "hosts">) => ({
    cluster: clusters.find(({ name }) => isSameTag(name, tag))?.name ?? tag,
    hosts: own?.map(canonicalName),
  });
  const change = { ...given, ...canonical(given), stored: given.stored?.map(canonical) ?? [] };
  const { cluster } = change;
  const { forecasts, warnings, ...effect } = trafficPreview(facts, hosts, {
    hosts: change.hosts && new Set(change.hosts),
    decide: (answer) => decisionAfter(answer, change, clusters),
    stay: (each) => stayOf(each, change),
  });
  const isStranded = (each: readonly Forecast[]): boolean =>
    each.some((one) => leavesOnlyDrained(one, change));
  const stranded =
    change.action === "drain" ? [...forecasts].flatMap(([host, each]) => (isStranded(each) ? host : [])) : [];
  const pace = change.overMs === undefined ? "" : ` gradually over ${durationText(change.overMs)}`;
  const summary = previewSummary(`${change.action}ing ${cluster}${pace}`, effect);
  return {
    summary: restoresNameServer(change, clusters)
      ? `${summary} Its name server would return to the NS records.`
      : summary,
    ...effect,
    ...(stranded.length > 0 && { stranded }),
    warnings: [
      ...strandedWarning(stranded),
      ...(change.action === "drain" ? returnWarnings([...forecasts.values()]) : []),
      ...warningsOf(change, clusters, new Set(forecasts.keys())),
      ...warnings,
    ],
  };
}

function restoresNameServer(
  { action, cluster, hosts }: DrainChange,
  clusters: readonly ClusterFacts[],
): boolean {
  const drains = clusters.flatMap(({ published }) => published?.zones ?? []).flatMap((zone) => zone.drains);
  return (
    action === "undrain" &&
    hosts === undefined &&
    drains.some(({ geoTag, nameServer }) => geoTag === cluster && nameServer)
  );
}

/** Uses the record's own drains, because reading the cluster's state needs another permission. */
function drainedIn({ local }: Answer): readonly string[] {
  return local.record!.deferrals.flatMap(({ geoTag, rule }) => (rule === "Drained" ? [geoTag] : []));
}

/** The drains in a host's record, and the stored ones that it does not show yet. */
function drainsInForce(answer: Answer, { stored = [] }: DrainChange): readonly Drain[] {
  const host = canonicalName(answer.local.record!.host);
  const pending = stored.flatMap(({ cluster, hosts }) => ((hosts?.includes(host) ?? true) ? cluster : []));
  const recorded = answer.local.record!.deferrals.filter(({ rule }) => rule === "Drained");
  return [
    ...recorded.map(({ geoTag, share }) => ({ geoTag, share, source: "" })),
    ...pending.map((geoTag) => ({ geoTag, source: "" })),
  ];
}

/** Whether the drained cluster gets traffic now, and only drained clusters would get it afterwards. */
function leavesOnlyDrained({ answer, after }: Forecast, change: DrainChange): boolean {
  const before = decisionOf(answer.local.record!, drainsInForce(answer, change));
  const getsTraffic =
    before?.reasons.some(({ picked, geoTag }) => picked && geoTag === change.cluster) === true;
  return (
    getsTraffic &&
    after.reasons.some(({ picked, rule, share }) => picked && rule === "Drained" && share === undefined)
  );
}

function strandedWarning(hosts: readonly string[]): readonly string[] {
  if (hosts.length === 0) return [];
  return [
    `a drained cluster would keep getting the traffic of ${truncatedList(hosts, 3)}, because the others are drained, are unhealthy or lack the records`,
  ];
}

/** Names the drained clusters that would get traffic again. */
function returnWarnings(byHost: readonly (readonly Forecast[])[]): readonly string[] {
  const returnsTo = ({ answer, from, to }: Forecast): readonly string[] =>
    drainedIn(answer).filter((name) => to.has(name) && !from.has(name));
  const affected = byHost.map((each) => each.flatMap(returnsTo)).filter((names) => names.length > 0);
  if (affected.length === 0) return [];
  const names = [...new Set(affected.flat())].sort();
  return [
    `${listedAre(names)} drained but would get traffic again for ${counted(affected.length, "host")}, ` +
      "because no healthy, undrained cluster would be left",
  ];
}

/** `undefined` if the cluster's next decision is unknown, or if it would not learn of the drain. */
function decisionAfter(
  answer: Answer,
  change: DrainChange,
  clusters: readonly ClusterFacts[],
): Decision | undefined {
  const { cluster, local } = answer;
  const drains = cluster.published?.zones.find(({ zone }) => zone === local.record?.zone)?.drains;
  if (drains === undefined && change.action === "undrain") return undefined;
  if (missesDrain(cluster, change, clusters)) return undefined;
  // As in `meridian undrain`: a drain is removed only where it is stored, and --host leaves a drain of all hosts.
  const isRemoved = (drain: Drain): boolean =>
    drain.geoTag === change.cluster &&
    (change.hosts === undefined || drain.hosts !== undefined) &&
    clusters.some(({ name, isConnected }) => isConnected && name === (drain.storedIn ?? cluster.name));
  const next =
    change.action === "drain"
      ? [...drainsInForce(answer, change), { geoTag: change.cluster, source: "" }]
      : drains!.filter((drain) => !isRemoved(drain));
  return decisionOf(local.record!, next);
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

function stayOf(forecasts: readonly Forecast[], { action, cluster }: DrainChange): Omit<HostStay, "hosts"> {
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
  return warnings;
}
