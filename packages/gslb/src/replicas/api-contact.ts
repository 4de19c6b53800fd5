import { absentIfNotFound, type KubeClient } from "@meridian/controller";
import { leaseType } from "@meridian/kube";
import { Wakeup, type Clock } from "@meridian/runtime";
import { operatorLeaseName } from "../state/leader-lease.ts";
import type { ReplicaState } from "./replica-state.ts";

export interface ApiContactOptions {
  readonly client: Pick<KubeClient, "get">;
  readonly namespace: string;
  /** The age of the snapshot while the operator answers from it. */
  readonly snapshotAgeSeconds: () => number | undefined;
}

const probeMs = 2_000;
/** Longer than one interval and a slow response. */
const lostMs = 2 * probeMs;
/** Longer than an informer's backoff. */
const catchUpMs = 45_000;

/** Tracks whether this replica reaches the API server. An idle watch cannot show that, so it reads the Lease. */
export class ApiContact {
  readonly #clock: Pick<Clock, "monotonicMs" | "after">;
  readonly #options: ApiContactOptions;
  readonly #due = new Wakeup();
  #answeredProbeSentAtMs = -Infinity;
  #startedAtMs = 0;
  #reachedAtMs: number | undefined;
  #regainedAtMs = -Infinity;
  #hasFailed = false;

  constructor(clock: Pick<Clock, "monotonicMs" | "after">, options: ApiContactOptions) {
    this.#clock = clock;
    this.#options = options;
  }

  get state(): Pick<ReplicaState, "lostSeconds" | "isCatchingUp" | "isRestored"> {
    const snapshotSeconds = this.#reachedAtMs === undefined ? this.#options.snapshotAgeSeconds() : undefined;
    if (snapshotSeconds !== undefined)
      return { lostSeconds: Math.max(1, snapshotSeconds), isCatchingUp: false, isRestored: true };
    const nowMs = this.#clock.monotonicMs();
    const ageMs = nowMs - (this.#reachedAtMs ?? this.#startedAtMs);
    // Without a failed request, the gap was a pause of this process.
    if (this.#hasFailed && ageMs >= lostMs)
      return { lostSeconds: Math.floor(ageMs / 1000), isCatchingUp: false, isRestored: false };
    return { lostSeconds: 0, isCatchingUp: nowMs < this.#regainedAtMs + catchUpMs, isRestored: false };
  }

  /** When the last successful request was sent, in monotonic milliseconds. */
  get answeredProbeSentAtMs(): number {
    return this.#answeredProbeSentAtMs;
  }

  /** Sends the next request without waiting for the interval. */
  probeNow(): void {
    this.#due.wake();
  }

  async run(signal: AbortSignal): Promise<void> {
    const { client, namespace } = this.#options;
    this.#startedAtMs = this.#clock.monotonicMs();
    while (!signal.aborted) {
      const sentAtMs = this.#clock.monotonicMs();
      try {
        const name = operatorLeaseName;
        await absentIfNotFound(client.get(leaseType, { namespace, name }, { signal, deadlineMs: probeMs }));
        if (this.state.lostSeconds > 0) this.#regainedAtMs = this.#clock.monotonicMs();
        this.#reachedAtMs = this.#clock.monotonicMs();
        this.#answeredProbeSentAtMs = sentAtMs;
        this.#hasFailed = false;
      } catch {
        this.#hasFailed = true;
      }
      const waitMs = Math.max(0, sentAtMs + probeMs - this.#clock.monotonicMs());
      const cancel = this.#clock.after(waitMs, () => this.#due.wake());
      await this.#due.wait(signal);
      cancel();
    }
  }
}
