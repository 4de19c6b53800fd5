import type { KubeClient, RequestOptions } from "@meridian/controller";
import { isForbidden, isNotFound, leaseType, type Lease } from "@meridian/kube";
import type { Clock } from "@meridian/runtime";
import { operatorLeaseName } from "../../fleet/cluster-state.ts";

/** The operator's Lease, as last read. */
export interface OperatorLiveness {
  /** Empty after a clean shutdown. */
  readonly holder: string;
  readonly renewTime: string;
  readonly durationSeconds: number;
  readonly alive: boolean;
}

/**
 * Polls the operator's Lease. The first reading has to compare `renewTime` with this machine's clock. After that, only
 * whether it changes matters, so that clock skew cannot mislead.
 */
export class LeaseMonitor {
  readonly #clock: Clock;
  #liveness: OperatorLiveness | undefined;
  #expiresAtMs = 0;
  #isDenied = false;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** `undefined` if there is no Lease, as with k8gb, or if it may not be read. */
  get liveness(): OperatorLiveness | undefined {
    return this.#liveness;
  }

  get isDenied(): boolean {
    return this.#isDenied;
  }

  /** @throws ApiError if the API server does not respond, or rejects the credentials */
  async poll(client: KubeClient, namespace: string, options: RequestOptions): Promise<void> {
    try {
      this.#observe(await client.get(leaseType, { namespace, name: operatorLeaseName }, options));
      this.#isDenied = false;
    } catch (error) {
      if (!isForbidden(error) && !isNotFound(error)) throw error;
      this.#liveness = undefined;
      this.#isDenied = isForbidden(error);
    }
  }

  #observe({ spec }: Lease): void {
    const holder = spec?.holderIdentity ?? "";
    const renewTime = spec?.renewTime ?? "";
    const durationSeconds = spec?.leaseDurationSeconds ?? 0;
    const nowMs = this.#clock.monotonicMs();
    if (renewTime !== this.#liveness?.renewTime) {
      const ageMs = this.#liveness === undefined ? Math.max(0, this.#clock.now() - Date.parse(renewTime)) : 0;
      this.#expiresAtMs = nowMs - ageMs + durationSeconds * 1000;
    }
    this.#liveness = {
      holder,
      renewTime,
      durationSeconds,
      alive: holder !== "" && nowMs < this.#expiresAtMs,
    };
  }
}
