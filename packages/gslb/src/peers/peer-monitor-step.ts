import { isNewerSerial, type DnsQueryOptions, type Verdict } from "@meridian/dns";
import type { Endpoint } from "@meridian/runtime";
import type { HeartbeatResponse } from "./heartbeat-sender.ts";
import { initialLiveness, livenessStep, stallMs, type Liveness, type LivenessInput } from "./liveness.ts";
import {
  isInGrace,
  isServing,
  isUnresponsive,
  restartMsLeft,
  type Backoff,
  type MonitorState,
} from "./peer-monitor-state.ts";
import { isReachable, isUnreachable, type Reachability } from "./reachability.ts";
import type { Forwarder } from "./relay/forwarded-query.ts";
import type { RelayedContact } from "./relay/relay-client.ts";
import { announcedWindowSeconds } from "./restart-announcement.ts";
import { serialIn, soaIn } from "./soa-response.ts";

type GraceName = "restartWindow" | "relayGrace";
export type MonitorTimer = "heartbeat" | GraceName;

export type MonitorInput =
  | { readonly seen: "servers"; readonly hasAddress: boolean }
  | { readonly seen: "timer"; readonly timer: MonitorTimer }
  | ({ readonly seen: "heartbeat response" } & HeartbeatResponse)
  /** One of the session's queries was answered. */
  | {
      readonly seen: "answer";
      readonly question: Pick<DnsQueryOptions, "type" | "key">;
      readonly verdict: Verdict;
    }
  | { readonly seen: "query failed"; readonly sentAtMs: number }
  /** Another cluster or replica has seen the peer announce a restart. The window then lasts for at least `ms`. */
  | { readonly seen: "restart confirmed"; readonly ms: number }
  | { readonly seen: "relayed contact"; readonly contact: RelayedContact }
  | { readonly seen: "rolled back" | "closed" };

export type MonitorEffect =
  /** Replaces the timer, or only cancels it if there is no delay. */
  | { readonly do: "set timer"; readonly timer: MonitorTimer; readonly delayMs?: number }
  | { readonly do: "send probe"; readonly unansweredAtMs: number | undefined }
  | { readonly do: "prefer server"; readonly server: Endpoint }
  | { readonly do: "declare dead"; readonly reason: string }
  | { readonly do: "follow serial"; readonly serial: number }
  | { readonly do: "outdate poll"; readonly serial: number }
  | { readonly do: "use relayed view"; readonly contact: RelayedContact }
  | { readonly do: "log restart"; readonly windowSeconds: number }
  | {
      readonly do:
        | "cancel probes"
        | "resend SOA queries"
        | "refresh"
        | "recheck"
        | "confirm restart"
        | "update relaying"
        | "log suspicion";
    };

/** What a step reads besides its state: the monotonic time, the settings, and facts from the session. */
export interface MonitorFacts {
  readonly atMs: number;
  readonly heartbeatMs: number;
  readonly periodMs: number;
  /** The longest restart window that a peer is granted. */
  readonly restartWindowSeconds: number;
  readonly reachability: Reachability;
  /** Whether the peer is known or required to share the key. If so, only a signed restart announcement counts. */
  readonly isKeyed: boolean;
  /** Whether the session uses a transferred view. */
  readonly isTransferred: boolean;
  /** Whether a serial check or its transfer is running. */
  readonly isChecking: boolean;
  /** See `RelayClient.transferProblem`. */
  readonly relayProblem?: string | undefined;
}

/** The result of a step. The effects are performed in order, after the state is stored. */
export interface MonitorStep {
  readonly state: MonitorState;
  readonly effects: readonly MonitorEffect[];
}

/** Announcements that are further apart than this are logged as separate restarts. */
const announcementGapMs = 10_000;
/** How much longer a grace period lasts if it would end during a stall, so that whatever renews it can be read first. */
const afterStallMs = 500;
/** How far a replica of the peer may lag behind the one whose serial a relay reports. */
const replicaLagMs = 1_500;
const graceEndings = {
  restartWindow: "its restart window has ended",
  relayGrace: "no other cluster reaches it",
};

/**
 * Decides when a peer is dead or restarting, and when to fetch its view again. liveness.ts judges the direct link, and
 * either of two grace periods postpones its verdict.
 *
 *     from             to           when                                                   effect
 *     any              restarting   the peer announces a restart, or a cluster confirms it
 *     any              relayed      a relay reports that it reaches the peer
 *     restarting       watched      an SOA has no announcement, or the peer is k8gb again
 *     watched          dead         the link is dead                                       declare dead
 *     in either grace  dead         the last grace period ends, and the link is dead       declare dead
 *     in either grace  watched      the last grace period ends, and the link is not        refresh, unless it is serving
 *     dead             watched      the peer answers a probe or any other query            refresh
 *     any              the same     heartbeat responses change their kind                  refresh
 *     any              the same     heartbeats get NOERROR or NXDOMAIN after anything else resend SOA queries
 *     any              the same     the peer is serving, but its view is not transferred   recheck, with backoff
 *
 * Heartbeats are unsigned and never supply targets, so a forged response can only delay a verdict until the next poll.
 */
