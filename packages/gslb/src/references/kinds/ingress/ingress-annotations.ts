import { objectKey, type Ingress } from "@meridian/kube";
import * as v from "valibot";
import type { ReferenceProblem } from "../../../decide/gslb-snapshot.ts";
import { failure, fixedResponse, redirect, type Backend } from "../../backend.ts";
import { textCost, type ResolutionCost } from "../../resolution-cost.ts";

// Annotations by which ingress-nginx and the AWS Load Balancer Controller change where an Ingress sends requests.

const nginx = "nginx.ingress.kubernetes.io/";
const albActions = "alb.ingress.kubernetes.io/actions.";

/** The annotations that the functions below read. */
export function routingAnnotations({ metadata: { annotations = {} } }: Ingress): Record<string, string> {
  const isRead = (name: string): boolean =>
    name.startsWith(albActions) || (name.startsWith(nginx) && /canary|redirect/.test(name));
  return Object.fromEntries(Object.entries(annotations).filter(([name]) => isRead(name)));
}

/** Whether ingress-nginx redirects every request. The backends are placeholders then. */
export function redirectsEverything({ metadata: { annotations = {} } }: Ingress): boolean {
  return (
    Boolean(annotations[`${nginx}permanent-redirect`]) || Boolean(annotations[`${nginx}temporal-redirect`])
  );
}

/** Whether the Ingress only diverts some requests of another Ingress with the same host. */
export function isCanary({ metadata: { annotations = {} } }: Ingress): boolean {
  return /^(true|t|1)$/i.test(annotations[`${nginx}canary`] ?? "");
}

/** Whether the Ingress is a canary that receives no requests. */
export function isIdleCanary(ingress: Ingress): boolean {
  const setting = (name: string): string => ingress.metadata.annotations?.[`${nginx}canary-${name}`] ?? "";
  return (
    isCanary(ingress) && Number(setting("weight")) === 0 && setting("by-header") + setting("by-cookie") === ""
  );
}

/** The port name that makes a backend's Service name the name of an ALB action. */
export const albActionPort = "use-annotation";

/** An ALB action. The controller ignores the case of field names, so they are in lower case here. */
const albActionSchema = v.object({
  type: v.optional(v.unknown()),
  fixedresponseconfig: v.optional(v.object({ statuscode: v.optional(v.unknown()) })),
  forwardconfig: v.optional(
    v.object({
      targetgroups: v.optional(
        v.array(
          v.object({
            servicename: v.optional(v.string()),
            serviceport: v.optional(v.union([v.number(), v.string()])),
            weight: v.optional(v.unknown()),
          }),
        ),
      ),
    }),
  ),
});

/** The backends of an ALB action, or why it cannot be read. */
export function albActionBackends(
  ingress: Ingress,
  name: string,
  cost: ResolutionCost,
): readonly Backend[] | ReferenceProblem {
  const { namespace = "", annotations = {} } = ingress.metadata;
  const annotation = albActions + name;
  const problem = (cause: string): ReferenceProblem => ({
    reason: "InvalidBackend",
    message: `annotation ${annotation} of Ingress ${objectKey(ingress.metadata)} ${cause}; the backend ${name} with port ${albActionPort} needs a forward, redirect or fixed-response action there`,
  });
  const text = annotations[annotation];
  if (text === undefined) return problem("is missing");
  // The reviver takes time for each value.
  cost.spend(textCost(text) + 16 * text.split(/[,[{]/).length, "values in its ALB actions");
  try {
    const action = v.parse(albActionSchema, JSON.parse(text, withLowerCaseKeys), { abortEarly: true });
    if (action.type === "redirect") return redirect;
    if (action.type === "fixed-response")
      return fixedResponse(Number(action.fixedresponseconfig?.statuscode));
    if (action.type !== "forward") return problem("has an unknown type");
    // Without forwardConfig, the action names one target group directly.
    const groups = (action.forwardconfig?.targetgroups ?? [{}]).filter(({ weight }) => weight !== 0);
    if (groups.length === 0) return failure;
    return groups.map(({ servicename, serviceport }) =>
      servicename === undefined
        ? { is: "unverifiable", description: `an AWS target group of action ${name}` }
        : { is: "service", namespace, name: servicename, port: serviceport },
    );
  } catch {
    return problem("is not a valid JSON action");
  }
}

/** A `JSON.parse` reviver. It also drops null fields, which Go treats as absent. */
function withLowerCaseKeys(_key: string, value: unknown): unknown {
  if (value === null) return undefined;
  if (typeof value !== "object" || Array.isArray(value)) return value;
  return Object.fromEntries(Object.entries(value).map(([key, field]) => [key.toLowerCase(), field]));
}
