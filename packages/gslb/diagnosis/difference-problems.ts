import { describeDifference } from "../src/decide/describe-difference.ts";
import {
  isGeoTagConflict,
  namedHostsMax,
  type Difference,
  type PeerDifference,
} from "../src/decide/difference.ts";
import { isSameTag } from "../src/names/geo-tag.ts";
import type { PeerLinkState } from "../src/state/cluster-state.ts";
import { groupBy } from "../src/text/group-by.ts";
import { overBudgetHint } from "../src/text/over-budget.ts";
import { counted } from "../src/text/phrases.ts";
import type { ClusterFacts } from "./cluster-facts.ts";
import type { HostRow, Problem } from "./fleet-model.ts";
import { sumOf } from "../src/decide/answer-shares.ts";

/** A difference with its hosts, as an operator reports it or as the rows show it. */
interface Observed extends Omit<PeerDifference, "peer"> {
  readonly isLasting: boolean;
}

function reportedBy(clusters: readonly ClusterFacts[]): readonly PeerDifference[] {
  return clusters
    .flatMap(({ published }) => published?.zones ?? [])
    .flatMap((zone) => zone.differences ?? []);
}

/** One problem per cause of different answers, however many clusters, zones and hosts have it. */
export function differenceProblems(
  rows: readonly HostRow[],
  clusters: readonly ClusterFacts[] = [],
): readonly Problem[] {
  const seen = rows.flatMap(({ host, differences = [], lasting }) =>
    differences.map((difference) => ({
      ...difference,
      hosts: [host],
      hostCount: 1,
      isLasting: lasting === true,
    })),
  );
  const reported = clusters.flatMap((cluster) => {
    const own = reportedBy([cluster]).filter((difference) => !isGeoTagConflict(difference));
    // Zones have different hosts, but peers report the same ones.
    return groupBy(own, ({ peer }) => peer).flatMap((ofPeer) =>
      groupBy(ofPeer, causeKey).map((group) =>
        merge(
          group.map((each) => ({ ...each, isLasting: true })),
          sumOf,
        ),
      ),
    );
  });
  // A host has one difference for each pair of answers.
  const shown = groupBy(seen, causeKey).map((group) =>
    merge(group, () => new Set(group.flatMap(({ hosts }) => hosts)).size),
  );
  return groupBy([...reported, ...shown], causeKey).map((group) => {
    const { hosts, hostCount, isLasting, ...difference } = merge(group, (counts) => Math.max(...counts));
    const subject = hostCount === 1 && hosts.length === 1 ? hosts[0]! : counted(hostCount, "host");
    const { message, remedy } = describeDifference(difference, subject);
    const peers = difference.clusters.filter((name) => name !== difference.geoTag).join(" or ");
    const whichHosts = hosts.length === 0 ? ` For the host names, add the --context of ${peers}.` : "";
    return {
      severity: isLasting ? "error" : "warning",
      reason: "AnswersDiffer",
      message,
      remedy: isLasting
        ? remedy + whichHosts
        : "The change is recent and may still be spreading. Check again in 30 s.",
      ...(hosts.length > 0 && { hosts }),
      hostCount,
      difference,
    };
  });
}

/**
 * A peer sees only that a cluster lacks a host, and advises creating the Gslb or sharing the peer key. The cluster's own
 * state shows whether that has been done already.
 */
export function withCauseOfAbsence(problem: Problem, clusters: readonly ClusterFacts[]): Problem {
  const { cause, geoTag } = problem.difference ?? {};
  if (cause !== "NXDomain" && cause !== "GslbMissing") return problem;
  const cluster = clusters.find(({ name, state }) => name === geoTag && state === "reachable");
  if (cluster === undefined) return problem;
  // No transfer from an oversized peer will end the difference, however recent it is.
  const isLasting =
    problem.severity === "error" || linksOf(cluster, problem).some(({ oversized }) => oversized);
  return isLasting ? { ...problem, severity: "error", remedy: absenceRemedy(problem, cluster) } : problem;
}

/** A cluster's links to the others that a difference involves. */
function linksOf({ published }: ClusterFacts, { difference }: Problem): readonly PeerLinkState[] {
  return (published?.zones ?? [])
    .flatMap(({ peers }) => peers)
    .filter(({ geoTag }) => difference!.clusters.includes(geoTag));
}

function absenceRemedy(problem: Problem, cluster: ClusterFacts): string {
  const { hosts = [], remedy } = problem;
  const { name, published } = cluster;
  const [ignored] = hosts.flatMap((host) => cluster.ignoredGslbOf(host) ?? []);
  if (ignored !== undefined)
    return `Resolve the OverBudget problem of ${name}, which has Gslb ${ignored} but ignores it.`;
  if (overBudgetHint(published?.overBudget) !== undefined)
    return `Resolve the OverBudget problem of ${name} first, because it can cause this. ${remedy}`;
  const links = linksOf(cluster, problem);
  const tooLarge = links.find(({ oversized }) => oversized);
  if (tooLarge !== undefined)
    return `Resolve the PeerTooLarge problem of ${name}, which cannot discover the hosts of ${tooLarge.geoTag}, or create the Gslb there.`;
  return links.length > 0 && links.every(({ authentication }) => authentication === "authenticated")
    ? `The clusters share the peer key, so ${name} answers once it has transferred its peers' hosts. If this lasts, check its log for failed zone transfers, or create the Gslb there.`
    : remedy;
}

/** The geo tag conflicts that operators report, one per geo tag. @param known the problems that the contexts alone show */
export function geoTagProblems(
  clusters: readonly ClusterFacts[],
  known: readonly Problem[],
): readonly Problem[] {
  const conflicts = reportedBy(clusters).filter(isGeoTagConflict);
  const isKnown = ({ geoTag = "" }: Difference): boolean =>
    known.some(
      ({ difference }) => difference?.cause === "DuplicateGeoTag" && isSameTag(difference.geoTag!, geoTag),
    );
  return groupBy(conflicts, ({ geoTag }) => geoTag ?? "").flatMap((group) => {
    const best = group.find(({ cause }) => cause === "DuplicateGeoTag") ?? group[0];
    if (isKnown(best)) return [];
    const { peer, hosts: _hosts, hostCount: _count, ...difference } = best;
    const text = describeDifference(difference, "");
    return { severity: "error", reason: difference.cause, cluster: peer, ...text, difference };
  });
}

function causeKey({ cause, geoTag, about }: Difference): string {
  return JSON.stringify([cause, geoTag, about]);
}

function merge(group: readonly Observed[], total: (counts: readonly number[]) => number): Observed {
  const { cause, geoTag, about } = group[0]!;
  const hosts = [...new Set(group.flatMap((each) => each.hosts))].sort();
  return {
    cause,
    clusters: [...new Set(group.flatMap(({ clusters }) => clusters))].sort(),
    ...(geoTag !== undefined && { geoTag }),
    ...(about !== undefined && { about }),
    hosts: hosts.slice(0, namedHostsMax),
    hostCount: Math.max(hosts.length, total(group.map(({ hostCount }) => hostCount))),
    isLasting: group.some(({ isLasting }) => isLasting),
  };
}