export function monitorStep(state: MonitorState, input: MonitorInput, facts: MonitorFacts): MonitorStep {
  const start: MonitorStep = { state, effects: [] };
  switch (input.seen) {
    case "servers":
      if (!input.hasAddress) return next(stopProbing(start, facts), { answersQueries: false });
      return state.isProbing ? start : stepLink(start, "timer", facts);
    case "timer":
      if (input.timer === "heartbeat") return stepLink(start, "timer", facts);
      return afterGraceTimer(start, input.timer, facts);
    case "heartbeat response": {
      const { sentAtMs, missed, verdict } = input;
      const alive = stepLiveness(
        start,
        { seen: "probe response", atMs: facts.atMs, sentAtMs, missed },
        facts,
      );
      const heard = next(alive, { lastHeardAtMs: facts.atMs });
      let step = readHeartbeat(heard, verdict, facts);
      const isChanged = state.liveness.status !== "alive" || state.last?.kind !== step.state.last?.kind;
      if (isChanged && verdict?.state === "answered") step = next(step, {}, { do: "resend SOA queries" });
      return afterLinkChange(step, state.liveness.status, facts);
    }
    case "answer": {
      const { question, verdict } = input;
      let step = next(start, { lastHeardAtMs: facts.atMs });
      if (question.type === "SOA")
        step = readAnnouncement(step, { verdict, isSigned: question.key !== undefined }, facts);
      if (state.liveness.status === "suspect" || isUnresponsive(state))
        step = stepLink(step, "other response", facts);
      return setAnswersQueries(step, true);
    }
    case "query failed":
      return (state.lastHeardAtMs ?? -Infinity) < input.sentAtMs ? setAnswersQueries(start, false) : start;
    case "restart confirmed":
      if (restartMsLeft(state, facts.atMs) > input.ms) return start;
      // A peer that has never responded must get a verdict too when the window ends.
      return markLinkDown(grantIndirectly(start, { name: "restartWindow", ms: input.ms }, facts), facts);
    case "relayed contact":
      return afterRelayedContact(start, input.contact, facts);
    case "rolled back":
      return endGrace(start, "restartWindow");
    case "closed":
      return endGrace(endGrace(stopProbing(start, facts), "restartWindow"), "relayGrace");
  }
}

function stepLiveness(
  step: MonitorStep,
  input: LivenessInput,
  { atMs, heartbeatMs }: MonitorFacts,
): MonitorStep {
  const { unansweredAtMs } = step.state.liveness;
  const { state: liveness, sendsProbe } = livenessStep(step.state.liveness, input, heartbeatMs);
  const timed = next(step, { liveness, isProbing: true }, setTimer("heartbeat", liveness.dueMs - atMs));
  return sendsProbe ? next(timed, {}, { do: "send probe", unansweredAtMs }) : timed;
}

function stepLink(
  step: MonitorStep,
  seen: "timer" | "other response" | "link down",
  facts: MonitorFacts,
): MonitorStep {
  return afterLinkChange(
    stepLiveness(step, { seen, atMs: facts.atMs }, facts),
    step.state.liveness.status,
    facts,
  );
}

/** For a peer that answers other clusters, and nothing from this one. */
function markLinkDown(step: MonitorStep, facts: MonitorFacts): MonitorStep {
  return step.state.liveness.status === "unknown" ? stepLink(step, "link down", facts) : step;
}

function stopProbing(step: MonitorStep, { atMs }: MonitorFacts): MonitorStep {
  return next(step, { liveness: initialLiveness(atMs), isProbing: false }, setTimer("heartbeat"), {
    do: "cancel probes",
  });
}

function afterLinkChange(step: MonitorStep, previous: Liveness["status"], facts: MonitorFacts): MonitorStep {
  const { liveness, suspicions, isDeclaredDead, retry } = step.state;
  const { atMs, heartbeatMs } = facts;
  if (liveness.status === previous) return step;
  if (liveness.status === "suspect")
    step = next(step, { suspicions: suspicions + 1 }, { do: "log suspicion" });
  else if (liveness.status === "dead") {
    if (!isInGrace(step.state)) step = declareDead(step, "no response to heartbeats");
  } else if (previous === "dead" || isDeclaredDead) {
    // A dead peer's status is `unknown` if it had no address for a while.
    step = refreshUntilReachable(next(step, { isDeclaredDead: false }), facts);
  } else if (previous === "unknown")
    step = retryRefresh(next(step, { retry: retry ?? { atMs, delayMs: heartbeatMs } }), facts);
  return next(step, { livenessChangedAtMs: atMs }, { do: "update relaying" });
}

