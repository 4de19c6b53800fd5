import type { OverBudgetObject } from "../resources/budget-reading.ts";
import type { ClusterState, PeerLinkState } from "./cluster-state.ts";

/** The key in `ClusterState.since` of a problem that `meridian status` reports. */
export function faultKey(reason: string, cluster: string | undefined): string {
  return cluster === undefined ? reason : `${reason} ${cluster}`;
}

/** The key of one refusal. A full cache is a fault of the namespace, because the object that it names can change. */
export function overBudgetKey({ limit, kind, namespace, name }: OverBudgetObject): string {
  return `OverBudget ${limit} ${limit === "cache" ? namespace : `${kind} ${namespace}/${name}`}`;
}

/** Adds the start time of each fault. One that the published state already has keeps its time. */
export function withFaultTimes(
  state: ClusterState,
  before: ClusterState | undefined,
  now: number,
): ClusterState {
  const keys = [...new Set(faultKeys(state))].sort();
  if (keys.length === 0) return state;
  return {
    ...state,
    since: Object.fromEntries(keys.map((key) => [key, before?.since?.[key] ?? Math.round(now)])),
  };
}

function* faultKeys(state: ClusterState): Generator<string> {
  const {
    geoTag: self,
    zones,
    missingPermissions,
    missingCrds,
    overBudget = [],
    replicaFaults = [],
    witnesses = [],
  } = state;
  if (missingPermissions.length > 0) yield faultKey("MissingPermissions", self);
  if (missingCrds !== undefined) yield faultKey("CrdMissing", self);
  if (state.refusedDrains !== undefined) yield faultKey("DrainRefused", self);
  if (state.refusedSecrets !== undefined) yield faultKey("KeysRefused", self);
  if (state.rejectedWrites !== undefined) yield faultKey("WritesRejected", self);
  yield* overBudget.map(overBudgetKey);
  for (const { reason } of replicaFaults) yield faultKey(reason, self);
  if (witnesses.some(({ failure }) => failure !== undefined)) yield "WitnessUnreachable";
  for (const { peers, differences = [] } of zones) {
    if (differences.length > 0) yield "AnswersDiffer";
    for (const peer of peers) for (const reason of linkReasons(peer)) yield faultKey(reason, peer.geoTag);
  }
}

function* linkReasons(peer: PeerLinkState): Generator<string> {
  const { reachability, via, transferFailure, oversized, flapping, authentication, clockSkewSeconds } = peer;
  if (reachability === "unreachable") yield "PeerUnreachable";
  if (via !== undefined) yield "PeerRelayed";
  if (transferFailure !== undefined) yield oversized === true ? "PeerTooLarge" : "TransferFailed";
  if (flapping) yield "PeerFlapping";
  if (authentication === "BADKEY" || authentication === "BADSIG") yield "PeerKeyMismatch";
  if (authentication === "BADTIME" || clockSkewSeconds !== undefined) yield "PeerClockSkew";
}
