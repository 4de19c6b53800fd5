import type { ApiError, KubeClient, RequestOptions } from "@meridian/controller";
import { isForbidden, isNotFound, leaseType, type Lease } from "@meridian/kube";
import type { Clock } from "@meridian/runtime";
import { operatorLeaseName } from "../../src/state/leader-lease.ts";
import { isServerError } from "./collection.ts";

/** The operator's Lease, as last read. */
export interface OperatorLiveness {
  /** Empty after a clean shutdown. */
  readonly holder: string;
  readonly renewTime: string;
  readonly durationSeconds: number;
  readonly alive: boolean;
}

/** How long a suspected operator may go without a renewal. A running one renews at least every 5 s. */
const overdueMs = 7_000;
/** When suspicion starts, an older reading is discarded, because it may predate the operator's last renewal. */
const recentMs = 1_000;

/**
 * Polls the operator's Lease. The first reading has to compare `renewTime` with this machine's clock. After that, only
 * whether it changes matters, so that clock skew cannot mislead.
 *
 * Peers notice a dead operator long before its Lease expires, but a blocked port looks the same to them. So a suspected
 * operator counts as alive if it renews the Lease once more, and as dead as soon as that renewal is overdue.
 */
export class LeaseMonitor {
  readonly #clock: Clock;
  #liveness: OperatorLiveness | undefined;
  /** When the Lease was last renewed and last read, in monotonic milliseconds. */
  #renewedAtMs = 0;
  #readAtMs = 0;
  #failure: unknown;
  /** Set while the operator is suspected, with the first `renewTime` that was read since then. */
  #suspicion: { renewTime: string | undefined } | undefined;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** `undefined` if there is no Lease, as with k8gb, or if RBAC hides it. A server error keeps the last reading. */
  get liveness(): OperatorLiveness | undefined {
    return this.#liveness;
  }

  get isDenied(): boolean {
    return isForbidden(this.#failure);
  }

  get failure(): ApiError | undefined {
    return isServerError(this.#failure) ? this.#failure : undefined;
  }

  /** Whether the operator is suspected, and its next renewal is neither seen nor overdue. */
  get isAwaitingRenewal(): boolean {
    // While the Lease cannot be read, waiting would decide nothing.
    if (this.#failure !== undefined) return false;
    return this.#liveness?.alive === true && this.#isSuspectedAt(this.#liveness.renewTime);
  }

  setSuspected(isSuspected: boolean): void {
    const isRecent = this.#clock.monotonicMs() - this.#readAtMs <= recentMs;
    if (isSuspected) this.#suspicion ??= { renewTime: isRecent ? this.#liveness?.renewTime : undefined };
    else this.#suspicion = undefined;
  }

  /** @throws ApiError if the API server does not respond, or rejects the credentials */
  async poll(client: KubeClient, namespace: string, options: RequestOptions): Promise<void> {
    try {
      this.#observe(await client.get(leaseType, { namespace, name: operatorLeaseName }, options));
      this.#failure = undefined;
    } catch (error) {
      if (!isForbidden(error) && !isNotFound(error) && !isServerError(error)) throw error;
      if (!isServerError(error)) this.#liveness = undefined;
      this.#failure = error;
    }
  }

  /** Whether the operator is suspected, and `renewTime` shows no renewal since then. */
  #isSuspectedAt(renewTime: string): boolean {
    return this.#suspicion !== undefined && (this.#suspicion.renewTime ?? renewTime) === renewTime;
  }

  #observe({ spec }: Lease): void {
    const holder = spec?.holderIdentity ?? "";
    const renewTime = spec?.renewTime ?? "";
    const durationSeconds = spec?.leaseDurationSeconds ?? 0;
    this.#readAtMs = this.#clock.monotonicMs();
    if (renewTime !== this.#liveness?.renewTime) {
      const ageMs = this.#liveness === undefined ? Math.max(0, this.#clock.now() - Date.parse(renewTime)) : 0;
      this.#renewedAtMs = this.#readAtMs - ageMs;
    }
    if (this.#suspicion !== undefined) this.#suspicion.renewTime ??= renewTime;
    const validMs = this.#isSuspectedAt(renewTime) ? overdueMs : durationSeconds * 1000;
    const alive = holder !== "" && this.#readAtMs < this.#renewedAtMs + validMs;
    this.#liveness = { holder, renewTime, durationSeconds, alive };
  }
}
