import type { KubeObject, LabelSelectorSpec } from "@meridian/kube";
import type { ServedResource } from "./definition.ts";
import type { ResourceRegistry } from "./registry.ts";

// The RBAC objects as stored. Every field is optional, because objects may predate validation.

export const rbacGroup = "rbac.authorization.k8s.io";

export interface PolicyRule {
  readonly verbs?: readonly string[] | null;
  readonly apiGroups?: readonly string[];
  readonly resources?: readonly string[];
  readonly resourceNames?: readonly string[];
  readonly nonResourceURLs?: readonly string[];
}

/** A Role or ClusterRole. */
export interface Role extends KubeObject {
  readonly rules?: readonly PolicyRule[] | null;
  readonly aggregationRule?: { readonly clusterRoleSelectors?: readonly LabelSelectorSpec[] };
}

export interface RoleRef {
  readonly apiGroup?: string;
  readonly kind?: string;
  readonly name?: string;
}

export interface Subject extends RoleRef {
  readonly namespace?: string;
}

/** A RoleBinding or ClusterRoleBinding. */
export interface Binding extends KubeObject {
  readonly roleRef?: RoleRef;
  readonly subjects?: readonly Subject[];
}

export function isRole(object: KubeObject): object is Role {
  return object.kind === "Role" || object.kind === "ClusterRole";
}

export function pluralOf(kind: string): string {
  return `${kind.toLowerCase()}s`;
}

/** Returns the resource of one of the four RBAC kinds. */
export function rbacResource(registry: ResourceRegistry, kind: string): ServedResource {
  return registry.builtIn(rbacGroup, pluralOf(kind));
}

/** Equal for rules with the same content. */
export function ruleKey(rule: PolicyRule): string {
  const { verbs, apiGroups, resources, resourceNames, nonResourceURLs } = rule;
  return JSON.stringify(
    [verbs, apiGroups, resources, resourceNames, nonResourceURLs].map((list) => list ?? []),
  );
}
