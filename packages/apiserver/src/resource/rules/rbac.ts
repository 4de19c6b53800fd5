import { validateDns1123Subdomain, validatePathSegmentName } from "@meridian/kube";
import type { ResourceRules } from "../definition.ts";
import { rbacGroup } from "../rbac-objects.ts";
import { checkLabelSelector } from "./checks.ts";
import { defaulter, each, when } from "./defaults.ts";
import { type Field, validator } from "./field.ts";

const bindingDefaults = defaulter({
  roleRef: { apiGroup: rbacGroup },
  subjects: each({ apiGroup: when(({ kind }) => kind === "User" || kind === "Group", rbacGroup) }),
});

/** The rules of the kinds in rbac.authorization.k8s.io. */
export const rbacRules: Readonly<Record<string, Partial<ResourceRules>>> = {
  Role: { validate: validator((role) => checkRules(role, { namespaced: true })) },
  ClusterRole: { validate: validator(checkClusterRole) },
  RoleBinding: {
    defaults: bindingDefaults,
    validate: validator((binding) => checkBinding(binding, { namespaced: true })),
  },
  ClusterRoleBinding: {
    defaults: bindingDefaults,
    validate: validator((binding) => checkBinding(binding, { namespaced: false })),
  },
};

interface Scope {
  readonly namespaced: boolean;
}

function checkRules(role: Field, { namespaced }: Scope): void {
  for (const rule of role.at("rules").items) {
    rule.at("verbs").require();
    const urls = rule.at("nonResourceURLs");
    if (urls.isEmpty) {
      rule.at("apiGroups").require('use "" for the core group');
      rule.at("resources").require("a rule needs resources or nonResourceURLs");
      continue;
    }
    if (namespaced) urls.invalid("only a ClusterRole can grant non-resource URLs");
    if (["apiGroups", "resources", "resourceNames"].some((field) => !rule.at(field).isEmpty))
      urls.invalid("resources and non-resource URLs need separate rules");
  }
}

function checkClusterRole(role: Field): void {
  checkRules(role, { namespaced: false });
  if (!role.at("aggregationRule").isSet) return;
  const selectors = role.at("aggregationRule.clusterRoleSelectors");
  selectors.require();
  for (const selector of selectors.items) checkLabelSelector(selector);
}

function checkBinding(binding: Field, { namespaced }: Scope): void {
  const roleRef = binding.at("roleRef");
  roleRef.at("apiGroup").oneOf([rbacGroup]);
  roleRef.at("kind").oneOf(namespaced ? ["Role", "ClusterRole"] : ["ClusterRole"]);
  roleRef.at("name").require()?.matches(validatePathSegmentName);
  if (roleRef.changed) roleRef.invalid("cannot change roleRef");

  for (const subject of binding.at("subjects").items) {
    const [kind, name, apiGroup] = [subject.at("kind"), subject.at("name"), subject.at("apiGroup")];
    name.require();
    kind.oneOf(["ServiceAccount", "User", "Group"]);
    if (kind.text === "User" || kind.text === "Group") apiGroup.oneOf([rbacGroup]);
    if (kind.text !== "ServiceAccount") continue;
    name.ifPresent?.matches(validateDns1123Subdomain);
    apiGroup.oneOf([""]);
    if (!namespaced) subject.at("namespace").require();
  }
}
