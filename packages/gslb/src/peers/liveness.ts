/**
 * The failure detector behind a peer's heartbeat. Times are monotonic milliseconds.
 *
 *     from             to        when
 *     any              alive     a probe is answered
 *     alive            suspect   a probe is unanswered for the retransmission timeout
 *     suspect          alive     any other query is answered
 *     suspect          dead      the last retry is unanswered
 *     unknown          dead      another cluster reaches the peer, so this link is at fault
 *     dead             unknown   any other query is answered: the peer may be dropping probes, so polling decides
 *
 * Suspicion is measured in retries and not in time, so a stall of this process does not count against the peer.
 */
export interface Liveness {
  readonly status: "unknown" | "alive" | "suspect" | "dead";
  /** When the next `timer` input is due. */
  readonly dueMs: number;
  /** When the latest probe was sent, if the peer has not responded since. */
  readonly unansweredAtMs: number | undefined;
  /** While suspect, how many more probes are sent before the verdict. */
  readonly retriesLeft: number;
  /** While suspect, how many more times a stall of this process may postpone the verdict. */
  readonly postponementsLeft: number;
  /** The smoothed round-trip time and its variation (RFC 6298). Absent before the first response. */
  readonly roundTrip: { readonly meanMs: number; readonly variationMs: number } | undefined;
  /** A moving average of the fraction of probes that are lost while the peer is up. */
  readonly lossRate: number;
}

export type LivenessInput =
  | { readonly seen: "timer"; readonly atMs: number }
  | {
      readonly seen: "probe response";
      readonly atMs: number;
      readonly sentAtMs: number;
      /** How many earlier probes are still unanswered. */
      readonly missed: number;
    }
  | { readonly seen: "other response" | "link down"; readonly atMs: number };

export interface LivenessStep {
  readonly state: Liveness;
  readonly sendsProbe: boolean;
}

/** A timer that fires later than this means that the process was stalled, and may have responses still to read. */
export const stallMs = 100;
/** How often stalls may postpone a verdict or repeat a query. Limited, so that an overloaded process still drops a dead peer. */
export const maxStalls = 8;

const minTimeoutMs = 100;
const maxTimeoutMs = 3000;
/** The interval between retries, as a fraction of the heartbeat interval: 60 ms by default. */
const retryFraction = 0.12;
/** A peer may pause for this long, or for two heartbeat intervals if that is longer. */
const minPauseMs = 1000;
/** The accepted probability that packet loss alone explains the unanswered probes. */
const falseVerdictProbability = 1e-9;
const minProbes = 8;
const maxProbes = 60;
const lossGain = 1 / 64;
/** A longer run of unanswered probes is an outage, and says little about the loss rate. */
const maxCountedMisses = 4;

export function initialLiveness(atMs: number): Liveness {
  return {
    status: "unknown",
    dueMs: atMs,
    unansweredAtMs: undefined,
    retriesLeft: 0,
    postponementsLeft: maxStalls,
    roundTrip: undefined,
    lossRate: 0,
  };
}

export function livenessStep(state: Liveness, input: LivenessInput, intervalMs: number): LivenessStep {
  switch (input.seen) {
    case "timer":
      return afterTimer(state, input.atMs, intervalMs);
    case "probe response": {
      // A response that ends an outage may have waited in the peer's socket buffer.
      const isSample = state.status !== "dead" && (state.status !== "unknown" || input.missed === 0);
      const measured = isSample ? afterSample(state, input) : state;
      return { state: alive(measured, input.atMs, intervalMs), sendsProbe: false };
    }
    case "link down":
      return { state: state.status === "unknown" ? { ...state, status: "dead" } : state, sendsProbe: false };
    case "other response":
      if (state.status === "dead") return afterTimer({ ...state, status: "unknown" }, input.atMs, intervalMs);
      return {
        state: state.status === "suspect" ? alive(state, input.atMs, intervalMs) : state,
        sendsProbe: false,
      };
  }
}

