import { formatTime } from "@meridian/kube";
import { omitUndefined } from "../src/resources/omit-undefined.ts";
import type { PeerLinkState } from "../src/state/cluster-state.ts";
import { removalAlertMs } from "../src/state/stored-history.ts";
import { groupBy } from "../src/text/group-by.ts";
import { counted, listed, listedAre } from "../src/text/phrases.ts";
import { freshest, type ClusterFacts, type KnownClusters } from "./cluster-facts.ts";
import { fleetDelays } from "./failback-delays.ts";
import { flappingClusters } from "./flapping.ts";
import { recentlyRemoved } from "./fleet-history.ts";
import type { Cluster, Fleet, FleetDrain, HostRow, Link } from "./fleet-model.ts";
import { knownServers, serversByZone } from "./known-servers.ts";
import { asOneOutage, withStartTime } from "./problem-details.ts";
import { fleetProblems } from "./problems.ts";
import { fleetShares } from "../src/decide/answer-shares.ts";

/** From worst to best. A link is as bad as in its worst zone. */
const linkStates: readonly Link["state"][] = ["down", "relayed", "flapping", "unknown", "up"];

/** Builds the fleet's overview from its clusters and host rows. @param now wall-clock milliseconds */
export function fleetSummary(
  { clusters: facts, unmatched }: KnownClusters,
  rows: readonly HostRow[],
  now: number,
): Fleet {
  const drains = fleetDrains(facts, now);
  const shares = fleetShares(
    rows.filter((row) => row.state !== "down" || Object.keys(row.shares).length > 0).map((row) => row.shares),
  );
  const flapping = flappingClusters(facts, rows);
  const servers = facts.flatMap(knownServers);
  const clusters = facts.map((cluster): Cluster => {
    const { name, contexts, presumedContext, state, stateReason, detail, namespace, published } = cluster;
    const own = drains.filter((drain) => drain.cluster === name);
    const drained = drainedHosts(own);
    const widest = own.filter(({ hosts }) => drained === "some" || hosts === undefined);
    const moving = widest.every(({ move }) => move) ? widest[0]?.move?.direction : undefined;
    return {
      name,
      contexts,
      state,
      detail,
      ...omitUndefined({
        presumedContext,
        duplicateOf: cluster.duplicateOf,
        stateReason,
        namespace,
        version: published?.version,
        overBudgetGslbs: published?.overBudgetGslbs,
        drained,
        moving,
        flapping: flapping.includes(name) || undefined,
      } as const),
      zones: serversByZone(servers.filter(({ geoTag }) => geoTag === name)),
      share: shares.get(name) ?? 0,
      hosts: hostCounts(name, rows),
    };
  });
  const hosts = { total: rows.length, down: 0, split: 0, degraded: 0, diverted: 0, ok: 0 };
  for (const { state } of rows) hosts[state] += 1;
  const delays = fleetDelays(rows);
  const removed = recentlyRemoved(facts, () => rows.flatMap(({ host, stale }) => (stale ? [] : host)), now);
  const links = facts.flatMap(linksOf);
  const all = [...facts, ...unmatched];
  const problems = fleetProblems(all, rows, {
    flapping,
    removed: removed.filter(({ at }) => Date.parse(at) > now - removalAlertMs),
  });
  const fleet = {
    clusters,
    ...(unmatched.length > 0 && {
      unmatchedContexts: unmatched.map(({ name, state, stateReason }) => ({
        name,
        state,
        ...omitUndefined({ stateReason }),
      })),
    }),
    links,
    drains,
    ...(delays.length > 0 && { delays }),
    ...(removed.length > 0 && { removed }),
    problems: asOneOutage(
      problems.map((problem) => withStartTime(problem, all)),
      links,
    ),
    hosts,
  };
  return { summary: summaryText(fleet), ...fleet };
}

function drainedHosts(drains: readonly FleetDrain[]): Cluster["drained"] {
  if (drains.length === 0) return undefined;
  return drains.some(({ hosts }) => hosts === undefined) ? "all" : "some";
}

