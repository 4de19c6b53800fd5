import { hasTargets, publicTargets } from "../../names/address-family.ts";
import type { HostPlan } from "../host-plan.ts";
import type { DeferralRule } from "../decision.ts";
import { fallbackText, isDeferralRule } from "../strategy.ts";
import { outcome, type ConditionOutcome } from "./condition-types.ts";

/** Present only while something other than the strategy and the clusters' health shapes an answer. */
export function diverted(hosts: readonly HostPlan[]): ConditionOutcome | undefined {
  // The decision of a held host is not served.
  const all = hosts.filter(({ held }) => !held).flatMap(diversions);
  if (all.length === 0) return undefined;
  // An outage comes first, so that another host's drain cannot hide it.
  const causes = all.toSorted(
    (a, b) => Number(b.reason === "AllClustersDown") - Number(a.reason === "AllClustersDown"),
  );
  const message = causes.map((cause) => cause.message).join("; ");
  return outcome("Diverted", "True", { reason: causes[0]!.reason, message });
}

function diversions({ host, exposed, decision }: HostPlan): readonly {
  readonly reason: DeferralRule | "AllClustersDown";
  readonly message: string;
}[] {
  const { internal, external } = decision?.audiences ?? {};
  // A host that has no public address at all is meant only for internal clients.
  const isPublic = hasTargets(publicTargets(exposed)) || external?.fallback !== undefined;
  if (external?.targets.size === 0 && internal?.targets.size !== 0 && isPublic)
    return [
      {
        reason: "AllClustersDown",
        message: `${host}: no cluster with a public address is healthy, so only internal clients are served`,
      },
    ];
  if (decision?.fallback !== undefined)
    return [{ reason: "AllClustersDown", message: `${host}: ${fallbackText(decision.fallback)}` }];
  return (decision?.reasons ?? []).flatMap(({ rule, text }) =>
    isDeferralRule(rule) ? [{ reason: rule, message: `${host}: ${text}` }] : [],
  );
}
