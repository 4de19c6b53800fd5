import { labelSelectorFromSpec, type LabelSelectorSpec, matchesLabels } from "@meridian/kube";
import type { AdmissionAttributes } from "../../context/admission-plugin.ts";
import type { ApiObject, ServedResource } from "../../resource/definition.ts";
import type { ResourceRegistry } from "../../resource/registry.ts";
import type { MatchResources, Rule } from "./configuration.ts";

/**
 * Returns the resource under which a request matches the rules: its own, or with `matchPolicy: Equivalent` another
 * version or group that serves the same objects. Returns `undefined` if no rule matches, or if an exclusion does.
 */
export function matchRules(
  registry: ResourceRegistry,
  request: AdmissionAttributes,
  { excludeResourceRules = [], matchPolicy, resourceRules }: MatchResources,
): ServedResource | undefined {
  const firstMatch = (rules: readonly Rule[]): ServedResource | undefined => {
    const relevant = rules.filter((rule) => matchesAnyVersion(rule, request));
    if (relevant.length === 0) return undefined;
    const others = matchPolicy === "Exact" ? [] : equivalentResources(registry, request.resource);
    return [request.resource, ...others].find((resource) =>
      relevant.some((rule) => matchesVersion(rule, resource)),
    );
  };
  if (firstMatch(excludeResourceRules) !== undefined) return undefined;
  return resourceRules === undefined ? request.resource : firstMatch(resourceRules);
}

function matchesAnyVersion(rule: Rule, request: AdmissionAttributes): boolean {
  const { namespaced, plural } = request.resource.definition;
  const { resourceNames = [] } = rule;
  return (
    includes(rule.operations, request.operation) &&
    rule.scope !== (namespaced ? "Cluster" : "Namespaced") &&
    (resourceNames.length === 0 || resourceNames.includes(request.name)) &&
    rule.resources.some((pattern) => {
      const [resource = "", subresource = ""] = pattern.split("/");
      return includes([resource], plural) && includes([subresource], request.subresource);
    })
  );
}

function matchesVersion(rule: Rule, { definition, version }: ServedResource): boolean {
  return includes(rule.apiGroups, definition.group) && includes(rule.apiVersions, version.name);
}

function includes(patterns: readonly string[], value: string): boolean {
  return patterns.includes("*") || patterns.includes(value);
}

function equivalentResources(registry: ResourceRegistry, resource: ServedResource): ServedResource[] {
  return registry
    .all()
    .filter(({ stored }) => stored.folder === resource.definition.stored.folder)
    .flatMap((definition) => definition.versions.map((version) => ({ definition, version })));
}

/** Whether the namespace selector matches, and the object selector matches the new or the old object. */
export function matchesSelectors(
  match: MatchResources,
  subject: {
    /** Undefined for cluster-scoped objects other than Namespaces, which every namespace selector matches. */
    readonly namespace: ApiObject | undefined;
    readonly objects: readonly (ApiObject | undefined)[];
  },
): boolean {
  const matches = (selector: LabelSelectorSpec | undefined, object: ApiObject): boolean =>
    matchesLabels(labelSelectorFromSpec(selector ?? {}), object.metadata.labels);
  return (
    (subject.namespace === undefined || matches(match.namespaceSelector, subject.namespace)) &&
    subject.objects.some((object) => object !== undefined && matches(match.objectSelector, object))
  );
}
