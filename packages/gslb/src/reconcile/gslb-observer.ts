import type { PlanChanges } from "../decide/cluster-change.ts";

/** Receives reconcile results by `namespace/name`, for metrics and logs. It must not throw. */
export interface GslbObserver {
  /** Called after planning. The plan may not have been written yet. */
  onReconciled(key: string, changes: PlanChanges): void;
  /** Called when a Gslb's records change ahead of its reconcile. */
  onAnswered?(key: string): void;
  /** Called when a reconcile or write has failed and will be retried. */
  onFailure(key: string): void;
  onDeleted(key: string): void;
}
