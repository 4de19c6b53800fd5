import type { KubeObject } from "@meridian/kube";
import type { KubeClient } from "../client/kube-client.ts";
import { ControllerError } from "../controller-error.ts";
import type { EventNote } from "../events/event-correlation.ts";

/** Options for a `LeaderElector`. The default timings are client-go's. */
export interface LeaderElectionOptions {
  readonly client: Pick<KubeClient, "get" | "create" | "update">;
  /** The Lease's namespace. */
  readonly namespace: string;
  /** The Lease's name, which must be the same for all candidates. */
  readonly name: string;
  /** This candidate's name, usually the Pod name. A random suffix makes its identity unique. */
  readonly candidate: string;
  /** How long other candidates wait for a renewal before taking over. A multiple of 1000. Default 15,000. */
  readonly leaseDurationMs?: number;
  /** How long the leader keeps leading without a successful renewal. Default 10,000. */
  readonly renewDeadlineMs?: number;
  /** The interval between renewals. Acquisition is retried after 1 to 2.2 times this. Default 2,000. */
  readonly retryPeriodMs?: number;
  /** Returns annotations to set on the Lease with each renewal. Those whose value is `undefined` are removed. */
  readonly annotations?: () => Readonly<Record<string, string | undefined>>;
  /** An `EventRecorder`, which records Events on the Lease when this candidate starts and stops leading. */
  readonly events?: { record(about: KubeObject, note: EventNote): void };
}

export interface ElectionTimes {
  readonly leaseDurationMs: number;
  readonly renewDeadlineMs: number;
  readonly retryPeriodMs: number;
}

/** The maximum jitter added to an acquisition retry, as a multiple of `retryPeriodMs`. */
export const retryJitter = 1.2;

/** @throws ControllerError `InvalidElection` if the timings could allow two leaders, or prevent renewal */
export function electionTimes(options: Partial<ElectionTimes>): ElectionTimes {
  const { leaseDurationMs = 15_000, renewDeadlineMs = 10_000, retryPeriodMs = 2_000 } = options;
  const problems: string[] = [];
  if (!(retryPeriodMs > 0)) problems.push(`retryPeriodMs (${retryPeriodMs}) must be greater than 0`);
  if (!(leaseDurationMs >= 1000 && leaseDurationMs % 1000 === 0)) {
    problems.push(
      `leaseDurationMs (${leaseDurationMs}) must be a positive multiple of 1000, because a Lease stores whole seconds`,
    );
  }
  if (!(leaseDurationMs > renewDeadlineMs)) {
    problems.push(
      `leaseDurationMs (${leaseDurationMs}) must be greater than renewDeadlineMs (${renewDeadlineMs})`,
    );
  }
  if (!(renewDeadlineMs > retryPeriodMs * retryJitter)) {
    problems.push(
      `renewDeadlineMs (${renewDeadlineMs}) must be greater than ${retryJitter} times retryPeriodMs (${retryPeriodMs})`,
    );
  }
  if (problems.length > 0) throw new ControllerError("InvalidElection", problems.join("; "));
  return { leaseDurationMs, renewDeadlineMs, retryPeriodMs };
}
