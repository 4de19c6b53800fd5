import { formatTime } from "@meridian/kube";
import { faultKey } from "../src/state/fault-times.ts";
import type { ClusterFacts } from "./cluster-facts.ts";
import type { Link, Problem } from "./fleet-model.ts";

/** Adds the earliest time at which a cluster published the problem, or else at which one of its hosts got its present state. */
export function withStartTime(problem: Problem, clusters: readonly ClusterFacts[]): Problem {
  const { reason, cluster, hosts = [], since } = problem;
  if (since !== undefined) return problem;
  const published = clusters.flatMap((each) => each.published?.since?.[faultKey(reason, cluster)] ?? []);
  const lastChanges = hosts.flatMap((host) => {
    const times = clusters.flatMap((each) => each.host(host)?.changedAt ?? []);
    return times.length === 0 ? [] : Math.max(...times);
  });
  const earliest = Math.min(...(published.length > 0 ? published : lastChanges));
  return earliest === Infinity ? problem : { ...problem, since: formatTime(earliest) };
}

const readReasons: ReadonlySet<string> = new Set(["ClusterUnreadable", "ClusterStale", "OperatorDown"]);

/** A cluster that can neither be read nor reached by any peer has one problem: it is down. */
export function asOneOutage(problems: readonly Problem[], links: readonly Link[]): readonly Problem[] {
  return problems.map((problem) => {
    const { reason, cluster } = problem;
    const isReached = links.some(
      ({ to, state }) => to === cluster && state !== "down" && state !== "unknown",
    );
    const isLost = problems.some((other) => other.reason === "PeerUnreachable" && other.cluster === cluster);
    return readReasons.has(reason) && isLost && !isReached
      ? { ...problem, partOf: "PeerUnreachable" }
      : problem;
  });
}
