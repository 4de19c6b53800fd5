import type { ReasonRule } from "./decision.ts";

/**
 * A cluster's role in a host's answer. Metric labels and the diagnosis derive their values from it.
 *
 * - `serving`: it is in the answer.
 * - `standby`: it is healthy, but another cluster was picked.
 * - `excluded`: it is not among the host's eligible clusters.
 * - `drained`: a drain keeps it out.
 * - `delayed`: it is healthy again, but its failback delay has not passed.
 * - `flapping`: it is reachable again, but has failed too often.
 * - `unhealthy`: it reports no targets.
 * - `unreachable`: it does not answer queries.
 * - `unknown`: it has not been queried yet.
 */
export type AnswerRole =
  | "serving"
  | "standby"
  | "excluded"
  | "drained"
  | "delayed"
  | "flapping"
  | "unhealthy"
  | "unreachable"
  | "unknown";

const roles: Readonly<Record<ReasonRule, AnswerRole>> = {
  LocalHealthy: "standby",
  PeerFresh: "standby",
  PeerHeld: "standby",
  Primary: "standby",
  NotPrimary: "standby",
  PrimaryUnavailable: "standby",
  SlowStart: "standby",
  InternalOnly: "standby",
  Excluded: "excluded",
  Drained: "drained",
  FailbackDelay: "delayed",
  Flapping: "flapping",
  LocalUnhealthy: "unhealthy",
  LocalWithoutAddress: "unhealthy",
  PeerEmpty: "unhealthy",
  PeerUnreachable: "unreachable",
  PeerUnknown: "unknown",
};

/** The role of a cluster that is not in the answer. */
export function idleRole(rule: ReasonRule): AnswerRole {
  return roles[rule];
}
