import { deepEqual, forbiddenField, invalid, parseApiVersion } from "@meridian/kube";
import { isMaster } from "../../access/identity.ts";
import type { AdmissionPlugin } from "../../context/admission-plugin.ts";
import type { ApiContext } from "../../context/api-context.ts";
import type { ApiObject } from "../../resource/definition.ts";
import { configurationGroup, type Policy, type PolicyBinding } from "./configuration.ts";

/** The read access that the author of a policy or binding needs. */
interface ParamRead {
  readonly field: string;
  /** Undefined if a binding's policy does not exist or has no parameters yet, so that any kind may be read later. */
  readonly paramKind: Policy["spec"]["paramKind"];
  readonly action: { readonly verb: string; readonly name?: string; readonly namespace?: string };
  readonly problem: string;
}

/** A policy can quote its parameters in a message, so only users who may read them can refer to them. */
export function paramAccess(context: ApiContext): AdmissionPlugin {
  return ({ oldObject, operation, resource: { definition }, user }) => {
    const { custom, group, kind } = definition;
    if (group !== configurationGroup || custom || operation === "DELETE" || isMaster(user)) return undefined;
    return {
      async validate(object) {
        const read = kind.endsWith("Binding")
          ? await readOfBinding(context, object, oldObject)
          : readOfPolicy(object, oldObject);
        if (read === undefined) return;
        const authorizer = await context.access.authorizerFor(user);
        const target = resourceOf(context, read.paramKind);
        if (authorizer.authorize(user, { kind: "resource", ...target, ...read.action }).allowed) return;
        const cause = forbiddenField(read.field, `user "${user.username}" ${read.problem}`);
        throw invalid({ group, kind }, object.metadata.name ?? "", [cause]);
      },
    };
  };
}

function readOfPolicy(policy: ApiObject, old: ApiObject | undefined): ParamRead | undefined {
  const paramKind = paramKindOf(policy);
  if (paramKind === undefined || deepEqual(paramKind, paramKindOf(old))) return undefined;
  return {
    field: "spec.paramKind",
    paramKind,
    action: { verb: "get", name: "*", namespace: "*" },
    problem: `must have "get" permission on all objects of the referenced paramKind (kind=${paramKind.kind}, apiVersion=${paramKind.apiVersion})`,
  };
}

async function readOfBinding(
  { objects, registry }: ApiContext,
  binding: ApiObject,
  old: ApiObject | undefined,
): Promise<ParamRead | undefined> {
  const { paramRef, policyName } = binding["spec"] as PolicyBinding["spec"];
  const before = old?.["spec"] as PolicyBinding["spec"] | undefined;
  if (paramRef === undefined || (policyName === before?.policyName && deepEqual(paramRef, before.paramRef)))
    return undefined;
  const plural = binding.kind.toLowerCase().replace("policybinding", "policies");
  const policy = await objects.read(registry.builtIn(configurationGroup, plural), { name: policyName });
  const { name, namespace } = paramRef;
  const verb = name ? "get" : "list";
  return {
    field: "spec.paramRef",
    paramKind: paramKindOf(policy?.object),
    action: { verb, ...(name && { name }), ...(namespace && { namespace }) },
    problem: `does not have "${verb}" permission on the object referenced by paramRef`,
  };
}

function paramKindOf(policy: ApiObject | undefined): ParamRead["paramKind"] {
  return (policy?.["spec"] as Policy["spec"] | undefined)?.paramKind;
}

/** What cannot be resolved becomes a wildcard, which only a wildcard rule allows. */
function resourceOf(
  { registry }: ApiContext,
  paramKind: ParamRead["paramKind"],
): { readonly group: string; readonly version: string; readonly resource: string } {
  if (paramKind === undefined) return { group: "*", version: "*", resource: "*" };
  const { group, version } = parseApiVersion(paramKind.apiVersion);
  const resource = registry.ofKind({ group, version, kind: paramKind.kind })?.definition.plural ?? "*";
  return { group, version, resource };
}
