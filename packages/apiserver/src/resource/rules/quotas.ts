/** LimitRange and ResourceQuota. */
import { isJsonObject, jsonText } from "@meridian/kube";
import type { ResourceRules } from "../definition.ts";
import { checkUnique, nanosOf } from "./checks.ts";
import { defaulter, each, type FieldDefault } from "./defaults.ts";
import { type Field, validator } from "./field.ts";
import {
  checkResourceNames,
  checkResourceQuantities,
  isContainerResource,
  isQuotaResource,
} from "./resource-names.ts";

/** Takes the resources that a container limit's list lacks from its other lists. A later source wins. */
function inherited(...sources: readonly string[]): FieldDefault {
  return (own, limit) => {
    if (limit["type"] !== "Container") return own;
    const entries = [...sources.map((source) => limit[source]), own]
      .filter(isJsonObject)
      .flatMap(Object.entries);
    return entries.length === 0 ? own : Object.fromEntries(entries);
  };
}

export const limitRangeRules: Partial<ResourceRules> = {
  defaults: defaulter({
    spec: { limits: each({ default: inherited("max"), defaultRequest: inherited("min", "default") }) },
  }),
  validate: validator((range) => {
    const limits = range.at("spec.limits").items;
    checkUnique(limits.map((limit) => limit.at("type")));
    for (const limit of limits) checkLimit(limit);
  }),
};

/** Pairs of lists whose amounts must be in ascending order, and the list on which a violation is reported. */
const limitOrder = [
  ["min", "max", "min"],
  ["min", "defaultRequest", "defaultRequest"],
  ["defaultRequest", "max", "defaultRequest"],
  ["defaultRequest", "default", "defaultRequest"],
  ["min", "default", "default"],
  ["default", "max", "default"],
] as const;

function checkLimit(limit: Field): void {
  const type = limit.at("type");
  const isCompute = type.text === "Pod" || type.text === "Container";
  if (type.text === "PersistentVolumeClaim") {
    if (!limit.at("min.storage").isSet && !limit.at("max.storage").isSet) {
      limit.at("limits").required("needs min.storage or max.storage");
    }
  } else if (!isCompute && !type.text.includes("/"))
    type.invalid("must be Container, Pod, PersistentVolumeClaim or a name with a domain prefix");

  for (const list of ["min", "max", "default", "defaultRequest", "maxLimitRequestRatio"]) {
    if (type.text === "Pod" && list.startsWith("default")) {
      limit.at(list).ifPresent?.forbidden("may not be specified when `type` is 'Pod'");
    }
    checkResourceNames(
      limit.at(list),
      isCompute ? isContainerResource : (name) => name === "storage" || isQuotaResource(name),
    );
  }
  for (const [lower, upper, reported] of limitOrder) {
    for (const name of limit.at(lower).keys) {
      const [low, high] = [limit.at(lower).item(name), limit.at(upper).item(name)];
      if (high.isSet && (nanosOf(low) ?? 0n) > (nanosOf(high) ?? 0n)) {
        limit
          .at(reported)
          .item(name)
          .invalid(`${lower} value ${low.text} is greater than ${upper} value ${high.text}`);
      }
    }
  }
  const ratios = limit.at("maxLimitRequestRatio");
  for (const ratio of ratios.keys.map((name) => ratios.item(name))) {
    if ((nanosOf(ratio) ?? 0n) < 1_000_000_000n) ratio.invalid(`ratio ${ratio.text} is less than 1`);
  }
}

const podResources = /^(?:pods|(?:requests\.|limits\.)?(?:cpu|memory))$/;

/** The standard resources that a quota with each scope may limit. */
const scopedResources: ReadonlyMap<string, RegExp> = new Map([
  ["BestEffort", /^pods$/],
  ["NotBestEffort", podResources],
  ["Terminating", podResources],
  ["NotTerminating", podResources],
  ["PriorityClass", podResources],
  ["CrossNamespacePodAffinity", podResources],
  ["VolumeAttributesClass", /^(?:persistentvolumeclaims|requests\.storage)$/],
]);

export const resourceQuotaRules: Partial<ResourceRules> = {
  validate: validator((quota) => {
    const hard = quota.at("spec.hard");
    checkResourceNames(hard, isQuotaResource);
    checkResourceQuantities(hard);

    const scopes = quota.at("spec.scopes");
    const namesOf = (list: Field): string[] => [...new Set(list.items.map(({ text }) => text))].sort();
    checkScopes(scopes, namesOf(scopes), hard.keys);
    if (jsonText(namesOf(scopes)) !== jsonText(namesOf(scopes.old))) scopes.immutable();

    const expressions = quota.at("spec.scopeSelector.matchExpressions");
    checkScopes(
      expressions,
      expressions.items.map((expression) => expression.at("scopeName").text),
      hard.keys,
    );
    for (const expression of expressions.items) checkScopeExpression(expression.reportedAt(expressions.path));
  }),
};

function checkScopes(field: Field, scopes: readonly string[], resources: readonly string[]): void {
  for (const scope of scopes) {
    const allowed = scopedResources.get(scope);
    if (allowed === undefined) field.invalid("unsupported scope");
    else if (resources.some((name) => isQuotaResource(name) && !allowed.test(name))) {
      field.invalid("unsupported scope applied to resource");
    }
    if (scopes.includes(`Not${scope}`)) field.invalid("conflicting scopes");
  }
}

function checkScopeExpression(expression: Field): void {
  const operator = expression.at("operator");
  const values = expression.at("values");
  const scope = expression.at("scopeName").text;
  if (!scope.endsWith("Class") && operator.text !== "Exists")
    operator.invalid(`must be 'Exists' for scope ${scope}`);
  if (["In", "NotIn"].includes(operator.text))
    values.require("must be specified when `operator` is 'In' or 'NotIn'");
  else if (!["Exists", "DoesNotExist"].includes(operator.text))
    operator.invalid("not a valid selector operator");
  else values.ifPresent?.invalid("must be empty when `operator` is 'Exists' or 'DoesNotExist'");
}