function hostCounts(name: string, rows: readonly HostRow[]): Cluster["hosts"] {
  const counts = { declared: 0, healthy: 0, answered: 0 };
  for (const { roles } of rows) {
    const role = roles[name];
    if (role === "absent" || role === "unknown") continue;
    counts.declared += 1;
    if (role !== "unhealthy" && role !== "unreachable") counts.healthy += 1;
    if (role === "serving") counts.answered += 1;
  }
  return counts;
}

function linksOf({ name: from, state, published }: ClusterFacts): readonly Link[] {
  const links = (published?.zones ?? [])
    .flatMap(({ peers }) => peers)
    .map((peer): Link => ({ from, to: peer.geoTag, ...linkState(from, peer, state === "reachable") }))
    .sort((a, b) => linkStates.indexOf(a.state) - linkStates.indexOf(b.state));
  return groupBy(links, ({ to }) => to)
    .map(([worst]) => worst)
    .sort((a, b) => (a.to < b.to ? -1 : 1));
}

function linkState(from: string, peer: PeerLinkState, isCurrent: boolean): Pick<Link, "state" | "text"> {
  const { geoTag: to, reachability, reason, via, flapping } = peer;
  if (!isCurrent || reachability === "unknown")
    return { state: "unknown", text: `it is unknown whether ${from} reaches ${to}` };
  if (reachability === "unreachable")
    return { state: "down", text: `${from} cannot reach ${to}${reason ? `: ${reason}` : ""}` };
  if (via !== undefined) return { state: "relayed", text: `${from} reaches ${to} only through ${via}` };
  if (flapping) return { state: "flapping", text: `${from} reaches ${to}, which is flapping` };
  return { state: "up", text: `${from} reaches ${to}` };
}

/**
 * Every cluster reports every drain, with the expiry on its own clock, so each drain is taken from one cluster. That is
 * the one that stores it if possible, because it has the object and the reason.
 */
function fleetDrains(facts: readonly ClusterFacts[], now: number): readonly FleetDrain[] {
  const reported = freshest(
    facts.filter(({ published }) => published !== undefined),
    (cluster) => cluster,
  ).flatMap((cluster) =>
    cluster
      .published!.zones.flatMap(({ drains }) => drains)
      .map((drain) => ({ drain, cluster, isOwn: drain.storedIn === cluster.name })),
  );
  const chosen = groupBy(reported, ({ drain: { geoTag, hosts, storedIn, source } }) =>
    JSON.stringify([geoTag, hosts, storedIn ?? source]),
  ).flatMap((group) => {
    const { cluster } = group.find(({ isOwn }) => isOwn) ?? group[0];
    return group.filter((each) => each.cluster === cluster && (each.drain.until ?? Infinity) > now);
  });
  // A cluster repeats a drain in each of its zones.
  return groupBy(chosen, ({ drain: { geoTag, hosts, until, storedIn, source } }) =>
    JSON.stringify([geoTag, hosts, until, storedIn ?? source]),
  )
    .map(([{ drain, isOwn }]): FleetDrain => {
      const { geoTag, hosts, until, source, storedIn, reason, by, since, share, isRising, moveEnd } = drain;
      const direction = isRising ? "undraining" : "draining";
      const end = moveEnd === undefined ? {} : { endsAt: formatTime(moveEnd) };
      return {
        cluster: geoTag,
        ...omitUndefined({
          hosts,
          until: until === undefined ? undefined : formatTime(until),
          reason,
          by,
          since: since === undefined ? undefined : formatTime(since),
          nameServer: drain.nameServer,
        }),
        source: isOwn ? `${source} in cluster ${storedIn}` : source,
        ...(share !== undefined && { move: { direction, percent: share, ...end } }),
      };
    })
    .sort((a, b) => a.cluster.localeCompare(b.cluster, "en"));
}

