import { parseObjectKey } from "@meridian/kube";
import type { ClusterChange, PlanChanges } from "../decide/cluster-change.ts";
import type { GslbPlan } from "../decide/plan-gslb.ts";
import type { GslbObserver } from "../reconcile/gslb-observer.ts";

/** Counters for one Gslb, since it was created or the operator started. */
export interface GslbCounts {
  readonly namespace: string;
  readonly name: string;
  /** Successful reconciles. */
  passes: number;
  /** Reconciles that failed, or ended with Accepted or ResolvedRefs False. */
  errors: number;
  readonly changes: Map<ClusterChange["cause"], number>;
}

export class GslbCounters implements GslbObserver {
  readonly #counts = new Map<string, GslbCounts>();

  get counts(): Iterable<GslbCounts> {
    return this.#counts.values();
  }

  onReconciled(key: string, { after, clusters }: PlanChanges): void {
    const counts = this.#of(key);
    if (isBroken(after)) counts.errors += 1;
    else counts.passes += 1;
    for (const { cause } of clusters) counts.changes.set(cause, (counts.changes.get(cause) ?? 0) + 1);
  }

  onFailure(key: string): void {
    this.#of(key).errors += 1;
  }

  onDeleted(key: string): void {
    this.#counts.delete(key);
  }

  #of(key: string): GslbCounts {
    const found = this.#counts.get(key);
    if (found !== undefined) return found;
    const { namespace = "", name } = parseObjectKey(key);
    const counts = { namespace, name, passes: 0, errors: 0, changes: new Map() };
    this.#counts.set(key, counts);
    return counts;
  }
}

/** Whether the Gslb needs a user's intervention, which k8gb counts as an error. */
function isBroken({ status }: GslbPlan): boolean {
  return (status.conditions ?? []).some(
    ({ type, status: verdict }) => verdict === "False" && (type === "Accepted" || type === "ResolvedRefs"),
  );
}
