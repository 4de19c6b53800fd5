import { initialLiveness, type Liveness } from "./liveness.ts";
import type { Forwarder } from "./relay/forwarded-query.ts";

/** A renewable period in which an unresponsive peer keeps its targets. */
export interface GracePeriod {
  readonly endsAtMs: number;
  /** It rests on another cluster's report, and not on the peer's own announcement. */
  readonly isIndirect: boolean;
  /** It would have ended during a stall of this process. That extends it only once. */
  readonly isExtended?: true;
}

/** The latest heartbeat response. */
interface LastResponse {
  /** The outcome of an answer, or the response code of an error. */
  readonly kind: string;
  /** When the responses began to be of this kind. */
  readonly sinceMs: number;
  readonly serial: number | undefined;
  /** The peer serves the zone without a view, as k8gb does. */
  readonly lacksView: boolean;
}

/** When to try again, and the delay after that. */
export interface Backoff {
  readonly atMs: number;
  readonly delayMs: number;
}

/** What is known about a peer between polls. Times are monotonic. The transitions are in peer-monitor-step.ts. */
export interface MonitorState {
  /** The direct link alone, without grace periods. */
  readonly liveness: Liveness;
  readonly livenessChangedAtMs: number;
  /** Whether the heartbeat timer is set. */
  readonly isProbing: boolean;
  readonly restartWindow?: GracePeriod | undefined;
  /** Present while a relay's report shows that the peer is alive. */
  readonly relayGrace?: GracePeriod | undefined;
  /** From the last relayed contact. Read it with `forwarderOf`. */
  readonly forwarder?: Forwarder | undefined;
  /** The last serial that was polled through a forwarder, and when to poll it again. */
  readonly forwardedPoll?: { readonly serial: number; readonly repeatAtMs: number } | undefined;
  /** Set while a forwarder reports no serial: when the last poll through it was requested. */
  readonly polledWithoutSerialAtMs?: number | undefined;
  /** The peer was declared dead, and neither it nor another cluster has shown since that it is alive. */
  readonly isDeclaredDead: boolean;
  readonly last?: LastResponse;
  /** When the peer itself last responded to a heartbeat or any other query. */
  readonly lastHeardAtMs?: number;
  /** Set by an answer to one of the session's queries, and cleared when one fails while no other is answered. */
  readonly answersQueries: boolean;
  /** The next refresh. Set from the peer's return until the session has reached it. */
  readonly retry?: Backoff | undefined;
  /** The next serial check, should the view not be transferred by then. Absent if the peer has never shared the key. */
  readonly recheck?: Backoff | undefined;
  readonly announcedAtMs: number;
  readonly suspicions: number;
  readonly verdicts: number;
}

/** What the heartbeat shows, for `explain` and metrics. */
export interface HeartbeatReport {
  /** As in liveness.ts, except that a peer is not `dead` while it is `restarting` or another cluster reaches it. */
  readonly status: Liveness["status"] | "restarting";
  readonly roundTripMs: number | undefined;
  readonly suspicions: number;
  readonly verdicts: number;
}

export interface Absence {
  /** What remains of a restart window that the peer has announced to this cluster itself, or 0. */
  readonly announcedMs: number;
}

/** A starting peer answers NXDOMAIN for its view until it has stored the serial. One that does so for longer may be k8gb. */
const viewStartMs = 1_500;

export function initialMonitorState(atMs: number): MonitorState {
  return {
    liveness: initialLiveness(atMs),
    livenessChangedAtMs: -Infinity,
    isProbing: false,
    isDeclaredDead: false,
    answersQueries: false,
    announcedAtMs: -Infinity,
    suspicions: 0,
    verdicts: 0,
  };
}

export function heartbeatReport(state: MonitorState): HeartbeatReport {
  const { liveness, restartWindow, isDeclaredDead, suspicions, verdicts } = state;
  const status = isUnresponsive(state) && !isDeclaredDead ? "suspect" : liveness.status;
  const roundTripMs = liveness.roundTrip?.meanMs;
  return { status: restartWindow === undefined ? status : "restarting", roundTripMs, suspicions, verdicts };
}

/** `undefined` unless the peer is unresponsive or answers heartbeats with errors. */
export function absenceOf(state: MonitorState, atMs: number): Absence | undefined {
  const isFailing = state.last?.serial === undefined && state.last?.lacksView === false;
  if (!needsRelay(state) && !isFailing) return undefined;
  return { announcedMs: state.restartWindow?.isIndirect === true ? 0 : restartMsLeft(state, atMs) };
}

export function restartMsLeft({ restartWindow }: MonitorState, atMs: number): number {
  return Math.max(0, (restartWindow?.endsAtMs ?? atMs) - atMs);
}

/** Whether the heartbeat has given up on the peer, even if a grace period still postpones the verdict. */
export function isUnresponsive({ liveness }: MonitorState): boolean {
  return liveness.status === "dead";
}

/** Whether the peer has stopped responding, or has not yet started. False for one that drops only heartbeats. */
export function needsRelay({ liveness, answersQueries }: MonitorState): boolean {
  return liveness.status === "unknown" ? !answersQueries : liveness.status !== "alive";
}

/** The relay that the session's queries go through, if any. */
export function forwarderOf(state: MonitorState): Forwarder | undefined {
  return state.relayGrace !== undefined && needsRelay(state) ? state.forwarder : undefined;
}

export function isInGrace({ restartWindow, relayGrace }: MonitorState): boolean {
  return restartWindow !== undefined || relayGrace !== undefined;
}

/** Whether the peer answers heartbeats with its view's SOA, and not with an error or NXDOMAIN. */
export function isServing({ liveness, last }: MonitorState): boolean {
  return liveness.status === "alive" && last?.serial !== undefined;
}

/** Whether the heartbeat responses are those of a replica that has not published its view yet. */
export function mayBeStarting({ last }: MonitorState, atMs: number): boolean {
  // A running peer answers SERVFAIL while it cannot store its serial, and can then be polled.
  if (last?.lacksView === true || last?.kind === "SERVFAIL") return atMs - last.sinceMs < viewStartMs;
  return last?.serial === undefined;
}
