import type { CheckVerdict } from "./health-check-state.ts";

/** The persisted health state of a host. The labels of its records keep it across a restart. */
export interface HealthHistory {
  /** The addresses that fail this cluster's probes. */
  readonly failures: ReadonlyMap<string, CheckVerdict>;
  /** Whether there are such addresses, and none is published. */
  readonly isFailingEverywhere: boolean;
  /** The addresses that a majority of the outside observers see fail. */
  readonly outsideFailures: ReadonlySet<string>;
  /** Whether the observers have withdrawn all addresses. */
  readonly isWithdrawnEverywhere: boolean;
  readonly hadCertificate: boolean;
  /** See `BackendState.baseline`. By the Service's `namespace/name`. */
  readonly baselines: ReadonlyMap<string, number>;
}
