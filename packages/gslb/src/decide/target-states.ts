import { addressFamilies, type AddressFamily } from "../names/address-family.ts";
import { idleRole, type AnswerRole } from "./answer-role.ts";
import { withoutFailing } from "./health/health-check-plan.ts";
import type { HostPlan } from "./host-plan.ts";
import { usableTargets } from "./peer-view.ts";
import type { Reason } from "./decision.ts";
import { preferredClusters } from "./strategy.ts";

/** The metric label for a role. `drained` includes weight 0 while another cluster has a positive weight. */
export type TargetState = Exclude<AnswerRole, "delayed"> | "recovering";

export interface ClusterTargets {
  readonly geoTag: string;
  readonly family: AddressFamily;
  readonly state: TargetState;
  /** Number of usable addresses. 0 if the state is `unhealthy`, `unreachable` or `unknown`. */
  readonly count: number;
}

/** The state of every cluster for a host, with one entry per geo tag and family. Empty if the host has no decision. */
export function targetStatesOf(
  host: HostPlan,
  self: string,
  weights: Readonly<Record<string, number>> = {},
): ClusterTargets[] {
  const { decision } = host;
  if (decision === undefined) return [];
  const isWeighted = preferredClusters(decision).some((tag) => (weights[tag] ?? 0) > 0);
  return decision.reasons.flatMap((reason) =>
    addressFamilies.map((family) => {
      const state = stateOf(reason, family, isWeighted && weights[reason.geoTag] === 0);
      const isUsable = state !== "unhealthy" && state !== "unreachable" && state !== "unknown";
      return {
        geoTag: reason.geoTag,
        family,
        state,
        count: isUsable ? countOf(host, reason.geoTag, { self, family }) : 0,
      };
    }),
  );
}

function countOf(
  host: HostPlan,
  geoTag: string,
  { self, family }: { readonly self: string; readonly family: AddressFamily },
): number {
  if (geoTag === self) return withoutFailing(host.exposed, host.check)[family].length;
  const views = host.views.filter((view) => view.geoTag === geoTag && view.family === family);
  return views.reduce((sum, view) => sum + usableTargets(view).length, 0);
}

function stateOf(reason: Reason, family: AddressFamily, hasZeroWeight: boolean): TargetState {
  const { picked, rule } = reason;
  if (picked && reason.family === family) return "serving";
  if (picked && reason.family === undefined) return hasZeroWeight ? "drained" : "serving";
  const role = idleRole(rule);
  return role === "delayed" ? "recovering" : role;
}