function readHeartbeat(step: MonitorStep, verdict: Verdict | undefined, facts: MonitorFacts): MonitorStep {
  if (verdict === undefined || verdict.state === "unreachable") return step;
  const previous = step.state.last;
  const serial = serialIn(verdict);
  const isAnswered = verdict.state === "answered";
  const kind = isAnswered ? verdict.outcome : verdict.rcode;
  const sinceMs = previous?.kind === kind ? previous.sinceMs : facts.atMs;
  step = next(step, { last: { kind, sinceMs, serial, lacksView: isAnswered && serial === undefined } });
  if (isAnswered) step = next(step, {}, { do: "prefer server", server: verdict.server });
  step = readAnnouncement(
    step,
    { verdict, isSigned: false, ifUnconfirmed: [{ do: "confirm restart" }] },
    facts,
  );
  if (previous !== undefined && previous.kind !== kind) return refreshUntilReachable(step, facts);
  if (serial !== undefined && previous?.serial !== undefined && isNewerSerial(serial, previous.serial))
    step = next(step, {}, { do: "follow serial", serial });
  return recheckUntilTransferred(retryRefresh(step, facts), facts);
}

interface SoaResponse {
  readonly verdict: Verdict;
  readonly isSigned: boolean;
  /** What to do about an announcement that lacks a required signature. */
  readonly ifUnconfirmed?: readonly MonitorEffect[];
}

/** Any SOA without an announcement ends the restart window: it comes from a replica that is not shutting down. */
function readAnnouncement(
  step: MonitorStep,
  { verdict, isSigned, ifUnconfirmed = [] }: SoaResponse,
  { atMs, restartWindowSeconds, isKeyed }: MonitorFacts,
): MonitorStep {
  const soa = soaIn(verdict);
  if (soa === undefined) return step;
  const windowSeconds = Math.min(announcedWindowSeconds(soa), restartWindowSeconds);
  if (windowSeconds === 0) return endGrace(step, "restartWindow");
  if (!isSigned && isKeyed) return next(step, {}, ...ifUnconfirmed);
  // During a rollout, responses with and without the announcement alternate.
  if (atMs - step.state.announcedAtMs > announcementGapMs)
    step = next(step, {}, { do: "log restart", windowSeconds });
  const ms = windowSeconds * 1000;
  const restartWindow = { endsAtMs: atMs + ms, isIndirect: false };
  return next(step, { restartWindow, announcedAtMs: atMs }, setTimer("restartWindow", ms));
}

function afterRelayedContact(step: MonitorStep, contact: RelayedContact, facts: MonitorFacts): MonitorStep {
  const isDown = isUnreachable(facts.reachability);
  const { forwarder } = contact;
  const isUsable = contact.isViewCurrent || forwarder !== undefined;
  // An outdated view may stay in use during its transfer, but must not come back into use.
  if (isDown && !isUsable) return step;
  step = grantIndirectly(next(step, { forwarder }), { name: "relayGrace", ms: contact.validForMs }, facts);
  if (!isUsable) return step;
  // If the peer has not answered for two polls either, the link is cut.
  if (facts.atMs - (step.state.lastHeardAtMs ?? -Infinity) > 2 * facts.periodMs)
    step = markLinkDown(step, facts);
  if (forwarder !== undefined) return pollThroughRelay(step, forwarder, facts);
  // While the peer is only suspect, its view still counts as direct.
  return isDown || isUnresponsive(step.state) ? next(step, {}, { do: "use relayed view", contact }) : step;
}

/** A peer without a serial is polled after each NOTIFY that it sends to the relay, and when it has a serial again. */
function pollThroughRelay(
  step: MonitorStep,
  { serial, notifiedAtMs }: Forwarder,
  { atMs, reachability, isTransferred }: MonitorFacts,
): MonitorStep {
  const polledAtMs = step.state.polledWithoutSerialAtMs;
  const refresh = (polledWithoutSerialAtMs: number | undefined): MonitorStep =>
    next(step, { forwardedPoll: undefined, polledWithoutSerialAtMs }, { do: "refresh" });
  if (!isReachable(reachability)) return refresh(undefined);
  if (serial === undefined)
    return isTransferred || notifiedAtMs > (polledAtMs ?? -Infinity) ? refresh(atMs) : step;
  return polledAtMs === undefined ? pollSerial(step, serial, atMs) : refresh(undefined);
}

