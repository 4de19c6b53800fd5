import { findCondition, type Condition, type KubeObject } from "@meridian/kube";
import type { ListenerOwner } from "../../../resources/gateway-api.ts";
import { shortText } from "../../../text/short-text.ts";

/** A condition of an object, unless it is about another generation of the spec. */
export function currentCondition(
  { metadata: { generation } }: KubeObject,
  conditions: readonly Condition[] | undefined,
  type: string,
): Condition | undefined {
  const condition = findCondition(conditions, type);
  const observed = condition?.observedGeneration;
  return observed && generation && observed !== generation ? undefined : condition;
}

/** The condition of a Gateway or ListenerSet of this type, if it is current and False. */
export function failedCondition(
  owner: ListenerOwner,
  type: "Accepted" | "Programmed",
): Condition | undefined {
  const condition = currentCondition(owner, owner.status?.conditions, type);
  return condition?.status === "False" ? condition : undefined;
}

/** Why a Gateway does not serve. One that is not accepted but still programmed serves its previous spec. */
export function gatewayFailure(gateway: ListenerOwner): Condition | undefined {
  const isProgrammed = currentCondition(gateway, gateway.status?.conditions, "Programmed")?.status === "True";
  return isProgrammed
    ? undefined
    : (failedCondition(gateway, "Programmed") ?? failedCondition(gateway, "Accepted"));
}

/** Why one listener does not serve. While the whole Gateway is not programmed, its listeners only repeat that. */
export function listenerFailure(owner: ListenerOwner, name: string): Condition | undefined {
  if (failedCondition(owner, "Programmed") !== undefined) return undefined;
  const conditions = owner.status?.listeners?.find((listener) => listener.name === name)?.conditions;
  const [programmed, accepted, conflicted] = ["Programmed", "Accepted", "Conflicted"].map((type) =>
    currentCondition(owner, conditions, type),
  );
  if (programmed?.status === "True") return undefined;
  if (conflicted?.status === "True") return conflicted;
  return [accepted, programmed].find((each) => each?.status === "False" && each.reason !== "Pending");
}

/** `Reason, message`, without the parts that are empty. */
export function conditionText({ reason, message }: Condition): string {
  return shortText([reason, message].filter(Boolean).join(", "));
}
