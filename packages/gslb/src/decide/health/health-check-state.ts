import { thresholdMax, type HealthCheck, type RestrictedOption } from "./health-check-settings.ts";

/** Why a probe failed. Tenants see it, so it does not tell a closed port from a filtered one, or show a status code. */
export type CheckFailure = (typeof checkFailures)[number];

export const checkFailures = [
  "no response",
  "certificate not accepted",
  "unexpected status code",
  "unexpected body",
  "not serving",
  // The address is new, and the host's other addresses were all failing.
  "not passed yet",
] as const;

/** What a probe observed. `status` is absent for a TCP probe. */
export type ProbeResult =
  | {
      readonly kind: "responded";
      readonly status?: number;
      readonly mismatch?: "unexpected body" | "not serving";
    }
  | { readonly kind: "failed"; readonly cause: CheckFailure; readonly detail: string };

/** The verdict of a check on one address of one host. Only `failing` withdraws the address. */
export interface CheckVerdict {
  /**
   * - `unknown`: neither the rise nor the fall count has been reached yet.
   * - `disabled`: the administrator has not enabled checks, or has not allowed the options in `forbidden`.
   * - `notAllowed`: the address is outside the networks that may be checked.
   */
  readonly state: "unknown" | "passing" | "failing" | "disabled" | "notAllowed";
  /** Why the address is failing. */
  readonly cause?: CheckFailure;
  readonly forbidden?: readonly RestrictedOption[];
}

/** What a peer or witness sees at an address of another cluster. */
export interface Observation {
  readonly observer: string;
  /** `notAllowed`: the observer does not probe the address, and is not counted. */
  readonly state: "unknown" | "passing" | "failing" | "notAllowed";
  readonly cause?: CheckFailure;
}

/** The outside observers' combined verdict on one address. */
export interface OutsideVerdict {
  /** Sorted by observer. Absent while the operator starts, when the stored verdict holds. */
  readonly observations?: readonly Observation[];
  /** Whether a strict majority sees it fail. */
  readonly isFailing: boolean;
  /** False for a failing address if no other would remain in any cluster. */
  readonly isWithdrawn: boolean;
}

/** A verdict and the probes that may change it. */
export interface CheckProgress {
  readonly verdict: CheckVerdict;
  /** The outcomes of the latest probes with the current settings, oldest first. */
  readonly recent: readonly (CheckFailure | "passed")[];
}

/** Counts one probe. The verdict is the same object unless it changed. */
export function afterProbe(before: CheckProgress, result: ProbeResult, check: HealthCheck): CheckProgress {
  const outcome = outcomeOf(result, check);
  const recent = [...before.recent, outcome].slice(-thresholdMax);
  const { verdict } = before;
  const endsWith = (count: number, matches: (each: typeof outcome) => boolean): boolean =>
    recent.length >= count && recent.slice(-count).every(matches);

  if (outcome === "passed") {
    const rises = verdict.state !== "passing" && endsWith(check.rise, (each) => each === "passed");
    return { verdict: rises ? { state: "passing" } : verdict, recent };
  }
  // The cause is part of the status, so it changes only once it has been steady for at least two probes.
  const changes =
    verdict.state === "failing"
      ? verdict.cause !== outcome && endsWith(Math.max(2, check.fall), (each) => each === outcome)
      : endsWith(check.fall, (each) => each !== "passed");
  return { verdict: changes ? { state: "failing", cause: outcome } : verdict, recent };
}

function outcomeOf(result: ProbeResult, { http }: HealthCheck): CheckFailure | "passed" {
  if (result.kind === "failed") return result.cause;
  const { status = 0 } = result;
  const isAccepted = http?.statusCodes.some(([from, to]) => status >= from && status <= to) ?? true;
  return isAccepted ? (result.mismatch ?? "passed") : "unexpected status code";
}