/** Polls each reported serial twice. A lagging replica of the peer can answer the first poll, and no NOTIFY reveals that. */
function pollSerial(step: MonitorStep, serial: number, atMs: number): MonitorStep {
  const last = step.state.forwardedPoll;
  const follow = { do: "follow serial", serial } as const;
  if (last?.serial !== serial)
    return next(step, { forwardedPoll: { serial, repeatAtMs: atMs + replicaLagMs } }, follow);
  if (atMs < last.repeatAtMs) return step;
  return next(
    step,
    { forwardedPoll: { serial, repeatAtMs: Infinity } },
    { do: "outdate poll", serial },
    follow,
  );
}

/** Starts or renews a grace period on another cluster's report, which also revokes a verdict. */
function grantIndirectly(
  step: MonitorStep,
  { name, ms }: { readonly name: GraceName; readonly ms: number },
  { atMs }: MonitorFacts,
): MonitorStep {
  return next(
    step,
    { [name]: { endsAtMs: atMs + ms, isIndirect: true }, isDeclaredDead: false },
    setTimer(name, ms),
  );
}

function endGrace(step: MonitorStep, name: GraceName): MonitorStep {
  return step.state[name] === undefined ? step : next(step, { [name]: undefined }, setTimer(name));
}

function afterGraceTimer(step: MonitorStep, name: GraceName, facts: MonitorFacts): MonitorStep {
  const period = step.state[name];
  if (period !== undefined && period.isExtended !== true && facts.atMs - period.endsAtMs > stallMs)
    return next(step, { [name]: { ...period, isExtended: true } }, setTimer(name, afterStallMs));
  step = next(step, { [name]: undefined });
  if (isInGrace(step.state)) return step;
  if (isUnresponsive(step.state))
    return declareDead(step, `no response to heartbeats, and ${facts.relayProblem ?? graceEndings[name]}`);
  return isServing(step.state) ? step : refreshUntilReachable(step, facts);
}

function declareDead(step: MonitorStep, reason: string): MonitorStep {
  return next(
    step,
    { isDeclaredDead: true, verdicts: step.state.verdicts + 1 },
    { do: "declare dead", reason },
  );
}

function refreshUntilReachable(step: MonitorStep, facts: MonitorFacts): MonitorStep {
  const retry = { atMs: facts.atMs + facts.heartbeatMs, delayMs: facts.heartbeatMs };
  return next(step, { retry, recheck: step.state.recheck && firstRecheck(facts) }, { do: "refresh" });
}

/** Backs off, because a peer may answer heartbeats and yet fail every poll. */
function retryRefresh(step: MonitorStep, { atMs, periodMs, reachability }: MonitorFacts): MonitorStep {
  const { retry } = step.state;
  if (retry === undefined || atMs < retry.atMs) return step;
  if (isReachable(reachability) || retry.delayMs >= periodMs) return next(step, { retry: undefined });
  if (!isUnreachable(reachability)) return step;
  return next(step, { retry: { atMs: atMs + retry.delayMs, delayMs: 2 * retry.delayMs } }, { do: "refresh" });
}

/**
 * A busy peer can answer heartbeats while a serial check or a transfer times out. No relay is used then, and if its serial
 * stays the same, nothing else would fetch its view before the next poll. Backs off, because TCP may be blocked for good.
 */
function recheckUntilTransferred(step: MonitorStep, facts: MonitorFacts): MonitorStep {
  const { atMs, periodMs, isKeyed, isTransferred, isChecking } = facts;
  const { recheck } = step.state;
  if (isTransferred || (isKeyed && recheck === undefined))
    return next(step, { recheck: firstRecheck(facts) });
  if (recheck === undefined || atMs < recheck.atMs || recheck.delayMs >= periodMs) return step;
  if (isChecking || !isServing(step.state)) return step;
  const { delayMs } = recheck;
  return next(step, { recheck: { atMs: atMs + delayMs, delayMs: 2 * delayMs } }, { do: "recheck" });
}

function firstRecheck({ atMs, heartbeatMs }: MonitorFacts): Backoff {
  return { atMs: atMs + 2 * heartbeatMs, delayMs: 2 * heartbeatMs };
}

function setAnswersQueries(step: MonitorStep, answersQueries: boolean): MonitorStep {
  if (answersQueries === step.state.answersQueries) return step;
  return next(step, { answersQueries }, { do: "update relaying" });
}

function setTimer(timer: MonitorTimer, delayMs?: number): MonitorEffect {
  return { do: "set timer", timer, ...(delayMs !== undefined && { delayMs }) };
}

/** Continues a step with more changes and effects. */
function next(
  step: MonitorStep,
  changes: Partial<MonitorState>,
  ...effects: readonly MonitorEffect[]
): MonitorStep {
  return { state: { ...step.state, ...changes }, effects: [...step.effects, ...effects] };
}
