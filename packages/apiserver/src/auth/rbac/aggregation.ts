import { type LabelSelector, labelSelectorFromSpec, matchesLabels } from "@meridian/kube";
import type { ApiContext } from "../../context/api-context.ts";
import type { Reconciler } from "../../context/reconciler.ts";
import { collectionPrefix } from "../../objects/object-store.ts";
import { type PolicyRule, rbacResource, type Role, ruleKey } from "../../resource/rbac-objects.ts";
import { ignoreOutdated } from "../../verbs/concurrent-writes.ts";
import { updateObject } from "../../verbs/update-object.ts";

/**
 * Keeps the rules of aggregated ClusterRoles up to date. It leaves the order of rules alone,
 * so it never undoes a write of kube-controller-manager's controller of the same name.
 */
export function clusterRoleAggregation(context: ApiContext): Reconciler {
  const resource = rbacResource(context.registry, "ClusterRole");
  const prefix = collectionPrefix(resource.definition);

  async function aggregate(role: Role, roles: readonly Role[]): Promise<void> {
    const rules = aggregatedRules(role, roles);
    if (rules === undefined || sameRules(rules, role.rules ?? [])) return;
    // A concurrent write triggers another reconcile.
    await updateObject(context, resource, {
      ref: { name: role.metadata.name ?? "" },
      target: "object",
      change: () => ({ ...role, rules }),
      fieldManager: "clusterrole-aggregation-controller",
    }).catch(ignoreOutdated);
  }

  // Any ClusterRole can affect any other, so they form a single item.
  return {
    prefixes: [prefix],
    itemOf: () => prefix,
    allItems: async () => [prefix],
    async reconcile(_, atStart) {
      if (atStart) return "done";
      const roles = (await context.objects.all(resource)).toArray();
      await Promise.all(roles.map((role) => aggregate(role, roles)));
      return "done";
    },
  };
}

/**
 * Collects the rules of the ClusterRoles that `role` selects, directly or through other aggregated roles. Returns
 * `undefined` if `role` is not aggregated. `roles` must be sorted by name.
 */
export function aggregatedRules(role: Role, roles: readonly Role[]): readonly PolicyRule[] | undefined {
  if (selectorsOf(role).length === 0) return undefined;
  const rules = new Map<string, PolicyRule>();
  const visited = new Set<Role>();
  const visit = (source: Role): void => {
    if (visited.has(source)) return;
    visited.add(source);
    const selectors = selectorsOf(source);
    if (selectors.length === 0) for (const rule of source.rules ?? []) rules.set(ruleKey(rule), rule);
    for (const selector of selectors)
      for (const other of roles) if (matchesLabels(selector, other.metadata.labels)) visit(other);
  };
  visit(role);
  return [...rules.values()];
}

function selectorsOf(role: Role): readonly LabelSelector[] {
  try {
    return (role.aggregationRule?.clusterRoleSelectors ?? []).map(labelSelectorFromSpec);
  } catch {
    // The role predates validation. It keeps its own rules until its selectors are corrected.
    return [];
  }
}

function sameRules(a: readonly PolicyRule[], b: readonly PolicyRule[]): boolean {
  const keys = new Set(a.map(ruleKey));
  return keys.size === new Set(b.map(ruleKey)).size && b.every((rule) => keys.has(ruleKey(rule)));
}