/** How long a probe may be unanswered before the peer is suspect. */
export function timeoutMs({ roundTrip }: Liveness): number {
  if (roundTrip === undefined) return minPauseMs;
  return Math.min(maxTimeoutMs, roundTrip.meanMs + Math.max(minTimeoutMs, 4 * roundTrip.variationMs));
}

/** The longest time from the peer's last response to the verdict, unless this process stalls. */
export function maxSilenceMs(state: Liveness, intervalMs: number): number {
  return intervalMs + timeoutMs(state) + (retries(state, intervalMs) + 1) * intervalMs * retryFraction;
}

/**
 * How many probes follow the first retry. A pause can begin just after a run of losses, so the two allowances add up. The
 * variation of the round trip does not count: a peer that resumes answers all the retries of its pause, and one is enough.
 */
function retries(state: Liveness, intervalMs: number): number {
  const roundTripMs = Math.min(timeoutMs(state), (state.roundTrip?.meanMs ?? Infinity) + minTimeoutMs);
  const pauseMs = Math.max(minPauseMs, 2 * intervalMs) + roundTripMs;
  return probesForLoss(state.lossRate) - 2 + Math.floor(pauseMs / (intervalMs * retryFraction));
}

function afterTimer(state: Liveness, atMs: number, intervalMs: number): LivenessStep {
  const probe = (next: Partial<Liveness>, waitMs: number): LivenessStep => ({
    state: { ...state, ...next, unansweredAtMs: atMs, dueMs: atMs + waitMs },
    sendsProbe: true,
  });
  const retryMs = intervalMs * retryFraction;
  switch (state.status) {
    case "unknown":
    case "dead":
      return probe({}, intervalMs);
    case "alive": {
      if (state.unansweredAtMs === undefined) return probe({}, timeoutMs(state));
      const retriesLeft = retries(state, intervalMs);
      return probe({ status: "suspect", retriesLeft, postponementsLeft: maxStalls }, retryMs);
    }
    case "suspect": {
      // After a stall, allow a whole round trip in which this process is running.
      const afterStall = Math.ceil(timeoutMs(state) / retryMs);
      const isStalled = atMs - state.dueMs > stallMs;
      if (isStalled && state.retriesLeft <= afterStall && state.postponementsLeft > 0)
        return probe({ retriesLeft: afterStall, postponementsLeft: state.postponementsLeft - 1 }, retryMs);
      if (state.retriesLeft === 0) return probe({ status: "dead" }, intervalMs);
      return probe({ retriesLeft: state.retriesLeft - 1 }, retryMs);
    }
  }
}

/** How many consecutive probes must be unanswered to rule out packet loss. */
function probesForLoss(lossRate: number): number {
  const probes = Math.ceil(Math.log(falseVerdictProbability) / Math.log(lossRate));
  return Math.min(maxProbes, Math.max(minProbes, probes));
}

function alive(state: Liveness, atMs: number, intervalMs: number): Liveness {
  const dueMs =
    state.unansweredAtMs === undefined ? state.dueMs : Math.max(atMs, state.unansweredAtMs + intervalMs);
  return { ...state, status: "alive", unansweredAtMs: undefined, retriesLeft: 0, dueMs };
}

function afterSample(
  state: Liveness,
  { atMs, sentAtMs, missed }: Extract<LivenessInput, { readonly seen: "probe response" }>,
): Liveness {
  const deliveryRate = (1 - state.lossRate) * (1 - lossGain) ** Math.min(missed, maxCountedMisses);
  const lossRate = (1 - deliveryRate) * (1 - lossGain);
  // Limited, so that one pause of either process does not slow detection, while a slower link is still learned quickly.
  const sampleMs = Math.min(atMs - sentAtMs, 2 * timeoutMs(state));
  const { meanMs, variationMs } = state.roundTrip ?? { meanMs: sampleMs, variationMs: sampleMs / 2 };
  const roundTrip = {
    meanMs: meanMs + (sampleMs - meanMs) / 8,
    variationMs: variationMs + (Math.abs(sampleMs - meanMs) - variationMs) / 4,
  };
  return { ...state, lossRate, roundTrip };
}
