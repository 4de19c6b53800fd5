import { formatTime } from "@meridian/kube";
import { omitUndefined } from "../src/resources/omit-undefined.ts";
import { faultKey } from "../src/state/fault-times.ts";
import type { ClusterFacts } from "./cluster-facts.ts";
import type { Link, Problem } from "./fleet-model.ts";

/** Adds the earliest time at which a cluster published the problem, or else at which one of its hosts got its present state. */
export function withStartTime(problem: Problem, clusters: readonly ClusterFacts[]): Problem {
  const { reason, cluster, hosts = [], since } = problem;
  if (since !== undefined) return problem;
  const published = clusters.flatMap((each) => each.published?.since?.[faultKey(reason, cluster)] ?? []);
  const lastChanges = hosts.flatMap((host) => {
    const outages =
      reason === "NoHealthyCluster" ? clusters.flatMap((each) => outageStart(host, each) ?? []) : [];
    if (outages.length > 0) return outages;
    const times = clusters.flatMap((each) => each.host(host)?.changedAt ?? []);
    return times.length === 0 ? [] : Math.max(...times);
  });
  const earliest = Math.min(...(published.length > 0 ? published : lastChanges));
  return earliest === Infinity ? problem : { ...problem, since: formatTime(earliest) };
}

/** When a cluster recorded that a host lost its last healthy cluster. A decision's own time also follows other changes. */
function outageStart(host: string, { state, history }: ClusterFacts): number | undefined {
  if (state !== "reachable" || typeof history !== "object") return undefined;
  for (const { at, moves } of history.toReversed()) {
    const move = moves.find(({ from, to, hosts }) => from.length + to.length > 0 && hosts.includes(host));
    if (move !== undefined) return move.to.length === 0 ? at : undefined;
  }
  return undefined;
}

const readReasons: ReadonlySet<string> = new Set(["ClusterUnreadable", "ClusterStale", "OperatorDown"]);

/** A cluster that can neither be read nor reached by any peer has one problem: it is down. */
export function asOneOutage(problems: readonly Problem[], links: readonly Link[]): readonly Problem[] {
  return problems.map((problem) => {
    const { reason, cluster } = problem;
    const isReached = links.some(
      ({ to, state }) => to === cluster && state !== "down" && state !== "unknown",
    );
    const loss = problems.find((other) => other.reason === "PeerUnreachable" && other.cluster === cluster);
    if (!readReasons.has(reason) || loss === undefined || isReached) return problem;
    return { ...omitUndefined({ since: loss.since }), ...problem, partOf: "PeerUnreachable" };
  });
}

/**
 * Dates the problems that no cluster records, such as an API server that cannot be read, by when the reader first saw them.
 *
 * @param before the problems of the previous read, or `undefined` in the first, when they may be any age
 */
export function withFirstSeen(
  problems: readonly Problem[],
  before: readonly Problem[] | undefined,
  now: number,
): readonly Problem[] {
  return problems.map((problem) => {
    if (problem.since !== undefined) return problem;
    const ofCluster = before?.filter(({ cluster }) => cluster === problem.cluster);
    const alike = ofCluster?.filter(({ reason }) => reason === problem.reason);
    // A problem's message can change, such as the error of a connection.
    const known =
      alike?.find(({ message }) => message === problem.message) ??
      alike?.find(({ message }) => problems.every((other) => other.message !== message));
    const wasHidden = ofCluster?.some(({ reason }) => readReasons.has(reason)) ?? true;
    const mayBeOlder = known === undefined ? wasHidden : known.mayBeOlder === true;
    return { ...problem, since: known?.since ?? formatTime(now), ...(mayBeOlder && { mayBeOlder }) };
  });
}
