import type { PolicyRule } from "../resource/rbac-objects.ts";
import type { RequestAttributes } from "./identity.ts";

/** One verb on one resource or non-resource URL: what a request needs, and what a rule grants one or more of. */
export type Permission =
  | {
      readonly verb: string;
      readonly group: string;
      /** The plural name, followed by `/subresource` if there is one. */
      readonly resource: string;
      /** `undefined` stands for all names. A request without a name has the empty name. */
      readonly name: string | undefined;
    }
  | { readonly verb: string; readonly path: string };

export function permissionNeededFor(request: RequestAttributes): Permission {
  if (request.kind === "path") return request;
  const { verb, group, resource, subresource, name = "" } = request;
  return { verb, group, resource: subresource ? `${resource}/${subresource}` : resource, name };
}

/** Lists the permissions that a rule grants. A wildcard stays a wildcard, which only another wildcard allows. */
export function* permissionsGrantedBy(rule: PolicyRule): Generator<Permission> {
  const { verbs, apiGroups = [], resources = [], resourceNames = [], nonResourceURLs = [] } = rule;
  const names = resourceNames.length > 0 ? resourceNames : [undefined];
  for (const verb of verbs ?? []) {
    for (const path of nonResourceURLs) yield { verb, path };
    for (const group of apiGroups)
      for (const resource of resources) for (const name of names) yield { verb, group, resource, name };
  }
}

/**
 * Returns a test of whether a rule allows the permission.
 *
 * @param work counts the cost, in comparisons of short strings
 */
export function allowing(
  permission: Permission,
  work: { steps: number } = { steps: 0 },
): (rule: PolicyRule) => boolean {
  const includes = (list: readonly string[], value: string): boolean => {
    work.steps += 2 + list.length * (1 + (value.length >> 7));
    return list.includes(value);
  };
  const has = (list: readonly string[], value: string): boolean =>
    includes(list, value) || list.includes("*");
  if ("path" in permission) {
    const matches = (url: string): boolean => {
      work.steps += 2 + url.length;
      return matchesPath(url, permission.path);
    };
    return ({ verbs, nonResourceURLs = [] }) =>
      has(verbs ?? [], permission.verb) && nonResourceURLs.some(matches);
  }
  const { verb, group, resource, name } = permission;
  work.steps += resource.length;
  // A wildcard can stand for the resource in front of a subresource, but never for the subresource.
  const slash = resource.indexOf("/");
  const ofAnyResource = slash < 0 ? undefined : `*${resource.slice(slash)}`;
  return ({ verbs, apiGroups = [], resources = [], resourceNames = [] }) =>
    has(verbs ?? [], verb) &&
    has(apiGroups, group) &&
    (has(resources, resource) || (ofAnyResource !== undefined && has(resources, ofAnyResource))) &&
    (resourceNames.length === 0 || (name !== undefined && includes(resourceNames, name)));
}

function matchesPath(pattern: string, path: string): boolean {
  let end = pattern.length;
  while (pattern[end - 1] === "*") end--;
  return end === pattern.length ? pattern === path : path.startsWith(pattern.slice(0, end));
}
