import { omitUndefined } from "../resources/omit-undefined.ts";
import type { ReplicaFault } from "../state/cluster-state.ts";
import type { DnsReplica } from "./dns-replicas.ts";
import type { ReplicaState } from "./replica-state.ts";

/** A replica as the leader has seen it. */
export interface ObservedReplica extends DnsReplica {
  readonly responds: boolean;
  /** By zone. Empty for a version that publishes no state. */
  readonly states: ReadonlyMap<string, ReplicaState>;
}

export interface ReplicaFacts {
  readonly replicas: readonly ObservedReplica[];
  /** The leader's own state, by zone. */
  readonly own: ReadonlyMap<string, ReplicaState>;
  /** How many replicas there should be, if that is known. */
  readonly expected: number | undefined;
}

/** The present faults, each under a key that stays the same for as long as the fault does. */
export function replicaFaults({
  replicas,
  own,
  expected = 0,
}: ReplicaFacts): ReadonlyMap<string, ReplicaFault> {
  const faults = new Map<string, ReplicaFault>();
  const add = (reason: string, about: Omit<ReplicaFault, "reason">, detail = ""): unknown =>
    faults.set(JSON.stringify([reason, about, detail]), { reason, ...about });
  const running = replicas.filter(({ isTerminating }) => !isTerminating);
  for (const { server, node, isReady, responds, states } of running) {
    const subject = omitUndefined({ address: server.address, node });
    const differing = [...states].flatMap(([zone, state]) => {
      const pair = [state, own.get(zone)].map((each) => `${each?.view} ${each?.answers}`);
      return pair[0] === pair[1] ? [] : pair;
    });
    if (!isReady) add("ReplicaNotReady", subject);
    else if (!responds) add("ReplicaUnresponsive", subject);
    else if ([...states.values()].some(({ lostSeconds }) => lostSeconds > 0))
      add("ReplicaLostApiServer", subject);
    // Busy replicas differ in most samples, so only the same difference counts as lasting.
    else if (differing.length > 0) add("ReplicaDiffers", subject, differing.join());
  }
  // Without any endpoint, the replicas do not run behind this Service.
  if (replicas.length > 0 && running.length < expected)
    add("ReplicasMissing", { count: expected - running.length });
  const [node, ...otherNodes] = new Set(running.map((each) => each.node));
  if (running.length > 1 && node !== undefined && otherNodes.length === 0) add("ReplicasOnOneNode", { node });
  return faults;
}
