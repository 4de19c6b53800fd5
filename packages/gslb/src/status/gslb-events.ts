import type { EventNote } from "@meridian/controller";
import { controllerOf, findCondition, type Condition, type KubeObject } from "@meridian/kube";
import { reportedHostsMax, type PlanChanges } from "../decide/cluster-change.ts";
import { isAlias } from "../decide/conditions/condition-types.ts";
import type { GslbPlan } from "../decide/plan-gslb.ts";
import type { Decision } from "../decide/decision.ts";
import { fallbackText } from "../decide/strategy.ts";
import { canonicalName } from "../names/dns-name.ts";

/** Reasons that only follow from another condition, and so get no event of their own. */
const consequences: readonly string[] = ["NothingToPublish", "NotAccepted", "NoPrimary"];

/** Reasons that an annotated Ingress's annotations can cause. */
const annotationReasons: readonly string[] = [
  "InvalidAnnotation",
  "UnknownCluster",
  "AcceptedWithWarnings",
  "NoWeights",
];

interface ConditionedStatus {
  readonly conditions?: readonly Condition[];
}

/**
 * Events for changed conditions: one for each that became bad or has a new reason or message, and one for each that
 * recovered. A new object that is healthy gets none.
 */
export function conditionEvents(
  before: ConditionedStatus | undefined,
  after: ConditionedStatus,
): readonly EventNote[] {
  const notes: EventNote[] = [];
  for (const condition of after.conditions ?? []) {
    if (isAlias(condition)) continue;
    const old = findCondition(before?.conditions, condition.type);
    const isSame =
      old?.status === condition.status &&
      old.reason === condition.reason &&
      old.message === condition.message;
    const isGood = condition.status === "True" && condition.reason !== "AcceptedWithWarnings";
    if (isSame || condition.status === "Unknown" || consequences.includes(condition.reason)) continue;
    if (!isGood) notes.push({ type: "Warning", ...wording(condition) });
    else if (old?.status === "False")
      notes.push({
        type: "Normal",
        reason: condition.reason,
        message: `${condition.type} is True again: ${condition.message}`,
      });
  }
  return notes;
}

/** The objects on which a Gslb's event is recorded. Users of an annotated Ingress may never look at its generated Gslb. */
export function eventSubjects(gslb: KubeObject, { reason }: EventNote): readonly KubeObject[] {
  const owner = controllerOf(gslb);
  if (owner?.kind !== "Ingress" || !annotationReasons.includes(reason)) return [gslb];
  const { apiVersion, kind, name, uid } = owner;
  return [gslb, { apiVersion, kind, metadata: { name, namespace: gslb.metadata.namespace ?? "", uid } }];
}

/** An event for each host whose serving clusters changed, with the reason. */
export function clusterChangeEvents({ clusters, after }: PlanChanges): readonly EventNote[] {
  return clusters.slice(0, reportedHostsMax).map(({ host, from, to, decision }) => ({
    type: to.length === 0 ? "Warning" : "Normal",
    reason: "ClustersChanged",
    message: isServed(host, after)
      ? `${host} is ${changeText(from, to)}: ${reasonsText(decision)}`
      : `${host} would be ${changeText(from, to)}, but its records are not served (see the Programmed condition): ${reasonsText(decision)}`,
  }));
}

function reasonsText({ reasons, fallback }: Decision): string {
  return [...reasons.map(({ text }) => text), ...(fallback ? [fallbackText(fallback)] : [])].join("; ");
}

/** False if another DNSEndpoint takes the place of the Gslb's records for a host. */
function isServed(host: string, { records, recordRefusals }: GslbPlan): boolean {
  return records !== undefined && recordRefusals?.has(canonicalName(host)) !== true;
}

/** Two events keep k8gb's reason and message format, because users search for them. */
function wording(condition: Condition): Pick<EventNote, "reason" | "message"> {
  if (condition.type !== "ResolvedRefs" || condition.reason === "AddressesMissing")
    return { reason: condition.reason, message: condition.message };
  return condition.reason === "ExposedAddressesUnresolved"
    ? {
        reason: "ExposedIPResolutionError",
        message: `getting load balancer exposed IPs (${condition.message})`,
      }
    : { reason: "ReconcileError", message: `error resolving references (${condition.message})` };
}

function changeText(from: readonly string[], to: readonly string[]): string {
  if (to.length === 0) return `no longer answered from ${from.join(", ")}, and has no healthy cluster left`;
  if (from.length === 0) return `answered from ${to.join(", ")} after having no healthy cluster`;
  return `answered from ${to.join(", ")} instead of ${from.join(", ")}`;
}
