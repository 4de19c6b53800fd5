import { hasTargets, publicTargets } from "../../names/address-family.ts";
import { joinMessages } from "../../text/short-text.ts";
import type { HostPlan } from "../host-plan.ts";
import type { DeferralRule } from "../decision.ts";
import { fallbackText, isDeferralRule } from "../strategy.ts";
import { messagePartsMax, outcome, type ConditionOutcome } from "./condition-types.ts";

interface Diversion {
  readonly reason: DeferralRule | "AllClustersDown";
  readonly message: string;
}

/** Present only while something other than the strategy and the clusters' health shapes an answer. */
export function diverted(hosts: readonly HostPlan[]): ConditionOutcome | undefined {
  const outages: Diversion[] = [];
  const deferrals: Diversion[] = [];
  for (const host of hosts) {
    if (outages.length >= messagePartsMax) break;
    // The decision of a held host is not served.
    if (host.held) continue;
    for (const each of diversions(host)) (each.reason === "AllClustersDown" ? outages : deferrals).push(each);
  }
  // An outage comes first, so that another host's drain cannot hide it.
  const causes = outages.concat(deferrals.slice(0, messagePartsMax));
  if (causes.length === 0) return undefined;
  const message = joinMessages(causes.map((cause) => cause.message));
  return outcome("Diverted", "True", { reason: causes[0]!.reason, message });
}

function diversions({ host, exposed, decision }: HostPlan): readonly Diversion[] {
  const { internal, external } = decision?.audiences ?? {};
  // A host that has no public address at all is meant only for internal clients.
  const isPublic = (): boolean => hasTargets(publicTargets(exposed)) || external?.fallback !== undefined;
  if (external?.targets.size === 0 && internal?.targets.size !== 0 && isPublic())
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
