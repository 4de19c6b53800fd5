import type { DnsQueryOptions, Verdict } from "@meridian/dns";
import { maxStalls, stallMs } from "./liveness.ts";
import { forwarderOf, isInGrace, isServing, type MonitorState } from "./peer-monitor-state.ts";
import { serialIn } from "./soa-response.ts";

/** How often a query has been repeated for each cause that has a limit. */
export interface Repeats {
  readonly losses: number;
  readonly stalls: number;
}

export interface QueryAttempt {
  readonly question: Pick<DnsQueryOptions, "type" | "deadlineMs">;
  readonly verdict: Verdict;
  readonly sentAtMs: number;
  readonly endedAtMs: number;
  /** Whether a grace period was running when the query was sent. */
  readonly wasInGrace: boolean;
}

/** After `wait`, which lasts one heartbeat interval, `afterWait` decides. */
export type RepeatDecision =
  | { readonly do: "return" | "end restart window" | "wait" }
  | { readonly do: "repeat"; readonly repeats: Repeats };

/** A link counts as lossy for about half a minute after one lost probe. */
const lossyRate = 0.005;
/** How often a failed query is repeated if the heartbeat suggests that the network was at fault. */
const maxLosses = 2;

/**
 * A query is repeated while the peer is away in a grace period, and a few times if packet loss, a short outage or a stall
 * of this process explains its failure.
 */
export function afterAttempt(state: MonitorState, attempt: QueryAttempt, repeats: Repeats): RepeatDecision {
  const { question, verdict, sentAtMs, endedAtMs, wasInGrace } = attempt;
  // A starting peer answers the SOA query before it has a view.
  const isUsable = question.type === "SOA" ? serialIn(verdict) !== undefined : verdict.state === "answered";
  if (isUsable || state.isDeclaredDead) return { do: "return" };
  const isTimeout = verdict.state === "unreachable";
  // With neither the key nor a view, the server is not the restarted replica: the peer was rolled back to k8gb.
  if (isTimeout && verdict.unverified === true && state.last?.lacksView === true)
    return { do: "end restart window" };
  const isStalled = endedAtMs - sentAtMs > question.deadlineMs + stallMs;
  if (isTimeout && isStalled && repeats.stalls < maxStalls)
    return { do: "repeat", repeats: { ...repeats, stalls: repeats.stalls + 1 } };
  if (state.restartWindow !== undefined || (isInGrace(state) && isTimeout)) return { do: "wait" };
  return wasInGrace || mayBeLost(state, attempt) ? afterLoss(repeats) : { do: "return" };
}

/** Repeats count towards the limit only once the peer is back, or a relay reaches it and forwards them. */
export function afterWait(state: MonitorState, atMs: number, repeats: Repeats): RepeatDecision {
  const isForwarded = (forwarderOf(state)?.reachesUntilMs ?? -Infinity) > atMs;
  return isServing(state) || isForwarded ? afterLoss(repeats) : { do: "repeat", repeats };
}

function afterLoss({ losses, stalls }: Repeats): RepeatDecision {
  return losses < maxLosses ? { do: "repeat", repeats: { losses: losses + 1, stalls } } : { do: "return" };
}

/**
 * Whether the network may explain a failed query. If the peer has answered heartbeats meanwhile, and none was lost, a timeout is the
 * peer's fault, for example because its main thread hangs.
 */
function mayBeLost(state: MonitorState, { verdict, sentAtMs }: QueryAttempt): boolean {
  const { status, lossRate } = state.liveness;
  if (verdict.state !== "unreachable" || verdict.unverified === true || status === "unknown") return false;
  // With a long heartbeat interval or a high round-trip estimate, a query on a cut link fails before the peer is suspect.
  if ((state.lastHeardAtMs ?? -Infinity) < sentAtMs) return true;
  return lossRate > lossyRate || status === "suspect" || state.livenessChangedAtMs >= sentAtMs;
}