/** Never starts with a geo tag, because scripts select the lines of `meridian status` by their first word. */
function summaryText(fleet: Omit<Fleet, "summary">): string {
  const { clusters, unmatchedContexts = [], links, hosts, problems } = fleet;
  if (!clusters.some(({ state }) => state === "reachable" || state === "stale"))
    return clusters.some(({ state }) => state === "connecting")
      ? "Connecting to the clusters."
      : "No cluster could be read.";
  const clustersThatAre = (text: string, test: (cluster: Cluster) => boolean): readonly string[] => {
    const names = clusters.filter(test).map(({ name }) => name);
    return names.length === 0 ? [] : [`${listedAre(names)} ${text}`];
  };
  const known = links.filter(({ state }) => state !== "unknown");
  const isCutOff = ({ name }: Cluster): boolean => {
    const inbound = known.filter(({ to }) => to === name);
    return inbound.length > 0 && inbound.every(({ state }) => state === "down");
  };
  // If no link is up, no cluster is the odd one out.
  const reporting = [...new Set(known.map(({ from }) => from))];
  const partitioned = reporting.length > 1 && known.every(({ state }) => state === "down") ? reporting : [];
  const serving = clusters.filter((cluster) => cluster.hosts.answered > 0).length;
  const subject = `${serving === clusters.length ? "" : `${serving} of `}${counted(clusters.length, "cluster")}`;
  const isPartOfOutage = (name: string): boolean =>
    problems.some(({ cluster, partOf }) => cluster === name && partOf);
  const problemCount = problems.filter(({ partOf }) => partOf === undefined).length;
  const removedCount = problems.find(({ reason }) => reason === "HostRemoved")?.hostCount;
  const failed = [
    ...clusters.filter(({ duplicateOf }) => duplicateOf === undefined),
    ...unmatchedContexts.map((each) => ({ ...each, name: `context ${each.name}` })),
  ]
    .filter(({ name, state }) => state === "failed" && !isPartOfOutage(name))
    .map(({ name }) => name);
  const notCurrent = [
    ...(failed.length === 0 ? [] : [`${listed(failed)} cannot be read`]),
    ...clustersThatAre("stale", ({ name, state }) => state === "stale" && !isPartOfOutage(name)),
  ];
  const isCurrent = clusters.some(({ state }) => state === "reachable");
  const parts = [
    `${subject} ${serving === 1 ? "serves" : "serve"} ${counted(hosts.total - hosts.down, "host")}`,
    ...(isCurrent ? notCurrent : []),
    ...problems.flatMap(({ difference }) =>
      difference?.cause === "DuplicateGeoTag" ? [`two clusters have the geo tag ${difference.geoTag}`] : [],
    ),
    ...(hosts.down > 0 ? [`${counted(hosts.down, "host")} ${hosts.down === 1 ? "is" : "are"} down`] : []),
    ...clusters.flatMap(({ name, overBudgetGslbs: count }) =>
      count
        ? [`${counted(count, "Gslb")} in ${name} ${count === 1 ? "is" : "are"} over the memory budget`]
        : [],
    ),
    ...(removedCount
      ? [`${counted(removedCount, "host")} ${removedCount === 1 ? "was" : "were"} recently removed`]
      : []),
    ...(partitioned.length === 0 ? [] : [`${listed(partitioned)} cannot reach each other`]),
    ...clustersThatAre("unreachable", (cluster) => isCutOff(cluster) && !partitioned.includes(cluster.name)),
    ...clustersThatAre("drained", ({ drained, moving }) => drained === "all" && !moving),
    ...clustersThatAre("partly drained", ({ drained, moving }) => drained === "some" && !moving),
    ...clustersThatAre("being drained", ({ moving }) => moving === "draining"),
    ...clustersThatAre("being undrained", ({ moving }) => moving === "undraining"),
    ...clustersThatAre("flapping", ({ flapping }) => flapping === true),
    problemCount === 0 ? "no problems" : counted(problemCount, "problem"),
  ];
  const lead = isCurrent ? "" : `No cluster has current data: ${notCurrent.join("; ")}. Last known: `;
  return `${lead}${parts.join("; ")}.`;
}
