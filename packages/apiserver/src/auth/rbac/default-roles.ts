import {
  type Binding,
  type PolicyRule,
  rbacGroup,
  type Role,
  type Subject,
} from "../../resource/rbac-objects.ts";
import { aggregatedRules } from "./aggregation.ts";
import { aggregationTable, bindingTable, roleTable } from "./default-roles.generated.ts";

/** Set to `"false"` on a default role or binding to keep the server from restoring it. */
export const autoUpdateAnnotation = "rbac.authorization.kubernetes.io/autoupdate";

/** The name of a group, and of its role: access to the admin routes, but not to any object. */
const history = "meridian:history";

let defaults: readonly (Role | Binding)[] | undefined;

/** Kubernetes' default roles and bindings, and those of `meridian:history`. Aggregated roles have their rules. */
export function defaultRolesAndBindings(): readonly (Role | Binding)[] {
  return (defaults ??= expandTables());
}

function expandTables(): readonly (Role | Binding)[] {
  const roles = Object.entries({ ...roleTable, [history]: ["* /meridian/*"] })
    .sort(([a], [b]) => (a < b ? -1 : 1))
    .map(([key, rules]) => roleOf(key, rules));
  const bindings = Object.entries({ ...bindingTable, [history]: [history, `Group ${history}`] });
  return [
    ...roles.map((role) => ({ ...role, rules: aggregatedRules(role, roles) ?? role.rules ?? [] })),
    ...bindings.map(([key, row]) => bindingOf(key, row)),
  ];
}

function roleOf(key: string, rules: readonly string[]): Role {
  const labelFor = (target: string): Record<string, string> => ({
    [`${rbacGroup}/aggregate-to-${target}`]: "true",
  });
  const target = aggregationTable[key];
  return {
    ...objectOf("Role", key, target === undefined ? {} : labelFor(target)),
    rules: rules.map(ruleOf),
    ...(Object.values(aggregationTable).includes(key) && {
      aggregationRule: { clusterRoleSelectors: [{ matchLabels: labelFor(key) }] },
    }),
  };
}

function ruleOf(text: string): PolicyRule {
  const [verbs = [], targets = [], resources, resourceNames] = text.split(" ").map((list) => list.split(","));
  if (resources === undefined) return { verbs, nonResourceURLs: targets };
  const apiGroups = targets.map((group) => (group === "core" ? "" : group));
  return { verbs, apiGroups, resources, ...(resourceNames !== undefined && { resourceNames }) };
}

function bindingOf(key: string, row: readonly string[]): Binding {
  const controllerAccount = key.replace("system:controller:", "ServiceAccount kube-system/");
  const [role = "", ...subjects] = row.length > 0 ? row : [key, controllerAccount];
  const object = objectOf("RoleBinding", key, {});
  return {
    ...object,
    ...(subjects.length > 0 && { subjects: subjects.map(subjectOf) }),
    roleRef: { apiGroup: rbacGroup, kind: object.kind.replace("Binding", ""), name: role },
  };
}

function subjectOf(text: string): Subject {
  const [kind = "", name = ""] = text.split(" ");
  return kind === "ServiceAccount" ? { kind, ...refOf(name) } : { kind, apiGroup: rbacGroup, name };
}

function objectOf(namespacedKind: string, key: string, labels: Readonly<Record<string, string>>): Role {
  const ref = refOf(key);
  return {
    apiVersion: `${rbacGroup}/v1`,
    kind: ref.namespace === undefined ? `Cluster${namespacedKind}` : namespacedKind,
    metadata: {
      ...ref,
      labels: { "kubernetes.io/bootstrapping": "rbac-defaults", ...labels },
      annotations: { [autoUpdateAnnotation]: "true" },
    },
  };
}

function refOf(key: string): { readonly name: string; readonly namespace?: string } {
  const [first = "", second] = key.split("/");
  return second === undefined ? { name: first } : { name: second, namespace: first };
}
