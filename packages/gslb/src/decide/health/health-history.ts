import type { CheckVerdict } from "./health-check-state.ts";

/** What a host's health depends on from the past. The labels of its records keep it across a restart. */
export interface HealthHistory {
  /** The addresses that fail this cluster's probes. */
  readonly failures: ReadonlyMap<string, CheckVerdict>;
  /** Whether there are such addresses, and none is published. */
  readonly isFailingEverywhere: boolean;
  /** The addresses that a majority of the outside observers see fail. */
  readonly outsideFailures: ReadonlySet<string>;
  /** Whether there are such addresses, and none is published. */
  readonly isWithdrawnEverywhere: boolean;
  readonly hadCertificate: boolean;
  /** See `BackendState.baseline`. By the Service's `namespace/name`. */
  readonly baselines: ReadonlyMap<string, number>;
}
